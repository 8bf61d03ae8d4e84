#pragma once

#include <weir/state/key_value_store.h>

#include <span>
#include <string>
#include <unordered_map>
#include <vector>

namespace weir::state {

// Converts between the rows of a store and changelog records in the layouts of Kafka Streams.
// A result borrows from the argument and from the codec, until the next conversion.
//
// Threading: confined to the store's thread.
class RowCodec {
 public:
  explicit RowCodec(StoreKind kind);

  // Converts in place. Omits the removal of expired versions, which every replica does itself.
  std::span<const RecordRef> to_changelog(std::span<RecordRef> rows);
  // Errors: kCorrupt if a record does not have the layout of this kind of store.
  Result<std::span<const RecordView>> from_changelog(std::span<const RecordView> records);

  // The headers of the changelog records of the open commit scope.
  void set_headers(const KeyValueStore::Entry* entry, HeadersView headers);
  HeadersView headers(const KeyValueStore::Entry* entry) const;
  std::size_t header_bytes() const { return header_bytes_; }
  void clear_headers();

 private:
  void encode(RecordRef& record);
  bool decode_key(RecordView& record);
  void decode_value(RecordView& record);
  ByteView appended_since(std::size_t size) const { return ByteView(bytes_).substr(size); }

  const StoreKind kind_;
  Headers linked_;
  Headers retracted_;
  std::string bytes_;  // reserved before a conversion, so that views into it stay valid
  std::vector<RecordView> rows_;
  std::unordered_map<const KeyValueStore::Entry*, Headers> headers_;
  std::size_t header_bytes_ = 0;
};

}  // namespace weir::state
