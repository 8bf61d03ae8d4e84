#pragma once

#include <weir/log/producer.h>
#include <weir/runtime/clock.h>
#include <weir/runtime/record.h>
#include <weir/runtime/retry_policy.h>
#include <weir/runtime/rng.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

namespace weir::log {

// A record on its way.
struct OutgoingRecord {
  std::string topic;
  std::string key;  // the session
  std::optional<std::string> value;
  Headers headers = {};
  Timestamp timestamp = kNoTimestamp;
  Producer::Callback done = {};
  MonotonicTime deadline{};  // not tried again behind it; set by add()
  std::uint64_t flush = 0;   // number of the flush() that waits for it

  std::size_t bytes() const;
};

// The records of a sender, a lane for each session that has some: which may be written, and what
// follows from the answers. One batch of a lane is on its way at a time, written whole or not at
// all, so a refused one never has a later record of its session in front of it.
//
// Pure. Threading: confined to its owner.
class SenderLanes {
 public:
  class Lane {
    friend class SenderLanes;
    // NOLINTBEGIN(readability-identifier-naming): a struct for its owner, opaque to all others
    const std::string* session = nullptr;
    std::deque<OutgoingRecord> records;
    std::size_t taken = 0;  // of the batch on its way; 0: not known yet
    std::size_t answered = 0;
    std::size_t kept = 0;  // of those: refused, to be tried again; they are the first records
    std::uint32_t failures = 0;
    bool is_busy = false;
    // NOLINTEND(readability-identifier-naming)
  };

  // `policy`: the back-off between tries. `delivery_timeout`: how long there are some.
  SenderLanes(const RetryPolicy& policy, Duration delivery_timeout, std::uint64_t seed)
      : policy_(policy), delivery_timeout_(delivery_timeout), rng_(seed) {}

  void add(OutgoingRecord record, MonotonicTime now);
  // A lane that may write; it is busy until all that was taken of it is answered. Null: none.
  Lane* next(MonotonicTime now);
  // When a lane may write again that waits after a failure.
  std::optional<MonotonicTime> next_due() const;
  // The first records of a busy lane that go to one topic. Borrowed until they are answered.
  static std::vector<ProducerRecord> head(const Lane& lane, std::size_t count_max);

  // For a busy lane, once: how many records were taken, at least one. Answers may have come before.
  void took(Lane& lane, std::size_t count, MonotonicTime now);
  // The answer to the oldest record without one. Nothing was written if it is a shortage: then the
  // record stays, while its deadline and close() allow, or behind one that stays. Else it is
  // returned, for its callback; then answered(), which says whether that was all of the batch.
  std::optional<OutgoingRecord> answer(Lane& lane, const Status& status, MonotonicTime now) const;
  bool answered(Lane& lane, MonotonicTime now);

  // Nothing is tried again from now on: the lanes of next() are for give_up().
  void close();
  bool is_closed() const { return is_closed_; }
  // Ends a busy lane of which nothing was taken. Returns its records.
  std::deque<OutgoingRecord> give_up(Lane& lane);

  std::size_t size() const { return lanes_.size(); }

 private:
  void end_batch(Lane& lane, MonotonicTime now);

  const RetryPolicy policy_;
  const Duration delivery_timeout_;
  Rng rng_;
  std::unordered_map<std::string, Lane> lanes_;  // by session; those without records go
  std::deque<Lane*> ready_;
  std::multimap<MonotonicTime, Lane*> waiting_;  // behind a failure
  bool is_closed_ = false;
};

}  // namespace weir::log
