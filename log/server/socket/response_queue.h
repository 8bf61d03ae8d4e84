#pragma once

#include "log/server/broker/broker.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>

namespace weir::log {

// Puts the replies of one connection into the order of their requests.
// Bounds: the caller limits pending() and bytes().
class ResponseQueue {
 public:
  using Ticket = std::uint64_t;

  // Reserves the next position for the reply to a request of this size.
  Ticket reserve(std::size_t request_bytes);
  // Nothing after a reply with a close reason is sent.
  void complete(Ticket ticket, Reply reply);

  // What can be sent now. The first piece is not empty.
  const std::deque<SharedSlice>& output() const { return output_; }
  void consume(std::size_t sent_bytes);

  // Requests whose reply has not reached output().
  std::size_t pending() const { return slots_.size(); }
  bool is_empty() const { return slots_.empty() && output_.empty(); }
  // Of unanswered requests and unsent responses.
  std::size_t bytes() const { return bytes_; }
  // The same, counting the whole buffers of which output() has parts.
  std::size_t allocated_bytes() const;
  // Not empty once any reply has asked to close the connection.
  const std::string& close_reason() const { return close_reason_; }

 private:
  struct Slot {
    std::size_t bytes = 0;
    std::optional<Reply> reply = {};
  };

  std::deque<Slot> slots_;
  Ticket first_ = 0;  // of slots_.front()
  std::deque<SharedSlice> output_;
  std::size_t bytes_ = 0;
  std::string close_reason_;
};

}  // namespace weir::log
