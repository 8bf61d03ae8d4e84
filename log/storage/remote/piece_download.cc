#include "log/storage/remote/piece_download.h"

#include <weir/runtime/crc32c.h>

#include <fmt/format.h>

#include <algorithm>
#include <bit>

namespace weir::log {
namespace {

constexpr std::size_t kPieceBytesMin = 4096;

}  // namespace

std::size_t SegmentPiece::memory_bytes() const {
  if (meta == nullptr) {
    return std::max(bytes.capacity(), kPieceBytesMin);
  }
  return kPieceBytesMin + meta->blocks.capacity() * sizeof(SegmentBlock) +
         meta->aborted.capacity() * sizeof(AbortedTransaction) +
         meta->epochs.capacity() * sizeof(EpochStart) + meta->producer_snapshot.size();
}

PieceDownload::PieceDownload(const PieceRange& range)
    : object_key_(range.blocks.empty() ? segment_meta_key(range.manifest, range.segment)
                                       : segment_log_key(range.manifest, range.segment)),
      segment_(range.segment),
      first_(range.key()),
      blocks_(range.blocks.begin(), range.blocks.end()) {}

PieceKey PieceDownload::key(std::size_t index) const {
  PieceKey piece = first_;
  piece.block += index;
  return piece;
}

std::size_t PieceDownload::memory_bytes(std::size_t index) const {
  return blocks_.empty()
             ? kPieceBytesMin
             : std::max(std::bit_ceil(std::size_t{blocks_[index].size_bytes}), kPieceBytesMin);
}

Result<SegmentPiece> PieceDownload::download_meta(ObjectStore& store) const {
  WEIR_TRY_ASSIGN(const StoredObject object, store.get(object_key_));
  Result<SegmentMeta> meta = parse_segment_meta(object.bytes);
  if (meta.ok() &&
      (meta->base_offset != segment_.base_offset || meta->next_offset != segment_.next_offset ||
       meta->size_bytes() != segment_.size_bytes)) {
    meta = Error(Errc::kCorrupt, "its offsets or its size differ from those in the manifest");
  }
  if (!meta.ok()) {
    return std::move(meta).error().with_context(
        fmt::format("cannot use {}/{} for offsets {} to {}", store.url(), object_key_,
                    segment_.base_offset.value(), segment_.next_offset.value() - 1));
  }
  return SegmentPiece{.meta = std::make_shared<const SegmentMeta>(*std::move(meta))};
}

std::vector<Result<SegmentPiece>> PieceDownload::run(ObjectStore& store) const {
  if (blocks_.empty()) {
    return {download_meta(store)};
  }
  std::vector<SharedBytes> buffers;
  std::vector<std::span<char>> targets;
  for (const SegmentBlock& block : blocks_) {
    SharedBytes& buffer = buffers.emplace_back(SharedBytes::allocate(block.size_bytes));
    buffer.resize(block.size_bytes);
    targets.emplace_back(buffer.data(), buffer.size());
  }
  const std::uint64_t start = blocks_.front().position;
  const Result<std::size_t> count = store.read_into(object_key_, start, targets);
  std::vector<Result<SegmentPiece>> pieces;
  for (std::size_t i = 0; i < blocks_.size(); ++i) {
    const SegmentBlock& block = blocks_[i];
    const std::uint64_t end = block.position + block.size_bytes;
    const bool is_whole = count.ok() && end <= start + *count;
    if (!count.ok()) {
      pieces.emplace_back(count.error());
    } else if (is_whole && crc32c(buffers[i].view()) == block.crc) {
      pieces.emplace_back(SegmentPiece{.bytes = std::move(buffers[i])});
    } else {
      pieces.emplace_back(Error(
          Errc::kCorrupt,
          fmt::format("{}/{} is damaged at positions {} to {} ({}); restore the object, or read "
                      "on from offset {}",
                      store.url(), object_key_, block.position, end - 1,
                      is_whole ? "wrong checksum" : "it is too short", block.next_offset.value())));
    }
  }
  return pieces;
}

}  // namespace weir::log
