#include "log/server/socket/response_queue.h"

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
    const std::vector<SharedSlice>& frame = slots_.front().reply->frame;
    if (slots_.front().bytes > 0) {
      output_.insert(output_.end(), frame.begin(), frame.end());
      // The broker counts a response as unsent while the buffer of its header is held.
      output_.push_back({frame.front().owner, ByteView()});
    }
  }
}

// Pieces of a response's header alternate with its records, and an empty piece of it comes last.
std::size_t ResponseQueue::allocated_bytes() const {
  std::size_t bytes = bytes_;
  const char* header = nullptr;
  const char* previous = nullptr;
  // NOLINTNEXTLINE(modernize-loop-convert): it iterates in reverse
  for (auto piece = output_.rbegin(); piece != output_.rend(); ++piece) {
    const char* const buffer = piece->owner.data();
    bytes += buffer == header || buffer == previous ? 0 : piece->owner.capacity();
    bytes -= piece->bytes.size();
    (piece->bytes.empty() ? header : previous) = buffer;
  }
  return bytes;
}

void ResponseQueue::consume(std::size_t sent_bytes) {
  bytes_ -= sent_bytes;
  for (; !output_.empty() && output_.front().bytes.size() <= sent_bytes; output_.pop_front()) {
    sent_bytes -= output_.front().bytes.size();
  }
  if (sent_bytes > 0) {
    output_.front().bytes.remove_prefix(sent_bytes);
  }
}

}  // namespace weir::log
