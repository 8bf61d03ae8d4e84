// The jobs of `scripts/bench files` that no example covers: file_jobs JOB [the options of run_main].
// It also compiles with version 0.5, for --baseline-dir.
#include <weir/main.h>
#include <weir/state/json_serde.h>

#include <iostream>
#include <map>

namespace file_jobs {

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

std::int64_t remainder_of(const Trade& trade, const Amount& other) {
  return trade.size - other.amount;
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

void stream_join(Builder& builder) {
  from<Trade>(builder, "trades")
      .select_key(&Trade::id)
      .join(from<Amount>(builder, "fills").select_key(&Amount::id),
            weir::JoinWindows(minutes(1), minutes(1), minutes(0)), remainder_of, {.name = "filled"})
      .to(Output<std::int64_t>{"remainders"});
}

void foreign_key_join(Builder& builder) {
  const auto limits = from<Amount>(builder, "limits")
                          .select_key(&Amount::id)
                          .to_table(weir::KvStore<std::string, Amount>{"limit-rows"});
  from<Trade>(builder, "trades")
      .select_key(&Trade::id)
      .to_table(weir::KvStore<std::string, Trade>{"trade-rows"})
      .join_on(limits, &Trade::symbol, remainder_of, "limited")
      .to_stream()
      .to(Output<std::optional<std::int64_t>>{"remainders"});
}

}  // namespace
}  // namespace file_jobs

int main(int argc, char** argv) {
  const std::map<std::string, void (*)(weir::StreamBuilder&)> jobs{
      {"hopping", file_jobs::hopping},
      {"sliding", file_jobs::sliding},
      {"vector", file_jobs::collect},
      {"columns", file_jobs::hourly_columns},
      {"large-count", file_jobs::large_count},
      {"stream-join", file_jobs::stream_join},
      {"foreign-key-join", file_jobs::foreign_key_join}};
  const auto job = jobs.find(argc > 1 ? argv[1] : "");
  if (job == jobs.end()) {
    std::cerr << "file_jobs: the first argument is no job; run scripts/bench files\n";
    return 2;
  }
  weir::StreamBuilder builder;
  job->second(builder);
  return weir::run_main(argc - 1, argv + 1, std::move(builder).build(), {.application_id = "job"});
}
