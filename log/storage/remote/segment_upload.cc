#include "log/storage/remote/segment_upload.h"

#include "log/storage/segment/batch_scanner.h"

#include <weir/runtime/crc32c.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::log {
namespace {

// Adds the batch at the scanner's position to the index.
Status index_uploaded_batch(BatchScanner& scanner, SegmentMeta& meta, RemoteSegment& segment) {
  WEIR_TRY_ASSIGN(const std::optional<BatchHeader> header, scanner.peek());
  WEIR_TRY_ASSIGN(const ByteView bytes, scanner.whole(*header));
  WEIR_TRY(verify_batch(bytes));
  const Offset expected = meta.blocks.empty() ? meta.base_offset : meta.blocks.back().next_offset;
  if (header->base_offset < expected || header->next_offset() > meta.next_offset) {
    return Error(Errc::kCorrupt,
                 fmt::format("the batch with offsets {} to {} is outside [{}, {})",
                             header->base_offset.value(), header->last_offset().value(),
                             expected.value(), meta.next_offset.value()));
  }
  if (meta.blocks.empty() ||
      meta.blocks.back().size_bytes + bytes.size() > SegmentBlock::kBytesMax) {
    meta.blocks.emplace_back().position = segment.size_bytes;
  }
  SegmentBlock& block = meta.blocks.back();
  block.size_bytes += static_cast<std::uint32_t>(bytes.size());
  block.crc = crc32c_extend(block.crc, bytes);
  block.next_offset = header->next_offset();
  block.max_timestamp = std::max(block.max_timestamp, header->max_timestamp);
  segment.size_bytes += bytes.size();
  segment.crc = crc32c_extend(segment.crc, bytes);
  segment.max_timestamp = std::max(segment.max_timestamp, header->max_timestamp);
  segment.last_epoch = header->leader_epoch;
  segment.last_crc = header->crc;
  scanner.skip(*header);
  return {};
}

Result<RemoteSegment> index_upload(File& file, SegmentUpload& upload) {
  RemoteSegment segment;
  segment.base_offset = upload.meta.base_offset;
  segment.next_offset = upload.meta.next_offset;
  segment.nonce = upload.nonce;
  segment.uploaded_ms = upload.now;
  upload.meta.blocks.clear();
  BatchScanner scanner(file, upload.position, upload.end_position);
  while (scanner.position() < upload.end_position) {
    if (Status added = index_uploaded_batch(scanner, upload.meta, segment); !added.ok()) {
      return std::move(added).error().with_context(
          fmt::format("cannot upload {} from position {}", file.path(), scanner.position()));
    }
  }
  return segment;
}

// Reads the bytes of an upload. The file is read a second time here, so it checks that they are
// still the ones that were indexed; the local copy is deleted on the strength of this upload.
class UploadedBytes {
 public:
  UploadedBytes(File& file, std::uint64_t start, const RemoteSegment& segment)
      : file_(file), start_(start), segment_(segment) {}

  Result<std::string> read(std::uint64_t position, std::size_t length) {
    std::string bytes(length, '\0');
    WEIR_TRY_ASSIGN(const std::size_t count, file_.read_at(start_ + position, bytes));
    if (position == checked_) {
      crc_ = crc32c_extend(crc_, bytes);
      checked_ += length;
    }
    if (count < length || (checked_ == segment_.size_bytes && crc_ != segment_.crc)) {
      return Error(Errc::kCorrupt, fmt::format("{} changed during its upload", file_.path()));
    }
    return bytes;
  }

 private:
  File& file_;
  const std::uint64_t start_;
  const RemoteSegment& segment_;
  std::uint64_t checked_ = 0;
  std::uint32_t crc_ = 0;
};

}  // namespace

Result<RemoteSegment> upload_segment(ObjectStore& store, const Manifest& manifest, File& file,
                                     SegmentUpload upload) {
  WEIR_TRY_ASSIGN(RemoteSegment segment, index_upload(file, upload));
  segment.leader_epoch = manifest.leader_epoch;
  const std::string meta = encode_segment_meta(upload.meta);
  if (Result<SegmentMeta> readable = parse_segment_meta(meta); !readable.ok()) {
    return std::move(readable).error().with_context(
        fmt::format("cannot describe {} for its upload", file.path()));
  }
  UploadedBytes bytes(file, upload.position, segment);
  const auto read = [&bytes](std::uint64_t position, std::size_t length) {
    return bytes.read(position, length);
  };
  Status written = store.upload(segment_log_key(manifest, segment), {segment.size_bytes, read});
  if (written.ok()) {
    written = store.put(segment_meta_key(manifest, segment), meta, {}).status();
  }
  if (!written.ok()) {
    remove_segment(store, manifest, segment).ignore("unreferenced objects are swept later");
    return written.error();
  }
  return segment;
}

Status remove_segment(ObjectStore& store, const Manifest& manifest, const RemoteSegment& segment) {
  WEIR_TRY(store.remove(segment_log_key(manifest, segment)));
  return store.remove(segment_meta_key(manifest, segment));
}

}  // namespace weir::log
