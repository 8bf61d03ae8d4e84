#pragma once

#include <weir/log/producer.h>
#include <weir/operators/internal/user_topics.h>
#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <cstdint>
#include <string>

namespace weir::main_program {

// Makes a running application take the records of EmbeddedApp::send() in the order of the calls. It
// waits only for stored records, and batches reach their partitions in any order. So before a record
// that it merges with those of another partition, the earlier ones are flushed.
//
// Threading: thread-safe. Ownership: borrows `topics`.
class SendOrder {
 public:
  explicit SendOrder(const internal::UserTopics& topics) : topics_(topics) {}

  // Call it when an input is known to have several partitions.
  void note_partitions() { has_partitions_ = true; }
  // Errors: those of Producer::send().
  Status send(log::Producer& producer, const log::ProducerRecord& record,
              log::Producer::Callback done);

 private:
  void await_turn(log::Producer& producer, const log::ProducerRecord& record,
                  const internal::UserTopic& input) WEIR_REQUIRES(mutex_);

  const internal::UserTopics& topics_;
  std::atomic<bool> has_partitions_{false};
  Mutex mutex_;
  // Of the last record.
  const internal::UserTopic* input_ WEIR_GUARDED_BY(mutex_) = nullptr;
  std::string key_ WEIR_GUARDED_BY(mutex_);
  bool is_placed_by_key_ WEIR_GUARDED_BY(mutex_) = false;
  Timestamp sent_at_ WEIR_GUARDED_BY(mutex_) = kNoTimestamp;
  std::uint64_t numbered_ WEIR_GUARDED_BY(mutex_) = 0;
};

}  // namespace weir::main_program
