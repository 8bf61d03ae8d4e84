#include "log/server/response_queue.h"

#include <algorithm>
#include <utility>

namespace weir::log {

ResponseQueue::Ticket ResponseQueue::reserve(std::size_t request_bytes) {
  slots_.push_back({.bytes = request_bytes});
  bytes_ += request_bytes;
  return first_ + slots_.size() - 1;
}

void ResponseQueue::complete(Ticket ticket, Reply reply) {
  const std::size_t index = ticket - first_;
  if (index >= slots_.size()) {
    return;  // dropped below
  }
  if (!reply.close_reason.empty()) {
    close_reason_ = reply.close_reason;
    for (; slots_.size() > index + 1; slots_.pop_back()) {
      bytes_ -= slots_.back().bytes;
    }
  }
  Slot& slot = slots_[index];
  bytes_ -= std::exchange(slot.bytes, 0);
  for (const SharedSlice& piece : reply.frame) {
    slot.bytes += piece.bytes.size();
  }
  bytes_ += slot.bytes;
  slot.reply = std::move(reply);

  for (; !slots_.empty() && slots_.front().reply; slots_.pop_front(), ++first_) {
    for (SharedSlice& piece : slots_.front().reply->frame) {
      if (!piece.bytes.empty()) {
        output_.push_back(std::move(piece));
      }
    }
  }
}

void ResponseQueue::consume(std::size_t sent_bytes) {
  bytes_ -= sent_bytes;
  while (sent_bytes > 0) {
    ByteView& front = output_.front().bytes;
    const std::size_t count = std::min(sent_bytes, front.size());
    front.remove_prefix(count);
    sent_bytes -= count;
    if (front.empty()) {
      output_.pop_front();
    }
  }
}

}  // namespace weir::log
