#include "operators/task/task.h"
#include "operators/task/task_trace.h"

#include <algorithm>

// The members of Task that run only while a key is traced.

namespace weir::internal {

void Task::start_trace() {
  parts_.plan->traces->add(context_, parts_.stores);
  for (const std::unique_ptr<StoreCache>& cache : caches_) {
    cache->watch_updates([this](const StoreCache::Entry& /*entry*/) { observe_changes(context_); });
  }
}

Result<std::size_t> Task::process_traced(PartitionGroup::Run run) {
  run.records = run.records.first(1);
  const Source& source = *readers_[run.partition].source;
  const std::vector<RepartitionTopic>& topics = parts_.plan->repartition_topics;
  const auto topic = std::ranges::find(topics, *source.planned_topic, &RepartitionTopic::name);
  TaskTrace& trace = *trace_of(context_);
  trace.set_key_layout(topic == topics.end() ? source.node->layout.key : topic->layout.key);
  const RecordView& record = run.records.front();
  const bool has_own_time = readers_[run.partition].timestamps.accepted(run.records) > 0;
  const CauseScope cause(
      context_,
      {.timestamp = readers_[run.partition].timestamps.own_time(record),
       .headers = record.headers,
       .topic = topic_in_program(&*parts_.plan, source.topic),
       .partition = inputs_[run.partition].partition,
       .offset = record.offset,
       .stream_time = has_own_time && !is_untimed(run) ? record.timestamp : kNoTimestamp});
  Result<std::size_t> count = process_run(run);
  if (trace.is_full()) {
    context_.set_awaits_commit(true);
  }
  return count;
}

}  // namespace weir::internal
