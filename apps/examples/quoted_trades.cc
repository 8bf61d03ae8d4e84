// Joins each trade with the quote that was valid at its time.
#include <weir/main.h>
#include <weir/state/json_serde.h>

struct Tick {
  std::string symbol;
  weir::Decimal<2> price;
  weir::Epoch<std::nano> at;
};
WEIR_JSON(Tick, symbol, price, at)
struct QuotedTrade {
  weir::Decimal<2> paid, quoted;
};
WEIR_JSON(QuotedTrade, paid, quoted)

int main(int argc, char** argv) {
  weir::StreamBuilder builder;
  const auto trades = builder.from(weir::Topic<std::string, Tick>{"trades"}, &Tick::at);
  const auto quotes = builder.from(weir::Topic<std::string, Tick>{"quotes"}, &Tick::at);
  const auto both = [](const Tick& trade, const Tick& quote) {
    return QuotedTrade{trade.price, quote.price};
  };
  trades.group_by(&Tick::symbol)
      .join_asof("quoted", quotes.group_by(&Tick::symbol), std::chrono::hours(1), both)
      .to("quoted-trades");
  return weir::run_main(argc, argv, std::move(builder).build(),
                        {.application_id = "quoted-trades"});
}
