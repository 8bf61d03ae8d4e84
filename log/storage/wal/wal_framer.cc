#include "log/storage/wal/wal_framer.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/crc32c.h>

#include <algorithm>
#include <cstring>
#include <utility>

namespace weir::log {
namespace {

std::size_t framed_bytes(const WalQueued& queued) {
  return kWalEntryHeadBytes + queued.entry.bytes().size();
}

// Whether it does behind `payload`; the first entry of a group takes all of it along if a frame can
// hold it.
bool front_fits(const std::deque<WalQueued>& queue, std::size_t payload, std::size_t limit) {
  std::size_t bytes = framed_bytes(queue.front());
  if (payload + bytes > limit || queue.front().group_follows) {
    return payload + bytes <= limit;
  }
  for (std::size_t i = 0; queue[i].group_goes_on && bytes <= limit; ++i) {
    WEIR_ASSERT(i + 1 < queue.size());
    bytes += framed_bytes(queue[i + 1]);
  }
  return bytes > limit || payload + bytes <= limit;
}

}  // namespace

void WalFramer::take(std::deque<WalQueued>& queue, std::size_t payload_wish,
                     std::size_t entries_max) {
  WEIR_ASSERT(!has_frame());
  WEIR_ASSERT(entries_max > 0 && entries_max <= queue.size());
  const std::size_t limit = std::min(payload_max_, payload_wish);
  payload_ = 0;
  split_done_ = 0;
  while (entries_.size() < entries_max &&
         (entries_.empty() || front_fits(queue, payload_, limit))) {
    payload_ += framed_bytes(queue.front());
    entries_.push_back(std::move(queue.front()));
    queue.pop_front();
  }
}

ByteView WalFramer::body_of(const WalQueued& queued) const {
  return queued.entry.bytes().substr(split_done_, payload_max_ - kWalEntryHeadBytes);
}

std::size_t WalFramer::frame_bytes() const {
  WEIR_ASSERT(has_frame());
  const std::size_t payload =
      is_split() ? kWalEntryHeadBytes + body_of(entries_.front()).size() : payload_;
  return wal_blocks_up(kWalFrameHeaderBytes + payload);
}

char* WalFramer::encode_entry(const WalQueued& queued, WalFrameHeader& header, char* out) const {
  const DurableLog::Identity identity = queued.entry.log->identity();
  const ByteView body = body_of(queued);
  WalEntryHead head;
  head.topic_id = identity.topic_id;
  head.partition = identity.partition;
  head.generation = queued.entry.generation;
  head.kind = head.generation == 0 ? WalEntryHead::kBatch : WalEntryHead::kBatchAfterTruncation;
  const auto set_flag = [&head](std::uint8_t flag, bool on) {
    head.flags = static_cast<std::uint8_t>(head.flags | (on ? flag : 0));
  };
  set_flag(WalEntryHead::kGroupGoesOn, queued.group_goes_on);
  set_flag(WalEntryHead::kGroupFollows, queued.group_follows);
  set_flag(WalEntryHead::kBodyPart, is_split());
  set_flag(WalEntryHead::kBodyGoesOn, split_done_ + body.size() < queued.entry.bytes().size());
  head.body_bytes = static_cast<std::uint32_t>(body.size());
  head.body_check = wal_body_check(body, is_split());
  write_wal_entry_head(out, head);
  header.heads_crc = crc32c_extend(header.heads_crc, {out, kWalEntryHeadBytes});
  ++header.entries;
  std::memcpy(out + kWalEntryHeadBytes, body.data(), body.size());
  return out + kWalEntryHeadBytes + body.size();
}

std::uint32_t WalFramer::encode(WalFrameHeader header, char* out) const {
  char* const payload = out + kWalFrameHeaderBytes;
  char* end = payload;
  for (const WalQueued& queued : entries_) {
    end = encode_entry(queued, header, end);
  }
  header.payload_bytes = static_cast<std::uint32_t>(end - payload);
  WEIR_ASSERT(header.payload_bytes <= payload_max_);
  WEIR_ASSERT(end <= out + frame_bytes());
  std::fill(end, out + frame_bytes(), '\0');
  return write_wal_frame_header(out, header);
}

std::vector<WalQueued> WalFramer::written() {
  WEIR_ASSERT(has_frame());
  if (is_split()) {
    WEIR_ASSERT(entries_.size() == 1);
    split_done_ += body_of(entries_.front()).size();
    if (split_done_ < entries_.front().entry.bytes().size()) {
      return {};
    }
  }
  std::vector<WalQueued> next;
  next.reserve(entries_.size());  // here, since take() is called under a lock
  return std::exchange(entries_, std::move(next));
}

}  // namespace weir::log
