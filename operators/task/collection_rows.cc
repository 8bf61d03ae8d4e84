#include "operators/task/deleted_ranges.h"

#include <weir/operators/internal/collection_rows.h>
#include <weir/runtime/endian.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::internal {
namespace {

NullableBytes peek_row(const StoreBinding& binding, ByteView key) {
  if (!binding.usable()) {
    return {};
  }
  const Result<state::NullableValue> found = binding.store()->peek(key);
  if (!binding.check(found.status())) {
    return {};
  }
  const state::NullableValue& row = *found;
  return row.has_value() ? NullableBytes(row->value) : NullableBytes();
}

void write_row(const StoreBinding& binding, ByteView key, NullableBytes value) {
  if (binding.usable()) {
    binding.core().write(*binding.store(), key, value);
  }
}

void fail_as_damaged(const StoreBinding& binding) {
  binding.core().fail(Error(
      Errc::kCorrupt,
      fmt::format("store '{}' does not hold the rows of a list or map; such a store and its "
                  "'-index' store must be renamed and reset together, and written by nothing else",
                  binding.store()->options().name)));
}

}  // namespace

std::string list_index_name(std::string_view name) {
  return std::string(name) + "-index";
}

ListRows::ListRows(ProcessorCore& core, std::string_view name, const StoreTypes& elements,
                   TypeInfo key)
    : elements_(core, name, elements, state::StoreKind::kKeyValue),
      index_(core, list_index_name(name), {key, type_info<std::int64_t>()},
             state::StoreKind::kKeyValue) {}

ListRows::Span ListRows::span_of(ByteView key) {
  const NullableBytes found = peek_row(index_, key);
  if (found.is_null()) {
    return {};
  }
  if (found.size() != sizeof(std::int64_t)) {
    fail_as_damaged(index_);
    return {};
  }
  const char* bytes = found.view().data();
  return {load_be<std::uint32_t>(bytes), load_be<std::uint32_t>(bytes + 4)};
}

void ListRows::set_span(ByteView key, Span span) {
  char bytes[sizeof(std::int64_t)];
  store_be(bytes, span.first);
  store_be(bytes + 4, span.size);
  write_row(index_, key, span.size == 0 ? NullableBytes() : ByteView(bytes, sizeof(bytes)));
}

ByteView ListRows::row_key(ByteView key, std::uint32_t index) {
  char number[sizeof(std::int64_t)];
  store_be(number, std::int64_t{index});
  row_key_.clear();
  append_element(key, row_key_);
  append_element(ByteView(number, sizeof(number)), row_key_);
  return row_key_;
}

void ListRows::write(ByteView key, std::uint32_t index, NullableBytes value) {
  write_row(elements_, row_key(key, index), value);
}

NullableBytes ListRows::get(ByteView key, std::size_t position) {
  const Span span = span_of(key);
  if (position >= span.size || !elements_.usable()) {
    return {};
  }
  const NullableBytes found =
      peek_row(elements_, row_key(key, span.first + static_cast<std::uint32_t>(position)));
  if (found.is_null()) {
    fail_as_damaged(elements_);
  }
  return found;
}

std::size_t ListRows::push_back(ByteView key, ByteView value) {
  const Span span = span_of(key);
  if (span.size == UINT32_MAX) {
    throw_returned(Error(Errc::kInvalidArgument,
                         fmt::format("a list of store '{}' has reached {} elements; split it",
                                     index_.store()->options().name, span.size)));
  }
  write(key, span.first + span.size, value);
  set_span(key, {span.first, span.size + 1});
  return span.size + std::size_t{1};
}

void ListRows::pop_front(ByteView key) {
  if (const Span span = span_of(key); span.size > 0) {
    write(key, span.first, {});
    set_span(key, {span.first + 1, span.size - 1});
  }
}

void ListRows::pop_back(ByteView key) {
  if (const Span span = span_of(key); span.size > 0) {
    write(key, span.first + span.size - 1, {});
    set_span(key, {span.first, span.size - 1});
  }
}

void ListRows::clear(ByteView key) {
  const Span span = span_of(key);
  for (std::uint32_t position = 0; position < span.size; ++position) {
    write(key, span.first + position, {});
  }
  if (span.size > 0) {
    set_span(key, {});
  }
}

ByteView MapRows::row_key(ByteView key, ByteView field) {
  row_key_.clear();
  append_element(key, row_key_);
  append_element(field, row_key_);
  return row_key_;
}

NullableBytes MapRows::get(ByteView key, ByteView field) {
  return peek_row(rows_, row_key(key, field));
}

void MapRows::write(ByteView key, ByteView field, NullableBytes value) {
  write_row(rows_, row_key(key, field), value);
}

bool MapRows::exchange(ByteView key, ByteView field, NullableBytes value) {
  const ByteView row = row_key(key, field);
  const bool existed = !peek_row(rows_, row).is_null();
  if (existed || !value.is_null()) {
    write_row(rows_, row, value);
  }
  return existed;
}

void MapRows::for_each(ByteView key, const Visitor& visit) {
  if (!rows_.usable()) {
    return;
  }
  std::string prefix;
  append_element(key, prefix);
  const auto opened = rows_.store()->scan_prefix(prefix);
  if (!rows_.check(opened.status())) {
    return;
  }
  state::StoreIterator& rows = **opened;
  for (; rows.valid(); rows.next()) {
    ByteView rest = rows.key().substr(prefix.size());
    const Result<NullableBytes> field = take_element(rest);
    if (!field.ok() || field->is_null()) {
      fail_as_damaged(rows_);
      return;
    }
    if (!visit(field->view(), rows.value())) {
      return;
    }
  }
  rows_.check(rows.status());
}

void MapRows::clear(ByteView key) {
  for_each(key, [&](ByteView field, ByteView /*value*/) {
    write(key, field, {});
    return !rows_.core().site().task.failed();
  });
}

OrderedRows::OrderedRows(ProcessorCore& core, std::string_view name, TypeInfo entries, TypeInfo key)
    : rows_(core, name, {type_info<Bytes>(), entries}, state::StoreKind::kKeyValue),
      index_(core, list_index_name(name), {key, type_info<ExtentRow>()},
             state::StoreKind::kKeyValue),
      deleted_(std::make_unique<DeletedRanges>()) {
  core.watch_undo(rows_.store(), [this](ByteView row) { deleted_->note_insert(row); });
}

OrderedRows::~OrderedRows() = default;

bool OrderedRows::load_extent(ByteView key) {
  extent_.size = 0;
  const NullableBytes found = peek_row(index_, key);
  if (found.is_null()) {
    return false;
  }
  ByteView rest = found.view();
  const Result<std::int64_t> size = read_element<std::int64_t>(rest);
  const Result<NullableBytes> first = take_element(rest);
  const Result<NullableBytes> last = take_element(rest);
  if (!size.ok() || !first.ok() || !last.ok()) {
    fail_as_damaged(index_);
    return false;
  }
  extent_.size = *size;
  extent_.first = first->view_or_empty();
  extent_.last = last->view_or_empty();
  return true;
}

void OrderedRows::store_extent(ByteView key) {
  std::string& row = row_key_;
  row.clear();
  append_element_of(extent_.size, row, row);
  append_element(ByteView(extent_.first), row);
  append_element(ByteView(extent_.last), row);
  write_row(index_, key, extent_.size == 0 ? NullableBytes() : ByteView(row));
  ++changes_;
}

ByteView OrderedRows::row_key(ByteView key, ByteView place) {
  row_key_.clear();
  append_element(key, row_key_);
  return row_key_.append(place);
}

std::size_t OrderedRows::size(ByteView key) {
  load_extent(key);
  return static_cast<std::size_t>(extent_.size);
}

NullableBytes OrderedRows::get(ByteView key, ByteView place) {
  return peek_row(rows_, row_key(key, place));
}

NullableBytes OrderedRows::outermost(ByteView key, Direction from) {
  if (!load_extent(key)) {
    return {};
  }
  const NullableBytes entry = get(key, from == Direction::kForward ? extent_.first : extent_.last);
  if (entry.is_null() && rows_.usable()) {
    fail_as_damaged(rows_);
  }
  return entry;
}

bool OrderedRows::put(ByteView key, ByteView place, ByteView entry) {
  const bool is_new = get(key, place).is_null();
  write_row(rows_, row_key_, entry);
  ++changes_;
  if (is_new) {
    deleted_->note_insert(row_key_);
    const bool has_others = load_extent(key);
    if (!has_others || place < extent_.first) {
      extent_.first = place;
    }
    if (!has_others || place > extent_.last) {
      extent_.last = place;
    }
    ++extent_.size;
    store_extent(key);
  }
  return is_new;
}

bool OrderedRows::erase(ByteView key, ByteView place) {
  if (get(key, place).is_null()) {
    return false;
  }
  write_row(rows_, row_key_, {});
  deleted_->note_delete(row_key_);
  if (!load_extent(key)) {
    fail_as_damaged(index_);
    return true;
  }
  find_deleted_around(key, place);
  const bool is_first = place == extent_.first;
  if (--extent_.size > 0 && (is_first || place == extent_.last)) {
    const auto end = first_in(range_of(key, is_first ? Direction::kForward : Direction::kBackward));
    if (end.has_value()) {
      (is_first ? extent_.first : extent_.last) = ByteView(*end).substr(row_key(key, {}).size());
    } else if (!rows_.core().site().task.failed()) {
      fail_as_damaged(rows_);
    }
  }
  store_extent(key);
  return true;
}

// Only for a sample of the erasures, which follows no period of the input. Requires: load_extent().
void OrderedRows::find_deleted_around(ByteView key, ByteView place) {
  constexpr std::uint64_t kInterval = 16;
  constexpr std::uint64_t kGoldenRatio = 0x9e37'79b9'7f4a'7c15;
  if (++erasures_ * kGoldenRatio > UINT64_MAX / kInterval) {
    return;
  }
  const state::KeyRange all = range_of(key, Direction::kForward);
  const std::string erased(row_key(key, place));
  const auto before = first_in({.from = all.from, .to = erased, .reverse = true});
  const auto after = first_in({.from = state::KeyRange::after(erased), .to = all.to});
  deleted_->add(before.has_value() ? state::KeyRange::after(*before) : all.from,
                after.value_or(all.to.value_or("")), kInterval);
}

// Requires: load_extent(). Deleted rows stay in the store for a while, so a scan must not begin or
// end among those outside the extent.
state::KeyRange OrderedRows::range_of(ByteView key, Direction direction) {
  state::KeyRange range{.from = std::string(row_key(key, extent_.first)),
                        .reverse = direction == Direction::kBackward};
  range.to = state::KeyRange::after(row_key(key, extent_.last));
  return range;
}

void OrderedRows::visit_rows(state::KeyRange range,
                             const std::function<bool(ByteView row_key, ByteView entry)>& visit) {
  while (rows_.usable()) {
    state::KeyRange part = deleted_->take_part(range);
    if (part.empty()) {
      return;
    }
    const auto opened = rows_.store()->scan_range(std::move(part));
    if (!rows_.check(opened.status())) {
      return;
    }
    state::StoreIterator& rows = **opened;
    for (; rows.valid(); rows.next()) {
      if (!visit(rows.key(), rows.value()) || rows_.core().site().task.failed()) {
        return;
      }
    }
    if (!rows_.check(rows.status())) {
      return;
    }
  }
}

std::optional<std::string> OrderedRows::first_in(state::KeyRange range) {
  std::optional<std::string> first;
  visit_rows(std::move(range), [&first](ByteView row, ByteView /*entry*/) {
    first = row;
    return false;
  });
  return first;
}

// Whether an open scan sees a new row depends on the memory of the store, so a change ends it.
void OrderedRows::scan(ByteView key, Direction direction, NullableBytes start,
                       const std::function<bool(ByteView entry)>& visit) {
  state::KeyRange rest{.reverse = direction == Direction::kBackward};
  if (!start.is_null() && rest.reverse) {
    rest.to = state::KeyRange::after(row_key(key, start.view()));
  } else if (!start.is_null()) {
    rest.from = row_key(key, start.view());
  }
  for (bool has_changed = true; has_changed && load_extent(key);) {
    state::KeyRange range = range_of(key, direction);
    range.from = std::max(range.from, rest.from);
    range.to = rest.to.has_value() ? std::min(range.to, rest.to) : range.to;
    const std::uint64_t changes = changes_;
    has_changed = false;
    visit_rows(std::move(range), [&](ByteView row, ByteView entry) {
      if (!visit(entry)) {
        return false;
      }
      has_changed = changes_ != changes;
      if (has_changed) {
        rest.resume_after(row);
      }
      return !has_changed;
    });
  }
}

void OrderedRows::clear(ByteView key) {
  if (!load_extent(key)) {
    return;
  }
  visit_rows(range_of(key, Direction::kForward), [this](ByteView row, ByteView /*entry*/) {
    write_row(rows_, row, {});
    deleted_->note_delete(row);
    return true;
  });
  if (!rows_.core().site().task.failed()) {
    extent_.size = 0;
    store_extent(key);
  }
}

}  // namespace weir::internal
