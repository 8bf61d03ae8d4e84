#pragma once

#include <weir/operators/internal/store_binding.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

// The byte half of list and map state (docs/internals/formats/store.md). Returned bytes are valid until the
// next write. Errors fail the task. Threading: confined to the task.

namespace weir::internal {

// The store that holds the ends and the size of each list or ordered map of the store `name`.
std::string list_index_name(std::string_view name);

// Each element is a row under the pair of its list's key and its index. Nothing is scanned.
class ListRows {
 public:
  ListRows() = default;
  ListRows(ProcessorCore& core, std::string_view name, const StoreTypes& elements, TypeInfo key);

  StoreBinding& binding() { return elements_; }
  bool is_open() const { return elements_.store() != nullptr && index_.store() != nullptr; }

  std::size_t size(ByteView key) { return span_of(key).size; }
  // Null if the list is shorter.
  NullableBytes get(ByteView key, std::size_t position);
  // Returns the new size.
  std::size_t push_back(ByteView key, ByteView value);
  // These have no effect on an empty list.
  void pop_front(ByteView key);
  void pop_back(ByteView key);
  void clear(ByteView key);

 private:
  struct Span {
    std::uint32_t first = 0;  // wraps around
    std::uint32_t size = 0;
  };

  Span span_of(ByteView key);
  void set_span(ByteView key, Span span);
  ByteView row_key(ByteView key, std::uint32_t index);
  void write(ByteView key, std::uint32_t index, NullableBytes value);

  StoreBinding elements_;
  StoreBinding index_;
  std::string row_key_;
};

// Each entry is a row under the pair of its map's key and its own.
class MapRows {
 public:
  // Returns false to end the scan.
  using Visitor = std::function<bool(ByteView field, ByteView value)>;

  MapRows() = default;
  MapRows(ProcessorCore& core, std::string_view name, const StoreTypes& types)
      : rows_(core, name, types, state::StoreKind::kKeyValue) {}

  StoreBinding& binding() { return rows_; }
  bool is_open() const { return rows_.store() != nullptr; }

  NullableBytes get(ByteView key, ByteView field);
  // Null deletes.
  void write(ByteView key, ByteView field, NullableBytes value);
  // The same, and returns whether the entry existed.
  bool exchange(ByteView key, ByteView field, NullableBytes value);
  void for_each(ByteView key, const Visitor& visit);
  void clear(ByteView key);

 private:
  ByteView row_key(ByteView key, ByteView field);

  StoreBinding rows_;
  std::string row_key_;
};

class DeletedRanges;

// Each entry is a row under its map's key and its place, whose bytes sort as its field does.
class OrderedRows {
 public:
  enum class Direction : std::uint8_t { kForward, kBackward };
  // The row of a map in the second store: its size, and the places of its first and last entries.
  using ExtentRow = std::tuple<std::int64_t, Bytes, Bytes>;

  OrderedRows(ProcessorCore& core, std::string_view name, TypeInfo entries, TypeInfo key);
  ~OrderedRows();

  StoreBinding& binding() { return rows_; }
  // For the caller's place. This class does not change it.
  std::string& scratch() { return scratch_; }

  std::size_t size(ByteView key);
  NullableBytes get(ByteView key, ByteView place);
  // The entry at which a scan would begin; null if the map is empty.
  NullableBytes outermost(ByteView key, Direction from);
  // Returns whether the entry is new.
  bool put(ByteView key, ByteView place, ByteView entry);
  // Returns whether it existed.
  bool erase(ByteView key, ByteView place);
  void clear(ByteView key);
  // From the place `start`, if given, until `visit` returns false. That sees its own changes.
  void scan(ByteView key, Direction direction, NullableBytes start,
            const std::function<bool(ByteView entry)>& visit);

 private:
  struct Extent {
    std::int64_t size = 0;
    std::string first;
    std::string last;
  };

  // Returns false if the map is empty.
  bool load_extent(ByteView key);
  void store_extent(ByteView key);
  ByteView row_key(ByteView key, ByteView place);
  state::KeyRange range_of(ByteView key, Direction direction);
  // Visits the rows of `range` until `visit` returns false, or the task fails.
  void visit_rows(state::KeyRange range,
                  const std::function<bool(ByteView row_key, ByteView entry)>& visit);
  // The key of its first row.
  std::optional<std::string> first_in(state::KeyRange range);
  void find_deleted_around(ByteView key, ByteView place);

  StoreBinding rows_;
  StoreBinding index_;
  Extent extent_;
  std::string row_key_;
  std::string scratch_;
  std::uint64_t changes_ = 0;
  std::uint64_t erasures_ = 0;
  std::unique_ptr<DeletedRanges> deleted_;
};

}  // namespace weir::internal
