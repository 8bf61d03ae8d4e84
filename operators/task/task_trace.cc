#include "operators/task/task_trace.h"

#include "operators/task/byte_fields.h"
#include "operators/task/stored_fractions.h"
#include "operators/task/trace_cause.h"

#include <weir/operators/internal/collection_rows.h>
#include <weir/operators/internal/row_states.h>
#include <weir/state/headers_value.h>
#include <weir/state/row_key.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {
namespace {

// Each record compares this many rows of a store at most, apart from those that it writes itself.
constexpr std::size_t kWatchedRowsMax = 256;

// Whether its rows only serve those of another store.
bool is_companion(const Plan& plan, const PlanStore& store) {
  const auto has_this_index = [&store](const PlanStore& other) {
    return other.has_paired_keys && list_index_name(other.name) == store.name;
  };
  return (store.name.ends_with(kRowStatesSuffix) && store.layout.value.starts_with("columns<")) ||
         std::ranges::any_of(plan.stores, has_this_index);
}

TracedRows traced_rows_of(const PlanStore& store) {
  const char* const prefix = store.schema.kind == state::StoreKind::kSession ? "session_" : "";
  return {store.name,
          store.schema.is_timed() ? fmt::format("{}windowed<{}>", prefix, store.layout.key)
                                  : store.layout.key,
          store.layout.value, store.has_paired_keys};
}

std::string traced_key_of(state::StoreKind kind, ByteView stored) {
  if (!state::StoreSchema{.kind = kind}.is_timed()) {
    return std::string(stored);
  }
  const state::TimedRow row = state::parse_row_key(kind, stored);
  std::string key(row.key);
  if (kind == state::StoreKind::kSession) {
    append_number(row.time, key);
  }
  append_number(row.start, key);
  return key;
}

NullableBytes traced_value_of(state::StoreKind kind, NullableBytes stored) {
  if (!stored.is_null() && kind == state::StoreKind::kKeyValueWithHeaders) {
    return state::HeadersValue::parse(stored.view()).value;
  }
  if (kind == state::StoreKind::kWindowWithDuplicates && !stored.is_null()) {
    return FractionalValue::parse(stored.view()).value;
  }
  return kind == state::StoreKind::kVersioned ? state::value_of_version(stored) : stored;
}

}  // namespace

TaskTrace::TaskTrace(const TaskPlace& place, KeyTracer& tracer,
                     std::span<state::KeyValueStore* const> stores)
    : plan_(*place.plan), tracer_(tracer) {
  const std::vector<PlanStore> planned = plan_.all_stores();
  for (const state::KeyValueStore* store : stores) {
    const auto found = std::ranges::find(planned, store->options().name, &PlanStore::name);
    if (found == planned.end() || found->is_buffer || is_companion(plan_, *found) ||
        (found->is_broadcast && place.partition != PartitionId(0))) {
      continue;
    }
    const auto selects = [this, index = stores_.size()](ByteView key) {
      return tracer_.selects(stores_[index].rows, traced_key_of(stores_[index].kind, key));
    };
    stores_.push_back({traced_rows_of(*found), found->schema.kind, {*store, selects}});
  }
}

void TaskTrace::observe() {
  for (Store& store : stores_) {
    store.watch.poll([this, &store](ByteView key, NullableBytes before, NullableBytes after) {
      tracer_.add({store.rows, cause_, traced_key_of(store.kind, key),
                   traced_value_of(store.kind, before), traced_value_of(store.kind, after)});
    });
  }
}

TraceCause TaskTrace::begin(TraceCause cause) {
  observe();
  cause.moment = std::max(cause.moment, cause_.moment);
  last_drop_ = {};
  return std::exchange(cause_, std::move(cause));
}

void TaskTrace::end(TraceCause outer) {
  begin(std::move(outer));
}

// Overlapping windows each drop the record.
void TaskTrace::dropped(DropReason reason, const Flow& flow, std::string_view name) {
  const NullableBytes read = flow.source == nullptr ? NullableBytes() : flow.source->key;
  const NullableBytes key = flow.has_key_bytes ? flow.key_bytes : read;
  if (key.is_null() ||
      (!name.empty() && last_drop_.first == name && last_drop_.second == key.view())) {
    return;
  }
  last_drop_ = {name, std::string(key.view())};
  const auto node = std::ranges::find(plan_.nodes, name, &PlanNode::name);
  const bool has_store = node != plan_.nodes.end() && !node->stores.empty();
  const TracedRows rows{has_store ? node->stores.front() : std::string(name),
                        std::string(key_layout_)};
  if (tracer_.selects(rows, key.view())) {
    observe();
    tracer_.add({.rows = rows,
                 .cause = cause_,
                 .key = key.view(),
                 .drop_reason = drop_reason_name(reason)});
  }
}

HeadersView TaskTrace::with_cause(HeadersView headers) {
  headers_ = Headers(headers);
  set_cause_header(cause_, headers_);
  return headers_.view();
}

bool TaskTrace::is_full() const {
  return std::ranges::any_of(
      stores_, [](const Store& store) { return store.watch.size() > kWatchedRowsMax; });
}

void TaskTrace::committed() {
  for (Store& store : stores_) {
    store.watch.committed();
  }
}

TaskTrace& TaskTraces::add(const TaskContext& task, std::span<state::KeyValueStore* const> stores) {
  const MutexLock lock(mutex_);
  return tasks_.try_emplace(&task, task.place(), *tracer_, stores).first->second;
}

void TaskTraces::remove(const TaskContext& task) {
  const MutexLock lock(mutex_);
  tasks_.erase(&task);
}

TaskTrace* TaskTraces::find(const TaskContext& task) {
  const MutexLock lock(mutex_);
  const auto found = tasks_.find(&task);
  return found == tasks_.end() ? nullptr : &found->second;
}

void CauseScope::begin(TraceCause::Kind kind, Timestamp time) {
  outer_ = trace_->begin({kind, {.timestamp = time}, time});
}

// A record that advances no time, such as one of a table that loads first, moves no later effect.
void CauseScope::begin(const TaskContext& task, const RecordContext& record) {
  const std::string topic(renamed_topic(task.place().plan, record.topic));
  TraceCause cause =
      cause_of_record({{topic, record.partition}, record.offset, record.timestamp}, record.headers);
  if (cause.place.offset == record.offset && cause.place.partition.topic == topic) {
    cause.moment = std::min(cause.moment, record.stream_time);
  }
  outer_ = trace_->begin(std::move(cause));
}

void CauseScope::end() {
  trace_->end(*std::move(outer_));
}

}  // namespace weir::internal
