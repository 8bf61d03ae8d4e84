#include "operators/changes/row_note.h"
#include "operators/plan/graph.h"
#include "operators/plan/plan.h"

#include <weir/operators/grouped_stream.h>
#include <weir/operators/internal/change_nodes.h>
#include <weir/operators/internal/failed_rows.h>
#include <weir/operators/internal/processor_host.h>
#include <weir/runtime/logger.h>

#include <algorithm>

namespace weir::internal {
namespace {

bool has_expiring_rows(const NodeSlot& slot) {
  return any_node(*slot.plan, slot.plan->nodes[slot.id].children,
                  [](const PlanNode& child) { return child.op == Operator::kExpiry; });
}

}  // namespace

std::vector<std::string_view> filled_members(const JsonShape& shape, void* row) {
  std::vector<std::string_view> names;
  for (const JsonMember& member : shape.members) {
    const JsonShape& type = member.shape();
    if (type.kind == JsonShape::Kind::kOptional && type.peek(member.locate(row)) != nullptr) {
      names.push_back(member.name);
    }
  }
  return names;
}

ChangeTableCore::ChangeTableCore(const NodeSite& site, StoreCache& cache, const RawChecks& checks,
                                 const NodeSlot& slot, Wiring& wiring)
    : StoreOperator(site, cache, checks),
      host_(wiring.processor_host()),
      failed_(slot.stores.size() > 1 ? &wiring.store(slot.stores[1]).store() : nullptr),
      expires_rows_(has_expiring_rows(slot)) {}

void ChangeTableCore::find_failed_rows() {
  if (failed_ == nullptr) {
    return;
  }
  const auto rows = failed_->scan_range({});
  fail_unless(rows.ok() ? (*rows)->status() : rows.status());
  if (rows.ok() && (*rows)->valid()) {
    report_failure((*rows)->value());
  }
}

void ChangeTableCore::receive_run(std::span<const RecordView> records, Flow& flow,
                                  std::size_t& progress) {
  if (std::ranges::none_of(records, [](const RecordView& record) {
        return record.headers.last(RowNote::kHeader).has_value();
      })) {
    StoreOperator::receive_run(records, flow, progress);
    return;
  }
  for (progress = 0; progress < records.size() && !site_.task.stops_before(progress); ++progress) {
    begin_record(records[progress], flow);
    take(records[progress].key.view_or_empty(), records[progress].value, flow);
  }
}

void ChangeTableCore::receive(const std::string* key, const RowBytes& row, Flow& flow) {
  take(*key, row ? NullableBytes(*row) : NullableBytes(), flow);
}

void ChangeTableCore::take(ByteView key, NullableBytes row, Flow& flow) {
  const auto note = flow.record.headers.last(RowNote::kHeader);
  if (!note.has_value() || failed_ == nullptr) {
    update({.key = key, .value = row}, flow);
    return;
  }
  Headers headers(flow.record.headers);
  headers.remove(RowNote::kHeader);
  Flow plain = flow;
  plain.record.headers = headers.view();
  fail_unless(take_noted(key, row, note->view_or_empty(), plain));
}

Status ChangeTableCore::take_noted(ByteView key, NullableBytes row, ByteView encoded_note,
                                   Flow& flow) {
  WEIR_TRY_ASSIGN(RowNote note, RowNote::decode(encoded_note));
  if (note.kind != RowNote::Kind::kLacksColumns) {
    return note.kind == RowNote::Kind::kFailed ? hold(key, row.view_or_empty(), flow)
                                               : release(key, flow);
  }
  // The reader does not know the columns from before an upgrade, but a stored value proves one.
  WEIR_TRY_ASSIGN(const state::NullableValue stored, store_.peek(key));
  if (stored.has_value() && stored->value != row.view_or_empty()) {
    const std::vector<std::string_view> filled = filled_members_of(stored->value);
    std::erase_if(note.absent,
                  [&](std::string_view member) { return std::ranges::count(filled, member) == 0; });
    // A member that gains a value may have the column's new name.
    if (!note.absent.empty() &&
        std::ranges::includes(filled, filled_members_of(row.view_or_empty()))) {
      return hold(key, lost_column_message(note.row, note.absent), flow);
    }
  }
  update({.key = key, .value = row}, flow);
  return {};
}

StoreOperator::Applied ChangeTableCore::apply(Entry* entry, NullableBytes stored,
                                              const Input& input, const Flow& flow) {
  fail_unless(release(input.key, flow));
  const bool is_unchanged = stored.is_null() == input.value.is_null() &&
                            stored.view_or_empty() == input.value.view_or_empty();
  // Any event renews a row that expires. After a crash, the store may be ahead of the output.
  const bool is_needed = (expires_rows_ && !stored.is_null()) || site_.task.is_catching_up();
  if ((is_unchanged && !is_needed) || !put(entry, input.value, flow.record.timestamp)) {
    return {};
  }
  return {.has_result = true, .timestamp = flow.record.timestamp};
}

Status ChangeTableCore::hold(ByteView key, ByteView message, const Flow& flow) {
  report_failure(message);
  return failed_->put(key, message, flow.record.timestamp);
}

Status ChangeTableCore::release(ByteView key, const Flow& flow) {
  if (!warned_at_.has_value()) {
    return {};
  }
  WEIR_TRY_ASSIGN(const state::NullableValue failure, failed_->peek(key));
  return failure.has_value() ? failed_->put(key, NullableBytes(), flow.record.timestamp) : Status();
}

// A lost column fails every row of the table, so a task warns at most once in this interval.
void ChangeTableCore::report_failure(ByteView message) {
  constexpr std::int64_t kIntervalMs = 10'000;
  const Timestamp now = host_.wall_clock_time();
  if (!warned_at_.has_value() || now - *warned_at_ >= kIntervalMs) {
    warned_at_ = now;
    WEIR_WARN("{}. Results are outdated until the row's next event; store {} lists all such rows",
              message, failed_->options().name);
  }
}

void ChangeTableCore::fail_unless(Status status) {
  if (!status.ok()) {
    site_.task.fail(std::move(status).error().with_context("store " + store_.options().name),
                    FailureKind::kInfrastructure);
  }
}

Handle plan_change_table(const Handle& reader, const StoreDeclaration& store, FactoryPtr table) {
  PlanBuilder& builder = *reader.plan;
  RepartitionFactories repartition = repartition_factories<std::string, RowBytes>();
  repartition.layout = store.layout;
  const NodeId node = builder.add_to_table(reader.node, true, store, repartition, std::move(table));
  if (!store.name.empty()) {
    const std::string name = std::string(store.name).append(kFailedRowsSuffix);
    builder.add_store(node, name, declare_store<Bytes, std::string>(name), false);
  }
  return {reader.plan, node};
}

}  // namespace weir::internal
