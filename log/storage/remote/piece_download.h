#pragma once

#include "log/storage/remote/manifest.h"
#include "log/storage/remote/segment_meta.h"

#include <memory>
#include <span>
#include <string>
#include <vector>

namespace weir::log {

// A piece of a tiered segment is one block of its .log object, or its .meta object.
struct PieceKey {
  static constexpr std::size_t kMeta = SIZE_MAX;
  Uuid topic_id;
  PartitionId partition;
  Offset base_offset;
  std::uint64_t nonce = 0;
  std::size_t block = kMeta;
  friend auto operator<=>(const PieceKey&, const PieceKey&) = default;
};

struct SegmentPiece {
  SharedBytes bytes = {};                        // of a block
  std::shared_ptr<const SegmentMeta> meta = {};  // shared by the cache and its readers

  std::size_t memory_bytes() const;
};

// Consecutive blocks of a segment, from number `first` on. Without blocks, its .meta object.
struct PieceRange {
  const Manifest& manifest;
  const RemoteSegment& segment;
  std::size_t first = PieceKey::kMeta;
  std::span<const SegmentBlock> blocks = {};

  PieceKey key() const {
    return {manifest.topic_id, manifest.name.partition, segment.base_offset, segment.nonce, first};
  }
};

// The one request that fetches a PieceRange. It does not refer to the manifest.
class PieceDownload {
 public:
  explicit PieceDownload(const PieceRange& range);

  std::size_t size() const { return blocks_.empty() ? 1 : blocks_.size(); }
  PieceKey key(std::size_t index) const;
  // An estimate for a .meta object.
  std::size_t memory_bytes(std::size_t index) const;

  // One verified piece or one error for each index. A damaged block does not fail the others.
  std::vector<Result<SegmentPiece>> run(ObjectStore& store) const;

 private:
  Result<SegmentPiece> download_meta(ObjectStore& store) const;

  std::string object_key_;
  RemoteSegment segment_;
  PieceKey first_;
  std::vector<SegmentBlock> blocks_;
};

}  // namespace weir::log
