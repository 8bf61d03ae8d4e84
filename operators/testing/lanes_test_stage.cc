#include "operators/testing/lanes_test_stage.h"

#include "operators/app/lanes_setup.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <semaphore>
#include <tuple>
#include <utility>

namespace weir::testing {

namespace {

// As many attempts as a record may need that is tried again until it is given up.
constexpr int kWaitsMax = 10'000;
// In which a record is read, handled, made durable and committed.
constexpr int kRounds = 8;

}  // namespace

LanesTestStage::LanesTestStage(const internal::Plan& plan, std::size_t sub_topology,
                               const std::string& application_id, const SerdeEnvironment& serdes,
                               ManualClock& clock, RecordSink& sink)
    : group_(internal::lanes_group(application_id,
                                   plan.nodes[*plan.sub_topologies[sub_topology].lanes])),
      clock_(clock),
      sink_(sink),
      log_(clock) {
  const internal::SubTopology& part = plan.sub_topologies[sub_topology];
  AppOptions app;
  app.application_id = application_id;
  app.manual_stepping = true;
  app.schema_registry = serdes.schema_registry;
  app.serde_settings = serdes.settings;
  SessionProcessorOptions options = internal::lanes_options(plan, part, app);
  options.lanes.commit_records_max = 1;
  input_ = options.topics.front();
  WEIR_ASSERT(log_.admin().create_topic({input_, 1, {}}).ok());
  for (const std::string& topic : options.outputs) {
    WEIR_ASSERT(log_.admin().create_topic({topic, 1, {}}).ok());
  }
  Result<std::unique_ptr<SessionProcessor>> opened =
      internal::open_sessions(log_, clock, std::move(options),
                              internal::lanes_handlers(plan.nodes[*part.lanes], {dropped_}),
                              {.application_id = application_id});
  if (!opened.ok()) {
    WEIR_ERROR("topology cannot be tested error={}", opened.error().to_string());
  }
  WEIR_ASSERT(opened.ok());
  processor_ = std::move(opened).value();
}

Status LanesTestStage::send(const RawTestRecord& record) {
  Headers headers;
  for (const auto& [name, value] : record.headers) {
    headers.add(name, value.has_value() ? NullableBytes(*value) : NullableBytes());
  }
  WEIR_TRY_ASSIGN(const std::unique_ptr<RecordSink> sink, log_.make_sink({}));
  WEIR_TRY_ASSIGN(const SinkTopicInfo topic, sink->open_topic(input_));
  const RecordRef sent{.key = record.key ? NullableBytes(*record.key) : NullableBytes(),
                       .value = record.value ? NullableBytes(*record.value) : NullableBytes(),
                       .timestamp = record.timestamp,
                       .headers = headers.view()};
  WEIR_TRY(sink->send(topic.handle, PartitionId(0), {&sent, 1}));
  ++end_;
  return sink->flush().status();
}

bool LanesTestStage::is_committed() {
  const Result<std::vector<PartitionOffset>> offsets = log_.admin().group_offsets(group_);
  return offsets.ok() && std::ranges::any_of(*offsets, [this](const PartitionOffset& offset) {
           return offset.first.topic == input_ && offset.second.offset.value() >= end_;
         });
}

Status LanesTestStage::process(const RawTestRecord& record) {
  WEIR_TRY(send(record));
  for (int wait = 0; wait < kWaitsMax; ++wait) {
    for (int round = 0; round < kRounds; ++round) {
      WEIR_TRY(processor_->run_once(Duration::zero()));
      if (is_committed()) {
        return pass_on();
      }
    }
    if (const SessionCounts counts = processor_->counts();
        counts.attempts > counts.handled + counts.failures) {
      // A coroutine may be waiting for another thread.
      std::ignore = std::binary_semaphore(0).try_acquire_for(std::chrono::milliseconds(1));
    }
    if (const std::optional<MonotonicTime> due = processor_->next_due();
        due.has_value() && *due > clock_.monotonic()) {
      clock_.advance(*due - clock_.monotonic());
    }
  }
  return Error(
      Errc::kTimedOut,
      fmt::format("a handler of the lanes {} keeps failing or waiting on a record", group_));
}

Status LanesTestStage::pass_on() {
  WEIR_TRY_ASSIGN(const std::vector<TopicDescription> topics, log_.admin().list_topics());
  for (const TopicDescription& topic : topics) {
    if (topic.name == input_ || topic.internal) {
      continue;
    }
    const std::vector<MemoryBackend::OwnedRecord> records =
        log_.records({topic.name, PartitionId(0)});
    std::size_t& passed = passed_on_[topic.name];
    WEIR_TRY_ASSIGN(const SinkTopicInfo to, sink_.open_topic(topic.name));
    for (; passed < records.size(); ++passed) {
      const MemoryBackend::OwnedRecord& record = records[passed];
      const RecordRef sent{.key = record.key ? NullableBytes(*record.key) : NullableBytes(),
                           .value = record.value ? NullableBytes(*record.value) : NullableBytes(),
                           .timestamp = record.timestamp,
                           .headers = record.headers.view()};
      WEIR_TRY(sink_.send(to.handle, PartitionId(0), {&sent, 1}));
    }
  }
  return {};
}

}  // namespace weir::testing
