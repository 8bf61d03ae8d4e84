#pragma once

#include "log/directory/log_directory.h"
#include "log/server/broker/call.h"

#include <memory>

namespace weir::log::broker {

// Makes producers refresh their metadata during an ordered growth, and keeps the batches that they
// have in flight from overtaking a refused one (docs/internals/ordered_growth.md).
//
// Threading: thread-safe.
// Bounds:    an entry for each topic that a connection writes to, and for each partition that has
//            refused it.
class ProducerNudges {
 public:
  explicit ProducerNudges(LogDirectory& directory);
  ~ProducerNudges();
  ProducerNudges(const ProducerNudges&) = delete;
  ProducerNudges& operator=(const ProducerNudges&) = delete;

  // Call it before each append. Clients retry every error that it returns. A connection that has
  // sent a batch which would not be retried is never closed.
  Outcome admit(Session& session, const PartitionView& partition, const BatchHeader& header,
                ByteView batch, AfterRefusal after_refusal) const;
  // The client may not know the new partition count yet.
  static void on_misplaced_key(Session& session, const PartitionView& partition);
  // At most once a minute for each topic.
  void warn_of_missed_cut(const Session& session, const PartitionView& partition,
                          Offset offset) const;

 private:
  class Topics;

  LogDirectory& directory_;
  const std::shared_ptr<Topics> topics_;  // a notification may outlast this object
  const std::shared_ptr<Notifier> notifier_;
};

}  // namespace weir::log::broker
