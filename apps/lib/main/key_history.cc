#include "apps/lib/main/key_history.h"

#include "apps/lib/main/row_fields.h"

#include <weir/state/internal/type_layout.h>

#include <algorithm>

namespace weir::main_program {
namespace {

// A row begins with the cause, so that close() need not read the rest.
void append_cause(const internal::TraceCause& cause, std::string& row) {
  append_unsigned(row, std::to_underlying(cause.kind));
  append_unsigned(row, static_cast<std::uint64_t>(cause.place.timestamp));
  append_nullable_field(row, ByteView(cause.place.partition.topic));
  append_unsigned(row, static_cast<std::uint64_t>(cause.place.partition.partition.value()));
  append_unsigned(row, static_cast<std::uint64_t>(cause.place.offset.value()));
}

internal::TraceCause take_cause(ByteView& row) {
  internal::TraceCause cause{.kind = static_cast<internal::TraceCause::Kind>(take_unsigned(row))};
  cause.place.timestamp = static_cast<Timestamp>(take_unsigned(row));
  cause.place.partition.topic = take_nullable_field(row).view();
  cause.place.partition.partition = PartitionId(static_cast<std::int32_t>(take_unsigned(row)));
  cause.place.offset = Offset(static_cast<std::int64_t>(take_unsigned(row)));
  return cause;
}

}  // namespace

std::size_t KeyHistory::index_of(const internal::TracedRows& rows) {
  const auto found = std::ranges::find_if(rows_, [&rows](const Rows& known) {
    return known.rows.name == rows.name && known.rows.key_layout == rows.key_layout &&
           known.rows.value_layout == rows.value_layout;
  });
  const auto index = static_cast<std::size_t>(found - rows_.begin());
  if (found == rows_.end()) {
    const internal::OutputType type{rows.key_layout};
    rows_.push_back(
        {rows, {{type, ResultForm::Style::kStored}, {type, ResultForm::Style::kReadable}}});
  }
  return index;
}

bool KeyHistory::selects(const internal::TracedRows& rows, ByteView key) {
  const MutexLock lock(mutex_);
  const std::vector<ResultForm>& forms = rows_[index_of(rows)].forms;
  const internal::OutputKeys& keys = forms.front().keys();
  if (const auto windowed = state::WindowedLayout::of(rows.key_layout)) {
    key = windowed->split(key).value_or(state::WindowedLayout::Parts{key}).key;
  }
  if (keys.layout() == "no_key") {
    return key_.empty();
  }
  if (keys.layout() == "string" && key == key_) {
    return true;
  }
  return std::ranges::any_of(forms, [&](const ResultForm& form) {
    const std::string json = form.plain_key_json(key);
    std::string text;
    append_columns(json, text);
    if (rows.has_paired_keys) {
      return text.starts_with(key_ + "\t");
    }
    return text == key_ || (json == key_ && !json.starts_with('"'));
  });
}

void KeyHistory::add(const internal::TraceEvent& event) {
  const bool is_same = event.before.is_null() == event.after.is_null() &&
                       event.before.view_or_empty() == event.after.view_or_empty();
  if (is_same && event.drop_reason.empty()) {
    return;
  }
  const MutexLock lock(mutex_);
  ++count_;
  if (!times_.contains(event.cause.place.timestamp) || !failure_.ok()) {
    return;
  }
  std::string rank;
  append_signed_rank(rank, event.cause.moment);
  append_unsigned(rank, count_);
  std::string row;
  append_cause(event.cause, row);
  append_unsigned(row, index_of(event.rows));
  for (const NullableBytes field :
       {NullableBytes(event.key), event.before, event.after, NullableBytes(event.drop_reason)}) {
    append_nullable_field(row, field);
  }
  failure_ = open_.add(rank, row);
}

Status KeyHistory::close(const Finder& find) {
  cli::SortedRows events;
  {
    const MutexLock lock(mutex_);
    WEIR_TRY(Status(failure_));
    std::swap(events, open_);
  }
  cli::SortedRows complete;
  std::uint64_t number = 0;
  const auto complete_row = [&](ByteView event) -> Status {
    std::string row(event);
    const internal::TraceCause cause = take_cause(event);
    const bool has_record = cause.kind == internal::TraceCause::Kind::kRecord;
    WEIR_TRY_ASSIGN(const CauseRecord record, has_record ? find(cause.place) : CauseRecord());
    append_nullable_field(row, ByteView(record.origin));
    append_nullable_field(row, ByteView(record.json));
    std::string rank;
    append_unsigned(rank, number++);
    return complete.add(rank, row);
  };
  Status completed;
  WEIR_TRY(events.drain([&](ByteView event) {
    completed = complete_row(event);
    return completed.ok();
  }));
  const MutexLock lock(mutex_);
  closed_ = std::move(complete);
  return completed;
}

Status KeyHistory::drain(const Visitor& visit) {
  cli::SortedRows events;
  std::vector<Rows> known;
  {
    const MutexLock lock(mutex_);
    std::swap(events, closed_);
    known = rows_;
  }
  return events.drain([&](ByteView row) {
    const internal::TraceCause cause = take_cause(row);
    const internal::TraceEvent event{
        known.at(take_unsigned(row)).rows, cause,
        take_nullable_field(row).view(),   take_nullable_field(row),
        take_nullable_field(row),          take_nullable_field(row).view_or_empty()};
    return visit(event, {std::string(take_nullable_field(row).view_or_empty()),
                         std::string(take_nullable_field(row).view_or_empty())});
  });
}

bool KeyHistory::has_occurred() const {
  const MutexLock lock(mutex_);
  return count_ > 0;
}

}  // namespace weir::main_program
