// Checks each payment against the rules that were in force at its time.
#include <weir/main.h>
#include <weir/state/json_serde.h>

using Text = std::string;
using Money = weir::Decimal<2>;
using Time = std::chrono::sys_seconds;
struct Payment {
  Text card;
  Money amount;
  Time at;
};
WEIR_JSON(Payment, card, amount, at)
struct Rule {  // at most `limit` within so many minutes; without a limit, the rule is withdrawn
  Text name;
  std::optional<Money> limit;
  std::int64_t minutes = 0;
  Time at;
};
WEIR_JSON(Rule, name, limit, minutes, at)

constexpr weir::BroadcastState<Text, Rule> kRules{"rules"};
constexpr weir::MapState<Time, Money> kHistory{"history"};  // of the last day

void check(const weir::Record<Text, Payment>& record, weir::KeyedContext<Text, Text, void>& card) {
  const Payment& payment = record.value;
  const auto history = card.store(kHistory);
  history.put(payment.at, history.get(payment.at).value_or(0) + payment.amount);
  while (history.first()->first <= payment.at - std::chrono::days(1)) {
    history.erase(history.first()->first);
  }
  for (const auto& [name, rule] : card.store(kRules)) {
    const Time since = payment.at - std::chrono::minutes(rule.minutes);
    Money total;
    const auto add = [&](Time at, Money amount) {
      total += at > since ? amount : 0;
      return at > since;
    };
    history.for_each_reverse(add, payment.at);
    if (total > rule.limit) {
      card.forward(name + " " + total.to_string());
    }
  }
}

int main(int argc, char** argv) {
  weir::StreamBuilder builder;
  const auto rules =
      builder.from(weir::Topic<Text, Rule>{"rules"}, &Rule::at).map([](const Rule& rule) {
        return std::pair(rule.name, rule.limit ? std::optional(rule) : std::nullopt);
      });
  builder.from(weir::Topic<Text, Payment>{"payments"}, &Payment::at)
      .group_by(&Payment::card)
      .process<void, Text>("checks", check, kHistory, rules.broadcast(kRules))
      .to("alerts");
  return weir::run_main(argc, argv, std::move(builder).build(), {.application_id = "fraud"});
}
