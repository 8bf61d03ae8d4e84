#include "log/storage/remote/remote_reader.h"

#include "log/format/record/batch_decoder.h"
#include "log/storage/remote/read_ahead.h"
#include "log/storage/segment/batch_scanner.h"

#include <fmt/format.h>

#include <algorithm>

namespace weir::log {
namespace {

using SharedMeta = std::shared_ptr<const SegmentMeta>;

// One attempt at an operation of the reader. It gives nullopt at the first piece that is absent.
class RemoteAttempt {
 public:
  RemoteAttempt(DownloadCache& cache, const Manifest& manifest, PieceLookup lookup)
      : cache_(cache), manifest_(manifest), lookup_(std::move(lookup)) {}

  // Repeats `step` until it has all its pieces.
  template <class T, class Step>
  Result<T> until_done(const Step& step) {
    while (true) {
      WEIR_TRY_ASSIGN(std::optional<T> done, step());
      if (done) {
        return *std::move(done);
      }
      cache_.await(lookup_.missed);
    }
  }

  Result<std::optional<SharedMeta>> meta(const RemoteSegment& segment) {
    if (&segment != segment_) {
      WEIR_TRY_ASSIGN(const std::optional<SegmentPiece> piece,
                      cache_.get({manifest_, segment}, lookup_));
      if (!piece) {
        return std::optional<SharedMeta>();
      }
      segment_ = &segment;
      meta_ = piece->meta;
    }
    return std::optional(meta_);
  }

  Result<std::optional<RemoteBatches>> read(const RemoteRead& request, ReadAhead& ahead) {
    WEIR_TRY_ASSIGN(const RemoteSegment* segment, locate(request.from));
    WEIR_TRY_ASSIGN(const std::optional<SharedMeta> found, meta(*segment));
    if (!found) {
      ahead.advance({manifest_, *segment}, nullptr, request.limit, ReadAhead::Outcome::kMiss);
      return std::optional<RemoteBatches>();
    }
    RemoteBatches out;
    out.next_offset = std::max(request.from, std::min(segment->next_offset, request.limit));
    const std::size_t index = block_from(request.from);
    if (index == meta_->blocks.size()) {
      return std::optional(std::move(out));
    }
    WEIR_TRY_ASSIGN(const std::optional<SegmentPiece> piece, cache_.get(block(index), lookup_));
    ahead.advance(block(index), meta_.get(), request.limit,
                  piece ? ReadAhead::Outcome::kHit : ReadAhead::Outcome::kMiss);
    if (!piece) {
      return std::optional<RemoteBatches>();
    }
    WEIR_TRY_ASSIGN(out.batches, batches_of(piece->bytes, index, request));
    if (!out.batches.empty()) {
      out.next_offset = out.batches.back().header.next_offset();
      if (out.next_offset == meta_->blocks[index].next_offset) {
        cache_.release(block(index).key());
      }
      for (const AbortedTransaction& aborted : meta_->aborted) {
        if (aborted.last_offset >= request.from && aborted.first_offset < out.next_offset) {
          out.aborted.push_back(aborted);
        }
      }
    }
    return std::optional(std::move(out));
  }

  Result<std::optional<RemoteTimeMatch>> find_time(Timestamp time, Offset from) {
    from = std::max(from, manifest_.log_start);
    for (const RemoteSegment& segment : manifest_.segments) {
      if (segment.next_offset <= from || segment.max_timestamp < time) {
        continue;
      }
      WEIR_TRY_ASSIGN(const std::optional<RemoteTimeMatch> match,
                      find_in_segment(segment, time, from));
      if (!match || match->offset != kNoOffset) {
        return match;
      }
    }
    return std::optional(RemoteTimeMatch{});
  }

 private:
  Result<const RemoteSegment*> locate(Offset from) const {
    const RemoteSegment* segment = manifest_.segment_from(from);
    if (segment == nullptr || from < manifest_.log_start) {
      return Error(Errc::kOffsetOutOfRange,
                   fmt::format("offset {} of {} is outside its tiered offsets [{}, {})",
                               from.value(), manifest_.name.to_string(),
                               manifest_.log_start.value(), manifest_.tiered_end().value()));
    }
    if (from < segment->base_offset) {
      return Error(
          Errc::kCorrupt,
          fmt::format("no tiered segment of {} holds offset {}; read on from offset {}",
                      manifest_.name.to_string(), from.value(), segment->base_offset.value()));
    }
    return segment;
  }

  std::size_t block_from(Offset from) const {
    return static_cast<std::size_t>(
        std::ranges::upper_bound(meta_->blocks, from, {}, &SegmentBlock::next_offset) -
        meta_->blocks.begin());
  }

  PieceRange block(std::size_t index) const {
    return {manifest_, *segment_, index, std::span(meta_->blocks).subspan(index, 1)};
  }

  // The checksum of the block was right, so its headers fail only if the uploader was faulty.
  Result<std::vector<RemoteBatch>> batches_of(const SharedBytes& bytes, std::size_t index,
                                              const RemoteRead& request) const {
    std::vector<RemoteBatch> batches;
    std::size_t taken = 0;
    Offset end = index == 0 ? meta_->base_offset : meta_->blocks[index - 1].next_offset;
    const Offset block_end = meta_->blocks[index].next_offset;
    for (ByteView rest = bytes.view(); !rest.empty();) {
      const Result<BatchHeader> header = parse_stored_header(rest, rest.size());
      if (!header.ok() || header->base_offset < end || header->next_offset() > block_end ||
          (header->size_bytes() == rest.size() && header->next_offset() != block_end)) {
        return Error(Errc::kCorrupt,
                     fmt::format("{} does not match its .meta object after offset {}",
                                 segment_log_key(manifest_, *segment_), end.value()));
      }
      const std::size_t size = header->size_bytes();
      if (header->base_offset >= request.limit || (taken > 0 && taken + size > request.bytes_max)) {
        break;
      }
      end = header->next_offset();
      if (end > request.from) {
        batches.push_back({{bytes, rest.substr(0, size)}, *header});
        taken += size;
      }
      rest.remove_prefix(size);
    }
    return batches;
  }

  Result<std::optional<RemoteTimeMatch>> find_in_segment(const RemoteSegment& segment,
                                                         Timestamp time, Offset from) {
    WEIR_TRY_ASSIGN(const std::optional<SharedMeta> found, meta(segment));
    if (!found) {
      return std::optional<RemoteTimeMatch>();
    }
    for (std::size_t index = block_from(from); index < meta_->blocks.size(); ++index) {
      if (meta_->blocks[index].max_timestamp < time) {
        continue;
      }
      WEIR_TRY_ASSIGN(const std::optional<SegmentPiece> piece, cache_.get(block(index), lookup_));
      if (!piece) {
        return std::optional<RemoteTimeMatch>();
      }
      WEIR_TRY_ASSIGN(const std::vector<RemoteBatch> batches,
                      batches_of(piece->bytes, index, {from, SIZE_MAX}));
      WEIR_TRY_ASSIGN(const RemoteTimeMatch match, find_in_batches(batches, time, from));
      if (match.offset != kNoOffset) {
        return std::optional(match);
      }
    }
    return std::optional(RemoteTimeMatch{});
  }

  static Result<RemoteTimeMatch> find_in_batches(const std::vector<RemoteBatch>& batches,
                                                 Timestamp time, Offset from) {
    for (const RemoteBatch& batch : batches) {
      if (batch.header.max_timestamp < time) {
        continue;
      }
      RecordViews records;
      SharedBytes decompressed;
      WEIR_TRY(
          decode_records(batch.header, batch.bytes.bytes, DecodeLimits{}, records, decompressed));
      for (const RecordView& record : records) {
        if (record.timestamp >= time && record.offset >= from) {
          return RemoteTimeMatch{record.offset, record.timestamp, batch.header.leader_epoch};
        }
      }
    }
    return RemoteTimeMatch{};
  }

  DownloadCache& cache_;
  const Manifest& manifest_;
  PieceLookup lookup_;
  const RemoteSegment* segment_ = nullptr;  // whose .meta object is `meta_`
  SharedMeta meta_;
};

}  // namespace

RemoteReader::RemoteReader(ObjectStore& store, Executor& downloads, const Clock& clock,
                           RemoteReaderOptions options)
    : cache_(std::make_shared<DownloadCache>(store, downloads, clock, options)),
      read_ahead_(std::make_unique<ReadAhead>(*cache_, clock, options.cache_bytes / 2)) {}

RemoteReader::~RemoteReader() {
  cache_->close();
}

Result<std::optional<RemoteBatches>> RemoteReader::try_read(const Manifest& manifest,
                                                            const RemoteRead& request,
                                                            const RemoteWaiter& waiter) {
  return RemoteAttempt(*cache_, manifest, {.waiter = waiter}).read(request, *read_ahead_);
}

Result<RemoteBatches> RemoteReader::read(const Manifest& manifest, const RemoteRead& request) {
  RemoteAttempt attempt(*cache_, manifest, {.blocks = true});
  return attempt.until_done<RemoteBatches>([&] { return attempt.read(request, *read_ahead_); });
}

Result<std::optional<RemoteTimeMatch>> RemoteReader::try_find_time(const Manifest& manifest,
                                                                   Timestamp time, Offset from,
                                                                   const RemoteWaiter& waiter) {
  return RemoteAttempt(*cache_, manifest, {.waiter = waiter}).find_time(time, from);
}

Result<RemoteTimeMatch> RemoteReader::find_time(const Manifest& manifest, Timestamp time,
                                                Offset from) {
  RemoteAttempt attempt(*cache_, manifest, {.blocks = true});
  return attempt.until_done<RemoteTimeMatch>([&] { return attempt.find_time(time, from); });
}

Result<std::shared_ptr<const SegmentMeta>> RemoteReader::meta(const Manifest& manifest,
                                                              const RemoteSegment& segment) {
  RemoteAttempt attempt(*cache_, manifest, {.blocks = true});
  return attempt.until_done<SharedMeta>([&] { return attempt.meta(segment); });
}

RemoteReaderStats RemoteReader::stats() const {
  return cache_->stats();
}

}  // namespace weir::log
