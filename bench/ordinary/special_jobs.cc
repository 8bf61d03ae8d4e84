// Programs that each depend on one optimization, such as the panes of hopping windows.
#include "bench/ordinary/jobs.h"

#include <weir/state/json_serde.h>

namespace weir_ordinary::special {

struct Trade {
  std::string id, symbol;
  std::int64_t size = 0;
  weir::Epoch<std::milli> at;
};
WEIR_JSON(Trade, id, symbol, size, at)
struct Amount {
  std::string id;
  std::int64_t amount = 0;
  weir::Epoch<std::milli> at;
};
WEIR_JSON(Amount, id, amount, at)
struct Volume {
  std::int64_t total = 0;
};
WEIR_JSON(Volume, total)
struct Sizes {
  std::vector<std::int64_t> all;
};
WEIR_JSON(Sizes, all)
struct Reading {
  std::string room;
  double celsius = 0;
  std::chrono::sys_seconds at;
};
WEIR_JSON(Reading, room, celsius, at)
struct Hottest {
  double celsius = 0;
};
WEIR_JSON(Hottest, celsius)

namespace {

using std::chrono::hours, std::chrono::minutes;
using Builder = weir::StreamBuilder;
template <class V>
using Output = weir::Topic<std::string, V>;
template <class V>
using WindowOutput = weir::Topic<weir::Windowed<std::string>, V>;

template <class Row>
auto from(Builder& builder, const char* topic) {
  return builder.from(weir::Topic<std::string, Row>{topic}, &Row::at);
}

void volumes(Builder& builder, const weir::TimeWindows& windows) {
  from<Trade>(builder, "trades")
      .group_by(&Trade::symbol)
      .windowed_by(windows)
      .emit(weir::Emit::kOnClose)
      .aggregate(weir::WindowStore<std::string, Volume>{"sums"},
                 weir::Columns<Trade, Volume>().sum(&Volume::total, &Trade::size))
      .to_stream()
      .to(WindowOutput<Volume>{"volumes"});
}

void hopping(Builder& builder) {
  volumes(builder, weir::TimeWindows::hopping(hours(1), minutes(1), weir::kNoGrace));
}

void sliding(Builder& builder) {
  volumes(builder, weir::TimeWindows::sliding(minutes(10), weir::kNoGrace));
}

void collect(Builder& builder) {
  from<Trade>(builder, "trades")
      .group_by(&Trade::symbol)
      .aggregate(
          weir::KvStore<std::string, Sizes>{"lists"}, [] { return Sizes(); },
          [](const Trade& trade, Sizes sizes) {
            sizes.all.push_back(trade.size);
            return sizes;
          })
      .to_stream()
      .to(Output<Sizes>{"sizes"});
}

void hourly_columns(Builder& builder) {
  from<Reading>(builder, "readings")
      .group_by(&Reading::room)
      .windowed_by(weir::TimeWindows::tumbling(hours(1), weir::Grace{minutes(5)}))
      .emit(weir::Emit::kOnClose)
      .aggregate(weir::WindowStore<std::string, Hottest>{"hottest"},
                 weir::Columns<Reading, Hottest>().max(&Hottest::celsius, &Reading::celsius))
      .to_stream()
      .to(WindowOutput<Hottest>{"hourly-maxima"});
}

void large_count(Builder& builder) {
  from<Amount>(builder, "visits")
      .group_by(&Amount::id)
      .count({"counts"})
      .to_stream()
      .to(Output<std::int64_t>{"totals"});
}

}  // namespace

Jobs jobs() {
  return {{"hopping", hopping},
          {"sliding", sliding},
          {"vector", collect},
          {"columns", hourly_columns},
          {"large-count", large_count}};
}

}  // namespace weir_ordinary::special
