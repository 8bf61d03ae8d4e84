#include "operators/changes/row_note.h"
#include "operators/plan/plan.h"

#include <weir/operators/internal/change_nodes.h>
#include <weir/operators/internal/failed_rows.h>
#include <weir/runtime/crc32c.h>
#include <weir/runtime/logger.h>

#include <algorithm>
#include <utility>

namespace weir::internal {
namespace {

// Precedes the JSON of a key that has no serialized form.
constexpr std::string_view kUnfitKeyPrefix = "\xff weir unfit key ";

bool is_optional_member(const JsonMember& member) {
  return member.shape().kind == JsonShape::Kind::kOptional;
}

// A program with other optional members counts their columns again.
std::string columns_counter_name(std::string_view topic, const JsonShape& row) {
  std::string names(topic);
  for (const JsonMember& member : row.members) {
    if (is_optional_member(member)) {
      names.append(",").append(member.name);
    }
  }
  return fmt::format("weir:columns:{:08x}", crc32c(names));
}

const PlanNode& source_of_changes(const NodeSlot& slot) {
  const PlanNode* node = &slot.plan->nodes[slot.id];
  while (!node->parents.empty()) {
    node = &slot.plan->nodes[node->parents.front()];
  }
  return *node;
}

}  // namespace

ChangeReader::ChangeReader(const NodeSlot& slot, Wiring& wiring, const JsonShape& row,
                           FailedRows failed)
    : site_{wiring.task(), slot.name},
      topic_(source_of_changes(slot).topics.front()),
      source_name_(source_of_changes(slot).name),
      failed_(failed),
      optional_members_(std::ranges::count_if(row.members, is_optional_member)),
      columns_max_(wiring.operator_time(columns_counter_name(topic_, row))) {}

// Outside an application, as in a test driver, nothing would report a row that is held.
bool ChangeReader::holds_rows() const {
  return failed_ == FailedRows::kHeld && !site_.task.place().group.empty();
}

bool ChangeReader::holds_misfits() const {
  const SerdeEnvironment* const serdes = site_.task.serdes();
  return holds_rows() && (serdes == nullptr || !serdes->settings.contains(kHasErrorPolicy));
}

// Counting lets a program that has members for both names of a column pass its renaming.
bool ChangeReader::has_lost_column(const ChangeNotes& event) {
  if (event.has_schema && optional_members_ > 0) {
    const std::int64_t columns = optional_members_ - std::ssize(event.absent_members);
    if (columns < columns_max_) {
      return true;
    }
    if (event.has_default && columns_max_ != kNoTimestamp && columns > columns_max_) {
      WEIR_WARN(
          "the rows of topic {} have gained a column; if it has a default, the older rows differ "
          "from the source, because Debezium sends no events for them; take a new snapshot",
          topic_);
    }
    columns_max_ = columns;
  }
  for (const std::string_view member : event.absent_members) {
    if (std::ranges::count(reported_members_, member) == 0) {
      reported_members_.push_back(member);
      WEIR_WARN(
          "a row of topic {} has no column for the optional member '{}'; unless the row is older "
          "than that column, correct the member's name or publish the column",
          topic_, member);
    }
  }
  return false;
}

bool ChangeReader::accepts_insert(const ChangeNotes* event, const Flow& flow) {
  if (event == nullptr || !event->is_insert) {
    if (!std::exchange(has_reported_change_, true)) {
      WEIR_WARN(
          "topic {} has updates or deletions, which debezium_stream ignores; to apply them, read "
          "it with debezium_table",
          topic_);
    }
    return false;
  }
  if (!event->misfit.ok()) {
    reject(event->misfit.error(), "value", flow);
    return false;
  }
  if (has_lost_column(*event)) {
    reject(Error(Errc::kCorrupt,
                 fmt::format("the row has lost the column of the member '{}'; remove the member if "
                             "the column was dropped, or add an optional member with its new name",
                             fmt::join(event->absent_members, "' or '"))),
           "value", flow);
    return false;
  }
  return true;
}

void ChangeReader::send_row(const ChangeNotes* key, const ChangeNotes* event, Flow& flow) {
  if (key == nullptr) {
    site_.guard(flow, [] {
      throw_serde_error(
          "the change event has no key; read the table's inserts with debezium_stream, give it a "
          "primary key, or set the connector's message.key.columns");
    });
    return;
  }
  if (event != nullptr && key_shifts_.loses_row(key->json, flow.record.headers, *event)) {
    WEIR_WARN("a transaction of topic {} {}", topic_, KeyShiftWatch::kProblem);
  }
  if (!key->misfit.ok() || (event != nullptr && !event->misfit.ok())) {
    send_misfit(*key, event, flow);
  } else if (event != nullptr && has_lost_column(*event)) {
    row_ = lost_column_message(row_name(*key), event->absent_members);
    if (holds_rows()) {
      forward_row(RowNote{RowNote::Kind::kFailed}.encode(), flow);
    } else {
      reject(Error(Errc::kCorrupt, *row_), "value", flow);
    }
  } else if (event != nullptr && event->has_schema && !event->absent_members.empty() &&
             holds_rows()) {
    forward_row(
        RowNote{RowNote::Kind::kLacksColumns, row_name(*key), event->absent_members}.encode(),
        flow);
  } else {
    forward_row({}, flow);
  }
}

void ChangeReader::send_misfit(const ChangeNotes& key, const ChangeNotes* event, Flow& flow) {
  const bool is_of_key = event == nullptr || !key.misfit.ok();
  const Error& cause = is_of_key ? key.misfit.error() : event->misfit.error();
  if (!holds_misfits()) {
    reject(Error(cause).with_context(row_name(key)), is_of_key ? "key" : "value", flow);
    return;
  }
  if (is_of_key) {
    key_.assign(kUnfitKeyPrefix).append(key.json);
  }
  row_ = fmt::format("{} does not fit the program's {} type: {}", row_name(key),
                     is_of_key ? "key" : "row", cause.message());
  const bool is_deleted = event == nullptr || event->is_deleted;
  forward_row(RowNote{is_deleted ? RowNote::Kind::kUnfitKeyGone : RowNote::Kind::kFailed}.encode(),
              flow);
}

std::string ChangeReader::row_name(const ChangeNotes& key) const {
  return fmt::format("the row with the key {} of topic {}", key.json, topic_);
}

void ChangeReader::reject(Error error, const char* part, const Flow& flow) const {
  site_.task.reject_unread(std::move(error).with_context(part), flow, source_name_);
}

void ChangeReader::forward_row(ByteView note, const Flow& flow) {
  Flow sent = flow;
  sent.has_key_bytes = false;
  Headers headers;
  if (!note.empty() || flow.record.headers.last(RowNote::kHeader).has_value()) {
    headers = Headers(flow.record.headers);
    headers.remove(RowNote::kHeader);
    if (!note.empty()) {
      headers.add(RowNote::kHeader, note);
    }
    sent.record.headers = headers.view();
  }
  rows_.forward(&key_, row_, sent);
}

Handle plan_change_reader(const Handle& source, FactoryPtr reader) {
  return {source.plan, source.plan->add_processor(Operator::kMap, "KSTREAM-MAP-", {source.node},
                                                  std::move(reader))};
}

}  // namespace weir::internal
