// Programs with large state for each key, at two sizes. Releases before 0.7 cannot run them.
#include "bench/ordinary/jobs.h"

#include <weir/state/json_serde.h>

namespace weir_ordinary::state {

struct Trade {
  std::string symbol;
  std::int64_t size = 0;
  weir::Epoch<std::milli> at;
};
WEIR_JSON(Trade, symbol, size, at)
struct Out {
  std::int64_t n = 0;
};
WEIR_JSON(Out, n)

#if __has_include(<weir/operators/last.h>)
namespace {

auto by_symbol(weir::StreamBuilder& builder) {
  return builder.from(weir::Topic<std::string, Trade>{"trades"}, &Trade::at)
      .group_by(&Trade::symbol);
}

void rolling(weir::StreamBuilder& builder, std::int64_t records) {
  by_symbol(builder)
      .rolling("sums", weir::Last::records(records),
               weir::Columns<Trade, Out>().sum(&Out::n, &Trade::size))
      .to("out");
}

// Each record adds a price level and removes the one that was added `depth` records earlier. The
// result is the highest level.
void book(weir::StreamBuilder& builder, std::int64_t depth) {
  static constexpr weir::MapState<std::int64_t, std::int64_t> kLevels{"levels"};
  const auto update = [depth](const weir::Record<std::string, Trade>& trade, auto& symbol) {
    const auto price_of = [](std::int64_t number) { return number * 7919 % 1009; };
    const std::int64_t number = symbol.state_or_default()++;
    const auto levels = symbol.store(kLevels);
    levels.put(price_of(number), trade.value.size);
    if (number >= depth) {
      levels.erase(price_of(number - depth));
    }
    const auto best = levels.last();
    symbol.forward(Out{best.has_value() ? best->first : 0});
  };
  by_symbol(builder).process<std::int64_t, Out>("book", update, kLevels).to("out");
}

}  // namespace

Jobs jobs() {
  return {{"rolling-10", [](weir::StreamBuilder& builder) { rolling(builder, 10); }},
          {"rolling-1000", [](weir::StreamBuilder& builder) { rolling(builder, 1000); }},
          {"book-0", [](weir::StreamBuilder& builder) { book(builder, 0); }},
          {"book-650", [](weir::StreamBuilder& builder) { book(builder, 650); }}};
}
#else
Jobs jobs() {
  return {};
}
#endif

}  // namespace weir_ordinary::state
