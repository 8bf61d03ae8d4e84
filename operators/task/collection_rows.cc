#include <weir/operators/internal/collection_rows.h>
#include <weir/runtime/endian.h>

#include <fmt/format.h>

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

// One record may add or delete any number of elements.
void write_row(const StoreBinding& binding, ByteView key, NullableBytes value) {
  if (binding.usable()) {
    binding.core().make_room();
    binding.check(binding.store()->put(key, value, binding.time()));
  }
}

void fail_as_damaged(const StoreBinding& binding) {
  binding.core().fail(Error(
      Errc::kCorrupt,
      fmt::format("store '{}' does not hold the rows of a list or map; a list store and its "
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
    write_row(rows_, row_key(key, field), {});
    return !rows_.core().site().task.failed();
  });
}

}  // namespace weir::internal
