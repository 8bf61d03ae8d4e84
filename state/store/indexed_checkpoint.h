#pragma once

#include <weir/state/checkpoint_store.h>
#include <weir/state/row_key.h>

namespace weir::state {

// The checkpoint of a timed store with an index by record key. Each change of a row is written
// together with its index entry. Index entries sort after all rows, and a scan without an upper
// bound ends before them.
//
// Ownership: borrows `rows`. Threading: as CheckpointStore.
class IndexedCheckpoint final : public CheckpointStore {
 public:
  IndexedCheckpoint(CheckpointStore& rows, StoreKind kind) : rows_(rows), kind_(kind) {}

  // The key of the row's index entry. It ends with the prefix of the row key.
  static std::string index_key(StoreKind kind, TimedRow row);

  Result<std::optional<StorePosition>> position() override { return rows_.position(); }
  Result<std::optional<std::string>> get(ByteView key) override { return rows_.get(key); }
  Result<std::vector<std::optional<std::string>>> get_many(
      const std::vector<ByteView>& keys) override {
    return rows_.get_many(keys);
  }
  Result<std::unique_ptr<CheckpointIterator>> scan(ByteView from,
                                                   std::optional<ByteView> to) override {
    return rows_.scan(from, to.value_or(kIndexPrefix));
  }
  Result<std::unique_ptr<CheckpointIterator>> scan_reverse(ByteView from,
                                                           std::optional<ByteView> to) override {
    return rows_.scan_reverse(from, to.value_or(kIndexPrefix));
  }
  Status ingest(const std::function<bool(StoreChange&)>& next,
                const StorePosition& position) override;
  Status write(const std::vector<StoreChange>& changes, const StorePosition& position) override;
  Status flush() override { return rows_.flush(); }
  Status clear() override { return rows_.clear(); }
  std::uint64_t estimated_keys() override { return rows_.estimated_keys() / 2; }

 private:
  static constexpr ByteView kIndexPrefix = "\xff";

  CheckpointStore& rows_;
  const StoreKind kind_;
};

}  // namespace weir::state
