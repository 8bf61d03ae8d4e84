#pragma once

#include "log/directory/log_directory.h"
#include "log/server/broker/call.h"

#include <memory>

namespace weir::log::broker {

// Asks producers to reconnect during an ordered growth (docs/internals/ordered_growth.md). A client
// then refreshes its metadata, and sends its unanswered batches again in their order. An error for
// one batch would let the batches that were sent behind it overtake it.
//
// Threading: thread-safe.
// Bounds:    two weak references for each topic that a connection writes to.
class ProducerReconnects {
 public:
  explicit ProducerReconnects(LogDirectory& directory);
  ~ProducerReconnects();
  ProducerReconnects(const ProducerReconnects&) = delete;
  ProducerReconnects& operator=(const ProducerReconnects&) = delete;

  // Call it before each append. The session reconnects when a growth of the topic is announced.
  // Returns false if the partition is not open, or has refused this session for that reason before.
  // The session then reconnects when the partition opens.
  bool admit(Session& session, const PartitionView& partition) const;
  // The client has not learned the new partition count. It is asked at most twice a second.
  enum class Verdict { kAccepted, kRefused };
  static void on_misplaced_key(Session& session, Verdict verdict);

 private:
  class Topics;

  LogDirectory& directory_;
  const std::shared_ptr<Topics> topics_;  // a notification may outlast this object
  const std::shared_ptr<Notifier> notifier_;
};

}  // namespace weir::log::broker
