#include "operators/join/grace_buffer.h"
#include "operators/join/join_planner.h"
#include "operators/join/table_reader.h"
#include "operators/plan/time_plan.h"
#include "operators/task/release_pauses.h"
#include "operators/task/row_loader.h"

#include <weir/operators/internal/processor_host.h>
#include <weir/operators/internal/row_prefetcher.h>

#include <fmt/format.h>

#include <algorithm>
#include <optional>

// The join of a stream with a table, with or without a grace period.

namespace weir::internal {
namespace {

struct StreamTableSpec : JoinSpec {
  std::int64_t grace_ms = 0;
};

// The source of a table that is read from a topic and could load first.
std::optional<NodeId> source_of_table(const Plan& plan, NodeId table) {
  const PlanNode& node = plan.nodes[table];
  if (node.table.is_versioned || node.parents.size() != 1) {
    return std::nullopt;
  }
  const PlanNode& parent = plan.nodes[node.parents.front()];
  if (node.op != Operator::kTable) {
    return node.op == Operator::kMapTable ? source_of_table(plan, node.parents.front())
                                          : std::nullopt;
  }
  return parent.kind == NodeKind::kSource && !parent.input.loads_first
             ? std::optional(node.parents.front())
             : std::nullopt;
}

class StreamTableJoin : public JoinOperator, private RawReceiver {
 public:
  StreamTableJoin(const StreamTableSpec& spec, const NodeSlot& slot, Wiring& wiring)
      : JoinOperator(slot, wiring),
        kind_(spec.output.kind),
        host_(wiring.processor_host()),
        unread_source_(source_of_table(*slot.plan, slot.plan->nodes[slot.id].join_inputs.back())),
        results_(spec.output, slot, wiring),
        table_(open_table_reader(*slot.plan, slot.plan->nodes[slot.id].join_inputs.back(),
                                 spec.right.value, wiring)),
        hashed_store_(table_->hashed_store()),
        key_(spec.left.key()),
        value_(spec.left.value == nullptr ? nullptr : spec.left.value()) {
    RawReceiver* raw = this;
    subscribe(
        spec.left, wiring.emitter(slot.parents.front()),
        [this](const ErasedRecord& record, Flow& flow) { return receive(record, flow); },
        hashed_store_ == nullptr ? nullptr : raw);
  }

 protected:
  // Called for records that have a key and a value.
  virtual Status process(const JoinKey& key, const void* value, Flow& flow) {
    return join(key, value, flow);
  }

  // Called before a record is joined at once.
  virtual void finish_release() {}

  Status join(const JoinKey& key, const void* value, Flow& flow) {
    WEIR_TRY_ASSIGN(const TableRow row, table_->get(key, flow.record.timestamp, flow));
    if (row.doubt == TableRow::Doubt::kFailed) {
      return drop(DropReason::kFailedRow, flow);
    }
    if (row.doubt == TableRow::Doubt::kExpired) {
      set_aside(DropReason::kLate, flow);
    }
    if (row.value == nullptr) {
      site_.task.join_misses().add(1);
      if (unread_source_.has_value() && !host_.explain_join_miss(*unread_source_, flow)) {
        unread_source_.reset();
      }
    }
    if (row.value != nullptr || kind_ == JoinKind::kLeft) {
      results_.emit(key.object, value, row.value, flow);
    }
    return {};
  }

 private:
  Status receive(const ErasedRecord& record, Flow& flow) {
    if (record.value == nullptr) {
      site_.pass_or_drop_tombstone(record.key, flow);
      return {};
    }
    if (record.key != nullptr) {
      return process(join_key_of(record, *key_, flow), record.value, flow);
    }
    if (kind_ == JoinKind::kInner) {
      return drop(DropReason::kNullKey, flow);
    }
    finish_release();
    results_.emit(nullptr, record.value, nullptr, flow);
    return {};
  }

  void receive_run(std::span<const RecordView> records, Flow& flow,
                   std::size_t& progress) override {
    flow.has_key_bytes = true;
    const bool has_objects = flow.objects != nullptr && flow.objects->has_type(value_->type());
    RowPrefetcher rows(hashed_store_, records, RowPrefetcher::kWithValues);
    for (progress = 0; progress < records.size() && !site_.task.stops_before(progress);
         ++progress) {
      if (progress % kRowsLoadedTogether == 0) {
        load_rows(*hashed_store_, records.subspan(progress));
      }
      rows.advance();
      const RecordView& bytes = records[progress];
      begin_record(bytes, flow);
      flow.key_bytes = bytes.key;
      ErasedRecord record;
      if (const void* const copy = has_objects ? flow.objects->take(bytes) : nullptr) {
        record.value = flow.objects->copier->value_of(copy);
      }
      if (decode(*key_, bytes.key, record.key, "key", flow) &&
          (record.value != nullptr || decode(*value_, bytes.value, record.value, "value", flow))) {
        run(flow, [&] { return receive(record, flow); });
      }
    }
  }

  bool decode(ErasedSerde& serde, NullableBytes bytes, const void*& object, const char* what,
              const Flow& flow) const {
    return bytes.is_null() || site_.read(flow, what, [&]() -> Status {
      WEIR_TRY_ASSIGN(object, serde.read(bytes.view()));
      return {};
    });
  }

  JoinKind kind_;
  ProcessorHost& host_;
  std::optional<NodeId> unread_source_;  // the table's, while its records may all be unread
  JoinResults results_;
  std::unique_ptr<TableReader> table_;
  state::KeyValueStore* hashed_store_;
  std::unique_ptr<ErasedSerde> key_;
  std::unique_ptr<ErasedSerde> value_;  // null if the values have no serde
};

class GraceJoin final : public StreamTableJoin {
 public:
  GraceJoin(const StreamTableSpec& spec, const NodeSlot& slot, Wiring& wiring)
      : StreamTableJoin(spec, slot, wiring),
        store_name_(slot.stores.front()),
        grace_ms_(spec.grace_ms),
        bounds_(store_bounds_of(wiring)),
        release_(release_pauses_of(wiring).declare(
            slot, store_name_,
            [this](ByteView /*cursor*/, Flow& cause) { check(release(cause)); })),
        time_(wiring.operator_time(slot.stores.front())),
        buffer_(wiring.store(slot.stores.front()).store(),
                wiring.operator_time(slot.stores.front() + "#")),
        buffered_key_(spec.left.key()),
        buffered_value_(spec.left.value()) {}

  void advance_time(Timestamp time, Flow& flow) override {
    release_.finish();
    time_ = std::max(time_, time);
    check(release(flow));
  }

  Timestamp closing_time() override {
    const Result<Timestamp> latest = buffer_.latest_due();
    check(latest.status());
    return latest.ok() && *latest != kNoTimestamp ? add_or_max(*latest, grace_ms_) : kNoTimestamp;
  }

  Timestamp next_release_time() override { return add_or_max(buffer_.earliest_due(), grace_ms_); }

  OperatorClock clock() override {
    const Result<Timestamp> first = buffer_.first_due();
    return {.kind = "join",
            .time = time_,
            .closes_at = first.ok() && *first >= 0 ? add_or_max(*first, grace_ms_) : kNoTimestamp,
            .close_rule = "oldest buffered record plus grace",
            .grace_ms = grace_ms_,
            .withholds_results = true};
  }

 private:
  Status process(const JoinKey& key, const void* value, Flow& flow) override {
    if (site_.task.refuses_time(flow, store_name_)) {
      return {};
    }
    // Any other record sorts after those that are due, and the paused release reaches it in time.
    if (flow.record.timestamp <= time_ - grace_ms_) {
      release_.finish();
    }
    time_ = std::max(time_, clock_.admit(flow.record.timestamp));
    if (flow.record.timestamp < time_ - grace_ms_) {
      return join(key, value, flow);
    }
    bounds_.make_room();
    WEIR_TRY(buffer_.add(key.bytes, buffered_value_->write(value), flow.record,
                         GraceBuffer::Rank::kNone));
    return release_.is_paused() ? Status() : release(flow);
  }

  void finish_release() override { release_.finish(); }

  Status release(const Flow& cause) {
    return buffer_.release(time_ - grace_ms_, cause, release_, [&](Flow& flow) {
      run(flow,
          [&] { return join_buffered(flow.source->key.view(), flow.source->value.view(), flow); });
      return site_.task.status();
    });
  }

  Status join_buffered(ByteView key, ByteView value, Flow& flow) {
    WEIR_TRY_ASSIGN(const void* key_object, buffered_key_->read(key));
    WEIR_TRY_ASSIGN(const void* value_object, buffered_value_->read(value));
    return join({key_object, key}, value_object, flow);
  }

  std::string_view store_name_;
  std::int64_t grace_ms_;
  StoreBounds& bounds_;
  Release& release_;
  Timestamp& time_;
  GraceBuffer buffer_;
  std::unique_ptr<ErasedSerde> buffered_key_;
  std::unique_ptr<ErasedSerde> buffered_value_;
};

void add_grace_buffer(const JoinPlanner& planner, NodeId join, const JoinInput& stream,
                      std::int64_t grace_ms) {
  const PlanNode& node = planner.node(join);
  const PlanStore& table = planner.plan().store(node.read_stores.front());
  if (grace_ms < 0 || grace_ms > kJoinDurationMsMax) {
    planner.refuse(
        fmt::format("has a grace period of {} ms: use 0 to {}", grace_ms, kJoinDurationMsMax));
  } else if (!planner.node(node.join_inputs.back()).table.is_versioned) {
    planner.refuse("has a grace period, but its table is not versioned: use a VersionedStore");
  } else if (table.schema.retention_ms < grace_ms) {
    planner.refuse(fmt::format(
        "has a grace period of {} ms, but store '{}' keeps {} ms: raise its history retention",
        grace_ms, table.name, table.schema.retention_ms));
  } else if (stream.types.value == nullptr) {
    planner.refuse("must buffer values that have no serde: specialize weir::Serde for them");
  }
  planner.require_name("grace buffer");
  add_private_store(planner.builder(), join, node.name + "-Buffer", stream.rows);
  planner.plan().stores.back().is_buffer = true;
}

}  // namespace

Handle add_stream_table_join(const JoinInput& stream, const JoinInput& table,
                             const JoinOutput& output, const Joined& options) {
  const JoinPlanner planner(stream, options.name);
  if (!planner.accepts(table.handle.plan)) {
    return stream.handle;
  }
  const NodeId parent = planner.partition_by_key(stream, "");
  StreamTableSpec spec{{stream.types, table.types, output}};
  FactoryPtr factory;
  if (options.grace.has_value()) {
    spec.grace_ms = options.grace->count();
    factory = std::make_shared<JoinFactory<GraceJoin, StreamTableSpec>>(spec, spec.grace_ms);
  } else {
    factory = std::make_shared<JoinFactory<StreamTableJoin, StreamTableSpec>>(spec);
  }
  const bool is_left = output.kind == JoinKind::kLeft;
  const NodeId join = planner.builder().add_node(
      Operator::kTableLookup, {parent},
      planner.next_name(is_left ? "KSTREAM-LEFTJOIN-" : "KSTREAM-JOIN-", ""), factory);
  planner.node(join).join_inputs = {parent, table.handle.node};
  planner.node(join).traits.grace_ms = spec.grace_ms;
  planner.connect_table(join, table.handle.node);
  win_ties(planner.plan(), table.handle.node);
  if (stream.key_changed) {
    planner.require_partitioning_by_key(table.handle.node);
  }
  if (is_left) {
    planner.keep_null_keys(join);
  }
  if (options.grace.has_value()) {
    add_grace_buffer(planner, join, stream, spec.grace_ms);
  }
  return planner.handle(join);
}

}  // namespace weir::internal
