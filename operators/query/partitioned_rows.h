#pragma once

#include <weir/operators/read_only_store.h>

#include <cstdint>
#include <optional>
#include <vector>

namespace weir::internal {

// Presents the partitions of a store as one ordered table. Subclasses read single partitions.
//
// Bounds: a scan holds one page per partition.
class PartitionedRows {
 public:
  using Row = ReadOnlyByteStore::Row;

  virtual ~PartitionedRows() = default;

  // Presents a store of session state as a table from session to its value `name`.
  void select_session_value(std::string name) { session_value_ = std::move(name); }

  // Tries the default partition of the key first. The others follow, because producers and
  // processors can place a key anywhere.
  Result<std::optional<Row>> get(ByteView key);
  Status scan(const state::KeyRange& range, state::KeyOrder order,
              const ReadOnlyByteStore::Visitor& visit);

 private:
  struct Cursor;

  virtual Result<std::int32_t> partitions() = 0;
  virtual Result<std::optional<Row>> get_in(std::int32_t partition, ByteView key) = 0;
  // The first `limit` rows of a non-empty range in byte order; fewer only at its end.
  virtual Result<std::vector<Row>> read_page(std::int32_t partition, const state::KeyRange& range,
                                             std::size_t limit) = 0;

  Status refill(Cursor& cursor);
  // Returns false if `visit` ended the scan.
  Result<bool> merge(std::int32_t count, const state::KeyRange& range,
                     const ReadOnlyByteStore::Visitor& visit);

  std::optional<std::string> session_value_;
};

}  // namespace weir::internal
