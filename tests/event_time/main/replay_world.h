#pragma once

#include "tests/support/succeeds.h"

#include <weir/main/replay.h>
#include <weir/operators/internal/checkpoint_executor.h>
#include <weir/runtime/internal/pause.h>
#include <weir/runtime/internal/temporary_directory.h>
#include <weir/runtime/murmur2.h>

#include <gmock/gmock.h>

#include <chrono>
#include <memory>
#include <string>
#include <vector>

namespace weir::test::event_time {

inline constexpr Timestamp kHourMs = 3'600'000;
inline constexpr Timestamp kDayMs = 24 * kHourMs;
inline constexpr Timestamp kFirstOfMarch = 1'772'323'200'000;  // 2026

// A log on which the application "live" runs and is replayed.
class ReplayWorld : public ::testing::Test {
 protected:
  enum class End : std::uint8_t { kDrain, kFinish };

  Backend& log() { return *log_; }
  const std::string& directory() const { return path_; }

  void create(const std::string& topic, std::int32_t partitions = 1, TopicConfig config = {}) {
    config.emplace("retention.ms", "-1");
    EXPECT_TRUE(log_->admin().create_topic({topic, partitions, std::move(config)}).ok());
  }
  // `time` counts from the first of March.
  void append(const std::string& topic, ByteView key, NullableBytes value, Timestamp time) {
    const std::unique_ptr<RecordSink> sink = log_->make_sink({}).value();
    const SinkTopicInfo opened = sink->open_topic(topic).value();
    const RecordRef record{key, value, kFirstOfMarch + time, {}};
    EXPECT_TRUE(testing::succeeds(
        sink->send(opened.handle, partition_for_key(key, opened.partitions), {&record, 1})));
    EXPECT_TRUE(sink->flush().ok());
  }

  Status run_live(const Topology& topology, End end = End::kDrain, AppOptions options = {}) {
    options.application_id = "live";
    options.state_dir = path_ + "/state";
    const std::unique_ptr<Executor> executor = internal::make_checkpoint_executor(options);
    App app(topology, options, *log_, {system_clock(), posix_file_system(), *executor});
    WEIR_TRY(app.start());
    WEIR_TRY_ASSIGN(const auto watch, end == End::kFinish ? app.finish_input() : app.watch_drain());
    for (bool is_done = false; !is_done; internal::pause_for(std::chrono::milliseconds(2))) {
      WEIR_TRY(app.error());
      WEIR_TRY_ASSIGN(is_done, watch->done());
    }
    return app.stop(std::chrono::seconds(60));
  }

 private:
  internal::TemporaryDirectory directory_;
  std::string path_ = directory_.create("weir-replay").value();
  std::unique_ptr<log::EmbeddedLog> log_ =
      log::EmbeddedLog::open(path_ + "/data",
                             {.offsets_partitions = 1, .transaction_partitions = 1})
          .value();
};

template <class K, class V>
std::vector<V> values_in(const Result<FileRun>& run, Topic<K, V> topic) {
  EXPECT_TRUE(testing::succeeds(run.status()));
  std::vector<V> values;
  for (const auto& record : run.value().read_all(topic)) {
    values.push_back(record.value.value());
  }
  return values;
}

}  // namespace weir::test::event_time
