#include "operators/task/refused_timestamp.h"
#include "operators/task/row_loader.h"
#include "operators/task/task.h"

#include <weir/runtime/logger.h>
#include <weir/state/timed_store.h>

#include <algorithm>

// The members of Task that keep misleading timestamps from changing results, or report them.

namespace weir::internal {

bool Task::is_untimed(const PartitionGroup::Run& run) {
  return loads_first(run.partition) || context_.future().is_future(run.records.front().timestamp);
}

// An ordered input is sorted by stamps, so its records need no substitute times. Its run ends before
// or after a record in the future.
std::size_t Task::records_with_own_time(const PartitionGroup::Run& run, const Flow& flow) {
  if (ordered_input(run.partition) == nullptr || loads_first(run.partition)) {
    return readers_[run.partition].timestamps.accepted(run.records);
  }
  const auto is_future = [this](const RecordView& record) {
    return context_.future().is_future(record.timestamp);
  };
  const auto future = std::ranges::find_if(run.records.subspan(1), is_future);
  return flow.is_untimed ? 1 : static_cast<std::size_t>(future - run.records.begin());
}

std::size_t Task::consume(const PartitionGroup::Run& run, Flow& flow) {
  Reader& reader = readers_[run.partition];
  SourceEntry& entry = reader.own_entry ? *reader.own_entry : *reader.source->entry;
  flow.is_untimed = is_untimed(run);
  flow.fractions = reader.fractions.is_needed() ? &reader.fractions : nullptr;
  if (const std::size_t timed = records_with_own_time(run, flow); timed > 0) [[likely]] {
    std::span<const RecordView> records = run.records.first(timed);
    if (reader.source->keyed_store != nullptr) {
      records = prefetch_rows(*reader.source->keyed_store, records);
    }
    entry.consume(records, flow, progress_);
    return records.size();
  }
  const std::span<const RecordView> untimed = reader.timestamps.untimed(run.records);
  if (untimed.empty()) {
    reader.timestamps.refuse(run.records.front(), {context_, reader.source->node->name}, flow);
    return 1;
  }
  flow.is_untimed = true;
  if (!loads_first(run.partition)) {
    begin_record(untimed.front(), flow);
    context_.future().report(flow.record);
  }
  entry.consume(untimed, flow, progress_);
  const std::size_t done = context_.stops_run() ? progress_ : untimed.size();
  reader.timestamps.take_untimed(std::max<std::size_t>(done, 1) - (context_.is_paused() ? 1 : 0));
  return untimed.size();
}

// Where no limit protects event time, as on Apache Kafka before 4.0.
void Task::warn_if_ahead() {
  if (parts_.ahead_max_ms != INT64_MAX || parts_.timestamp_after_max_ms >= 0 ||
      time_source_.timestamp <= add_or_max(parts_.clock->now(), kUsualAheadMaxMs)) {
    return;
  }
  parts_.ahead_max_ms.reset();  // once
  const TopicPartition& input = inputs_[time_source_.input];
  WEIR_WARN(
      "a record has advanced event time far into the future, so later records may be late; set "
      "weir.timestamp.after.max.ms to how far ahead of the clock a record may be {}",
      describe_timed_record(
          {time_source_.timestamp, {}, input.topic, input.partition, time_source_.offset}));
}

// Such a store has expired its other rows. No further record may see that before the changelog has
// had the chance to refuse the timestamp.
void Task::commit_if_store_is_ahead(Timestamp time) {
  const auto is_ahead = [time](state::KeyValueStore* store) {
    const state::StoreSchema& schema = store->options().schema;
    return schema.is_timed() && schema.retention_ms != INT64_MAX &&
           state::TimedStore(*store).observed_time() > time - schema.retention_ms;
  };
  if (context_.future().is_future(time) && std::ranges::any_of(parts_.stores, is_ahead)) {
    context_.set_awaits_commit(true);
  }
}

bool Task::explain_join_miss(NodeId table_source, const Flow& flow) {
  bool is_unread = false;
  for (std::size_t i = 0; i < readers_.size() && parts_.warnings != nullptr; ++i) {
    if (readers_[i].source->id != table_source || !readers_[i].is_unread) {
      continue;
    }
    is_unread = true;
    const OrderedInput* ordered = ordered_input(i);
    if (ordered == nullptr ? fifos_.buffered(i) == 0 : ordered->empty()) {
      continue;
    }
    const Timestamp first =
        ordered == nullptr ? fifos_.front(i).front().timestamp : ordered->head_timestamp();
    if (first <= flow.record.timestamp) {
      continue;
    }
    if (parts_.warnings->is_first(table_source)) {
      WEIR_WARN(
          "a join finds no row, because all records of its table are newer than the stream record "
          "and are applied later; for reference data, pass weir::kLoadFirst to table_from() {} "
          "table_topic={} table_timestamp={}",
          describe_timed_record(flow.record), inputs_[i].topic, event_time_text(first));
    }
    return false;
  }
  return is_unread;
}

}  // namespace weir::internal
