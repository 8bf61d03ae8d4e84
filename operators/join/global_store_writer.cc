#include "operators/join/global_store_writer.h"

#include "operators/task/task_trace.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <array>
#include <utility>

namespace weir::internal {

GlobalStoreWriter::GlobalStoreWriter(const PlanGlobalTable& table, state::KeyValueStore& store,
                                     ErrorResponse on_invalid, const SerdeEnvironment* serdes)
    : table_(table), store_(store), key_(table.key()), value_(table.value()), contexts_(serdes) {
  ErrorPolicies policies;
  policies.deserialization = on_invalid;
  context_.set_error_policies(policies, nullptr);
}

GlobalStoreWriter::~GlobalStoreWriter() {
  if (trace_of(context_) != nullptr) {
    context_.place().plan->traces->remove(context_);
  }
}

void GlobalStoreWriter::report_to(const Plan& plan) {
  context_.set_place({.plan = &plan});
  if (plan.traces != nullptr) {
    plan.traces->add(context_, std::array{&store_}).set_key_layout(table_.store.layout.key);
  }
}

// Checks the bytes, and replaces those of a context serde by bytes without a schema id.
bool GlobalStoreWriter::to_stored(ErasedSerde& serde, RecordSide side, NullableBytes& bytes,
                                  const Flow& flow) {
  const auto read = [&]() -> Status {
    if (!serde.has_context()) {
      return serde.read(bytes.view()).status();
    }
    SerdeContext& context = contexts_.find(table_.topic, side, &serde);
    WEIR_TRY_ASSIGN(const void* object,
                    serde.read(bytes.view(), with_headers(&context, flow.record.headers)));
    bytes = serde.write(object);
    return {};
  };
  const NodeSite site{context_, table_.name};
  return bytes.is_null() || site.read(flow, side == RecordSide::kKey ? "key" : "value", read);
}

bool GlobalStoreWriter::to_stored(RecordView& row, const Flow& flow) {
  if (row.key.is_null()) {
    context_.drop(DropReason::kNullKey, flow);
    return false;
  }
  try {
    return to_stored(*key_, RecordSide::kKey, row.key, flow) &&
           to_stored(*value_, RecordSide::kValue, row.value, flow);
  } catch (...) {
    return false;  // the context holds the error
  }
}

Status GlobalStoreWriter::put(const RecordView& row) {
  const ByteView key = row.key.view();
  if (deletions_ != nullptr) {
    WEIR_TRY_ASSIGN(const auto stored, store_.peek(key));
    WEIR_TRY_ASSIGN(const auto deleted, deletions_->peek(key));
    if ((stored.has_value() && stored->timestamp > row.timestamp) ||
        (deleted.has_value() && deleted->timestamp > row.timestamp)) {
      if (!std::exchange(has_warned_of_order_, true)) {
        WEIR_WARN(
            "a global table ignores a record that is older than its key's row, because keys with "
            "schema ids are ordered by timestamp once their topic has several partitions topic={} "
            "offset={} timestamp={}",
            table_.topic, row.offset.value(), row.timestamp);
      }
      return {};
    }
    if (row.value.is_null() || deleted.has_value()) {
      const NullableBytes mark = row.value.is_null() ? ByteView("") : NullableBytes();
      WEIR_TRY(deletions_->put(key, mark, row.timestamp));
    }
  }
  return store_.put(key, row.value, row.timestamp);
}

Status GlobalStoreWriter::apply(PartitionId partition, std::span<const RecordView> records) {
  is_paused_ = false;
  Flow flow;
  flow.record.topic = topic_in_program(context_.place().plan, table_.topic);
  flow.record.partition = partition;
  for (const RecordView& record : records) {
    begin_record(record, flow);
    RecordContext untimed = flow.record;
    untimed.stream_time = kNoTimestamp;
    const CauseScope cause(context_, untimed);
    if (RecordView row = record; to_stored(row, flow)) {
      WEIR_TRY(put(row));
    } else if (Status outage = context_.take_outage(); !outage.ok()) {
      is_paused_ = true;
      return std::move(outage).error().with_context(
          fmt::format("{}-{} offset {}", table_.topic, partition.value(), record.offset.value()));
    } else if (context_.failed()) {
      // No error policy applies to a wrong setup, such as a schema that the type cannot read.
      const bool is_skippable = context_.status().error().code() != Errc::kInvalidConfig;
      return Error(context_.status().error())
          .with_context(fmt::format(
              "{}-{} offset {}{}", table_.topic, partition.value(), record.offset.value(),
              is_skippable
                  ? " (to skip such records, set deserialization.exception.handler=continue)"
                  : ""));
    }
    if (store_.needs_early_commit() ||
        (deletions_ != nullptr && deletions_->needs_early_commit())) {
      WEIR_TRY(publish());
    }
  }
  return publish();
}

// The stores have no changelog, so their positions only count updates.
Status GlobalStoreWriter::publish() {
  observe_changes(context_);
  if (TaskTrace* const trace = trace_of(context_)) {
    trace->committed();
  }
  for (state::KeyValueStore* store : {deletions_, &store_}) {
    if (store != nullptr) {
      state::StorePosition position = store->position().value_or(state::StorePosition());
      position.next_offset = Offset(position.next_offset.value() + 1);
      WEIR_TRY(store->promote(position));
    }
  }
  return {};
}

}  // namespace weir::internal
