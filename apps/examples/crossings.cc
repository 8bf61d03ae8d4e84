// Reports when a symbol's fast moving average crosses its slow one. The records are Protobuf.
#include <weir/main.h>
#include <weir/state/protobuf_serde.h>

#include <crossings.pb.h>

using market::Crossing;
using market::Tick;
struct Fast {
  double price = 0;
  double fast = 0;
};
struct Both {
  double price = 0;
  double fast = 0;
  double slow = 0;
};

void report(const weir::Record<std::string, Both>& averages,
            weir::KeyedContext<std::string, Crossing, bool>& symbol) {
  const bool is_above = averages.value.fast > averages.value.slow;
  if (std::exchange(symbol.state(), is_above).value_or(false) != is_above) {
    Crossing crossing;
    crossing.set_is_upward(is_above);
    crossing.set_price(averages.value.price);
    symbol.forward(crossing);
  }
}

int main(int argc, char** argv) {
  return weir::run_main(argc, argv, {.application_id = "crossings"}, [](weir::Program& p) {
    const int fast = p.option("fast", 5, "The ticks of the fast average");
    const int slow = p.option("slow", 20, "The ticks of the slow average");
    p.builder.from(weir::Topic<std::string, Tick>{"ticks"}, &Tick::at)
        .group_by(&Tick::symbol)
        .rolling("fast", weir::Last::records(fast),
                 weir::Columns<Tick, Fast>()
                     .latest(&Fast::price, &Tick::price)
                     .mean(&Fast::fast, &Tick::price))
        .group_by_key()
        .rolling("slow", weir::Last::records(slow),
                 weir::Columns<Fast, Both>()
                     .latest(&Both::price, &Fast::price)
                     .latest(&Both::fast, &Fast::fast)
                     .mean(&Both::slow, &Fast::price))
        .group_by_key()
        .process<bool, Crossing>("is-above", report)
        .to("crossings");
  });
}
