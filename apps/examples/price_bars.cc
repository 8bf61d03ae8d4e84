#include <weir/main.h>
#include <weir/state/json_serde.h>

struct Trade {
  std::string symbol;
  weir::Decimal<2> price;
  std::int64_t size = 0;
  weir::Epoch<std::milli> at;
};
WEIR_JSON(Trade, symbol, price, size, at)
struct Bar {
  weir::Decimal<2> open, high, low, close;
  std::optional<double> vwap;
};
WEIR_JSON(Bar, open, high, low, close, vwap)

int main(int argc, char** argv) {
  weir::StreamBuilder builder;
  builder.from(weir::Topic<std::string, Trade>{"trades"}, &Trade::at)
      .group_by(&Trade::symbol)
      .windowed_by(weir::TimeWindows::tumbling(std::chrono::minutes(1), weir::kNoGrace))
      .emit(weir::Emit::kOnClose)
      .aggregate("bars", weir::Columns<Trade, Bar>()
                             .earliest(&Bar::open, &Trade::price)
                             .max(&Bar::high, &Trade::price)
                             .min(&Bar::low, &Trade::price)
                             .latest(&Bar::close, &Trade::price)
                             .mean(&Bar::vwap, &Trade::price, &Trade::size))
      .to("minute-bars");
  return weir::run_main(argc, argv, std::move(builder).build(), {.application_id = "price-bars"});
}
