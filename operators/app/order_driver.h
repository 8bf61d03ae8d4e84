#pragma once

#include "operators/app/app_core.h"
#include "operators/app/frontier_check.h"
#include "operators/app/output_backlog.h"
#include "operators/app/reader_watch.h"
#include "operators/task/task.h"

#include <weir/runtime/release_pacer.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

namespace weir::internal {

// Keeps the tasks of one stream thread in event-time order: raises the frontiers of those that hold
// records, pauses those that are too far ahead of their readers, and lets idle time pass only while
// nothing is unread upstream. It reads the log only while a task waits for one of these.
//
// Threading: confined to the thread.
class OrderDriver {
 public:
  // Borrows `core` and the thread's `pacer`. `wake` ends its poll, and may be called from any thread.
  OrderDriver(AppCore& core, std::size_t thread, const ReleasePacer& pacer,
              std::function<void()> wake);
  ~OrderDriver() { clear(); }
  OrderDriver(const OrderDriver&) = delete;
  OrderDriver& operator=(const OrderDriver&) = delete;

  // Call after the task's inputs are open. It lives until remove() or clear().
  void add(Task& task);
  void remove(const std::set<TaskId>& ids);
  void clear();

  // How long the thread may wait for records.
  Duration limit(Duration timeout) const;
  // Call between fetching and processing. Errors: Admin's that are not retriable.
  Status check();
  // Whether other tasks are blocked until this thread commits. Ask when it has nothing else to do.
  bool wants_commit() const;
  void committed();

 private:
  // The thread's tasks of one sub-topology.
  struct Part {
    Part(const OrderBoard& board, std::size_t sub_topology);

    const std::size_t index;
    const OrderPlan::Part& plan;
    std::vector<Task*> tasks;
    std::uint64_t growth_version = 0;  // at which `check` got its partitions
    FrontierCheck check;
    FrontierCheck::Outcome outcome;        // of its last pass
    Timestamp target_time = kNoTimestamp;  // of its last round
    // While it leaves the rounds to others: the time that they must cover, and since when.
    std::optional<std::pair<Timestamp, MonotonicTime>> awaited;
    MonotonicTime turn{};
    // Like its own, a pass of another thread counts only for the records that are held by then.
    std::optional<MonotonicTime> listens_since;
    OutputBacklog backlog;
    ReaderWatch readers;
    // Ends when everything that was upstream at its start has been committed.
    std::optional<FrontierCheck> idle_probe;
    MonotonicTime probe_began{};
  };
  // When the log should be read.
  enum class Need {
    kNone,
    kPoll,   // now and then: no record is waiting for it
    kRetry,  // soon: the last check was not enough
    kNow,
  };

  Need need_of(const Part& part) const;
  Need need() const;
  MonotonicTime due(Need need) const;
  void set_waiting(bool is_waiting);
  Status notice_growth(const Part& part);
  void follow_growth(Part& part);
  Stamp listen(Part& part, std::span<Task* const> tasks);
  Status pass(Part& part);
  Status begin_round(Part& part);
  Result<bool> raise_frontiers(Part& part);
  Status probe_idle(Part& part);
  Status check_parts(MonotonicTime began);
  Result<bool> check(Part& part);
  Result<std::vector<std::vector<Offset>>> read_ends(std::span<Task* const> tasks);
  static void count_output(Part& part);
  static void update_tasks(Part& part);

  AppCore& core_;
  OrderBoard& board_;
  const std::size_t thread_;
  const ReleasePacer& pacer_;
  const std::function<void()> wake_;
  std::map<std::size_t, Part> parts_;  // by sub-topology
  bool is_waiting_ = false;
  Need last_need_ = Need::kNone;
  MonotonicTime next_warning_{};
  std::uint64_t seen_news_ = 0;        // of the board, at the last check
  std::uint64_t served_requests_ = 0;  // likewise, at the last commit
  MonotonicTime checked_at_{};
  MonotonicTime recovered_at_{};   // no check before, because one has failed
  MonotonicTime rested_at_{};      // likewise, except for the records of a trickle
  MonotonicTime progressed_at_{};  // retries slow down from then on
};

}  // namespace weir::internal
