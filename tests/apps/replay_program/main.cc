// Jobs for the tests of replays and resets. The first argument names the job.
#include <weir/main.h>
#include <weir/state/json_serde.h>

#include <chrono>
#include <functional>
#include <string>

namespace replay_program {

using Text = std::string;

struct Sale {
  Text shop;
  std::int64_t cents = 0;
  std::chrono::sys_seconds at;
};
WEIR_JSON(Sale, shop, cents, at)

namespace {

// The bug counts refunds as sales.
void add_sums(weir::StreamBuilder& builder, bool has_bug) {
  const auto zero = [] { return std::int64_t{0}; };
  const auto add = [has_bug](const Sale& sale, std::int64_t sum) {
    return sum + (has_bug ? std::abs(sale.cents) : sale.cents);
  };
  const auto sales = builder.from(weir::Topic<Text, Sale>{"sales"}, &Sale::at);
  const auto shops = sales.group_by(&Sale::shop);
  shops.aggregate(weir::KvStore<Text, std::int64_t>{"totals"}, zero, add)
      .to_stream()
      .to(weir::Topic<Text, std::int64_t>{"totals"});
  shops
      .windowed_by(
          weir::TimeWindows::tumbling(std::chrono::hours(1), weir::Grace{std::chrono::minutes(5)}))
      .aggregate(weir::WindowStore<Text, std::int64_t>{"hours"}, zero, add)
      .to_stream()
      .to(weir::Topic<weir::Windowed<Text>, std::int64_t>{"hours"});
  sales
      .filter([has_bug](const Sale& sale) { return has_bug ? sale.cents > 990 : sale.cents < -90; })
      .map([](const Sale& sale) { return std::pair(sale.shop, sale.cents); })
      .to(weir::Topic<Text, std::int64_t>{"alerts"});
}

void add_join(weir::StreamBuilder& builder) {
  builder.from(weir::Topic<Text, Text>{"events"})
      .left_join(
          builder.table_from(weir::Topic<Text, Text>{"plans"}, {"plans"}),
          [](const Text& /*event*/, const Text* plan) { return plan == nullptr ? "none" : *plan; })
      .to(weir::Topic<Text, Text>{"out"});
}

void add_mailer(weir::StreamBuilder& builder) {
  builder.from(weir::Topic<Text, Sale>{"sales"}, &Sale::at)
      .in_lanes(weir::Lanes<Text, Text>{"mailer"},
                [](const weir::Record<Text, Sale>& sale, auto& lane) {
                  lane.forward({sale.key, "sent"});
                  return weir::Outcome::ok();
                })
      .to(weir::Topic<Text, Text>{"mails"});
}

// It names its topics in every way that a program can.
void add_ledger(weir::StreamBuilder& builder) {
  constexpr weir::Topic<Text, Text> kOut{"out"};
  const auto time_of = [](const Text& /*key*/, const Text& /*cents*/,
                          const weir::RecordContext& record) {
    return weir::Timestamp{record.topic == "refunds" ? 2000 : 1000};
  };
  const auto amounts = builder.from({weir::Topic<Text, Text>{"payments"}, {"refunds"}}, time_of);
  amounts.to(kOut);
  amounts.to([](const Text& cents) { return Text(cents == "100" ? "out" : "chosen"); });
  const auto keys =
      amounts
          .map_values(
              [](const Text& /*key*/, const Text& cents, const weir::RecordContext& record) {
                return std::int64_t{record.topic == "refunds" ? -1 : 1} * std::stoi(cents);
              })
          .group_by_key();
  keys.reduce(weir::KvStore<Text, std::int64_t>{"balances"}, std::plus<>()).to("balances");
  builder.from(weir::Topic<Text, Text>{"requests"})
      .in_lanes(weir::Lanes<Text, Text>{"bot"},
                [](const weir::Record<Text, Text>& request, auto& lane) {
                  lane.forward({request.key, "reply"});
                  return request.value == "bad"
                             ? weir::Outcome::dead({weir::Errc::kInvalidRecord, "bad"})
                             : weir::Outcome::ok();
                })
      .to(weir::Topic<Text, Text>{"replies"});
}

}  // namespace
}  // namespace replay_program

int main(int argc, char** argv) {
  weir::StreamBuilder builder;
  const std::string job = argv[1];
  if (job == "join") {
    replay_program::add_join(builder);
  } else if (job == "mailer") {
    replay_program::add_mailer(builder);
  } else if (job == "ledger") {
    replay_program::add_ledger(builder);
  } else {
    replay_program::add_sums(builder, job == "bug");
  }
  if (job == "both") {
    replay_program::add_join(builder);
  }
  return weir::run_main(argc - 1, argv + 1, std::move(builder).build(), {.application_id = "shop"});
}
