#include "tests/operators/support/growth_pipelines.h"

#include <weir/operators/stream_builder.h>

#include <chrono>
#include <string>
#include <utility>

namespace weir::test {
namespace growth_pipelines {
namespace {

using Text = std::string;
using Ms = std::chrono::milliseconds;

constexpr Topic<Text, Text> kIn{"in"};
constexpr Topic<Text, Text> kRight{"right"};
constexpr Topic<Text, Text> kOut{"out"};
constexpr TimerStore<Text> kDeadlines{"deadlines"};
constexpr KvStore<Text, std::int64_t> kDeadlineOf{"deadline-of"};

void count_windows(const GroupedStream<Text, Text>& grouped) {
  grouped.windowed_by(TimeWindows::tumbling(Ms(100), kNoGrace))
      .emit(Emit::kOnClose)
      .count(WindowStore<Text, std::int64_t>{"counts"})
      .to_stream()
      .map([](const Windowed<Text>& window, std::int64_t count) {
        return std::pair(window.key + "@" + std::to_string(window.start), std::to_string(count));
      })
      .to(kOut);
}

Text pair_of(const Text& left, const Text* right) {
  return left + "+" + (right == nullptr ? "none" : *right);
}

class Silence final : public Processor<Text, Text> {
 public:
  void init(Context& context) override {
    deadline_of_ = context.store(kDeadlineOf);
    timers_ = context.timers(kDeadlines, [&context](const Text& key, Timestamp time) {
      context.forward({key, std::to_string(time)});
    });
  }
  void process(const Input& record) override {
    timers_.cancel(record.key, deadline_of_.get(record.key).value_or(0));
    timers_.set(record.key, record.timestamp + 150);
    deadline_of_.put(record.key, record.timestamp + 150);
  }

 private:
  KeyValueStoreView<Text, std::int64_t> deadline_of_;
  Timers<Text> timers_;
};

}  // namespace
}  // namespace growth_pipelines

Topology recent_values() {
  using growth_pipelines::Text;
  StreamBuilder builder;
  builder.from(growth_pipelines::kIn)
      .group_by_key()
      .reduce(KvStore<Text, Text>{"recent"},
              [](const Text& older, const Text& newer) {
                const bool is_full = std::ranges::count(older, ' ') == 3;
                return older.substr(is_full ? older.find(' ') + 1 : 0) + " " + newer;
              })
      .to_stream()
      .to(growth_pipelines::kOut);
  return std::move(builder).build();
}

Topology final_counts() {
  StreamBuilder builder;
  growth_pipelines::count_windows(builder.from(growth_pipelines::kIn).group_by_key());
  return std::move(builder).build();
}

Topology regrouped_counts() {
  StreamBuilder builder;
  growth_pipelines::count_windows(
      builder.from(growth_pipelines::kIn)
          .group_by([](const std::string& value) { return value.substr(value.size() - 1); })
          .named("digits"));
  return std::move(builder).build();
}

Topology table_lookups() {
  StreamBuilder builder;
  const auto rows =
      builder.table_from(growth_pipelines::kRight, KvStore<std::string, std::string>{"rows"});
  builder.from(growth_pipelines::kIn)
      .left_join(rows, growth_pipelines::pair_of, {.name = "lookups"})
      .to(growth_pipelines::kOut);
  return std::move(builder).build();
}

Topology stream_pairs() {
  using growth_pipelines::Ms;
  StreamBuilder builder;
  builder.from(growth_pipelines::kIn)
      .left_join(builder.from(growth_pipelines::kRight), JoinWindows{Ms(100), Ms(100), Ms(0)},
                 growth_pipelines::pair_of, {.name = "pairs"})
      .to(growth_pipelines::kOut);
  return std::move(builder).build();
}

Topology silences() {
  StreamBuilder builder;
  builder.from(growth_pipelines::kIn)
      .process([] { return std::make_unique<growth_pipelines::Silence>(); },
               growth_pipelines::kDeadlines, growth_pipelines::kDeadlineOf)
      .to(growth_pipelines::kOut);
  return std::move(builder).build();
}

}  // namespace weir::test
