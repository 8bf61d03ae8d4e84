#include "log/inspect/stored/stored_history.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

std::pair<ProducerId, Offset> aborted_order(const AbortedTransaction& aborted) {
  return {aborted.producer_id, aborted.first_offset};
}

}  // namespace

bool StoredBatches::is_aborted(const BatchHeader& header) const {
  const auto after = std::ranges::upper_bound(
      aborted, std::pair(header.producer_id, header.base_offset), {}, aborted_order);
  return after != aborted.begin() && std::prev(after)->covers(header);
}

std::vector<LostOffsets> StoredHistory::gaps() const {
  std::vector<LostOffsets> lost;
  Offset at = options_.start;
  const auto reach = [&](Offset offset) {
    if (at < std::min(offset, options_.end)) {
      lost.push_back({at, std::min(offset, options_.end),
                      fmt::format("the manifest in {} has no segment for them", options_.url)});
    }
  };
  for (const RemoteSegment& segment : options_.manifest->segments) {
    reach(segment.base_offset);
    at = std::max(at, segment.next_offset);
  }
  reach(options_.end);
  return lost;
}

Result<StoredBatches> StoredHistory::read(Offset from, std::size_t bytes_max,
                                          const RemoteWaiter& waiter) const {
  const RemoteSegment* segment = options_.manifest->segment_from(from);
  if (segment == nullptr || from < segment->base_offset) {
    return StoredBatches{{}, std::min(segment ? segment->base_offset : kOffsetMax, options_.end)};
  }
  Result<std::optional<RemoteBatches>> tried =
      reader_.try_read(*options_.manifest, {from, bytes_max, options_.end}, waiter);
  if (tried.ok()) {
    std::optional<RemoteBatches>& remote = *tried;
    if (!remote) {
      return StoredBatches{.batches = {}, .next_offset = from, .is_pending = true};
    }
    StoredBatches out{{}, remote->next_offset, std::move(remote->aborted)};
    std::ranges::sort(out.aborted, {}, aborted_order);
    out.batches.reserve(remote->batches.size());
    for (RemoteBatch& batch : remote->batches) {
      out.batches.push_back({std::move(batch.bytes), batch.header, true});
    }
    return out;
  }
  const Error& error = tried.error();
  if (error.code() != Errc::kCorrupt && error.code() != Errc::kNotFound) {
    return error;
  }
  const std::string what =
      error.message() +
      (error.code() == Errc::kNotFound ? "; retention may have deleted it during the replay" : "");
  if (!options_.on_loss) {
    return Error(Errc::kCorrupt, what);
  }
  const Offset to = std::min(end_of_damage(*segment, from), options_.end);
  options_.on_loss(options_.name, {from, to, what});
  return StoredBatches{{}, to};
}

// The end of the block, or of the segment if its .meta object is the damaged one.
Offset StoredHistory::end_of_damage(const RemoteSegment& segment, Offset from) const {
  const Result<std::shared_ptr<const SegmentMeta>> meta = reader_.meta(*options_.manifest, segment);
  if (!meta.ok()) {
    return segment.next_offset;
  }
  const std::vector<SegmentBlock>& blocks = (*meta)->blocks;
  const auto block = std::ranges::upper_bound(blocks, from, {}, &SegmentBlock::next_offset);
  return block == blocks.end() ? segment.next_offset : block->next_offset;
}

Result<std::optional<Offset>> StoredHistory::offset_for_time(Timestamp time) const {
  const Result<RemoteTimeMatch> match = reader_.find_time(*options_.manifest, time, options_.start);
  if (!match.ok()) {
    return match.error().code() == Errc::kNotFound ? Error(Errc::kCorrupt, match.error().message())
                                                         .with_context(options_.name.to_string())
                                                   : match.error();
  }
  return match->offset != kNoOffset && match->offset < options_.end ? std::optional(match->offset)
                                                                    : std::nullopt;
}

}  // namespace weir::log
