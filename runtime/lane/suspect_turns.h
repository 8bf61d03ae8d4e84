#pragma once

#include "runtime/lane/lane_messages.h"

#include <weir/runtime/clock.h>

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>

namespace weir::internal {

// Records that are given up if the process ends once more while they run. They
// run one after the other with nothing beside them, for whatever runs beside a record that ends the
// process is taken for its cause, too. All workers start nothing, say when nothing runs any more,
// and one suspect begins. A commit names it first, and another withdraws the name before the workers
// go on; each is waited for during `turn_max`.
//
// Pure. Bounds: a handler that does not end must not stop everything. Others are waited for during
//               `alone_max`, and hold still as long again; then they go on, beside a suspect that
//               still runs, and for as long as they held still before the next suspect's turn. That
//               comes after `turn_max` at the latest: should the process end then, one that hangs
//               is blamed, too, but else all sessions behind a suspect would wait for ever.
// Threading:    confined to the dispatcher.
class SuspectTurns {
 public:
  // Has commits name this record, or none. Returns whether they do.
  using Commit = std::function<bool(const std::optional<WaitingSuspect>&)>;

  SuspectTurns(Duration alone_max, Duration turn_max)
      : alone_max_(alone_max), turn_max_(turn_max) {}

  void take(const ShardReport& report);
  // What the workers are to do now, if that changes.
  std::optional<ShardCommand> next(MonotonicTime now, const Commit& commit);
  bool are_held() const { return stage_ != Stage::kFree; }
  // A crash now would be taken for that of a suspect.
  bool has_named() const { return named_.has_value(); }
  // When next() may have something to say without a report; nullopt: never.
  std::optional<MonotonicTime> next_due() const;

 private:
  enum class Stage : std::uint8_t {
    kFree,      // all start what they like; a suspect may still run
    kClearing,  // nobody starts anything, what runs may end
    kAlone,     // a suspect runs
  };

  std::optional<ShardCommand> next_when_free(MonotonicTime now, const Commit& commit);
  std::optional<ShardCommand> next_when_alone(MonotonicTime now, const Commit& commit);
  ShardCommand give_turn(MonotonicTime now);
  // Whether commits name the suspect of the next turn, or none.
  bool name_next(MonotonicTime now, const Commit& commit);
  bool withdraw(MonotonicTime now, const Commit& commit);
  bool await(MonotonicTime now, const Commit& commit);

  const Duration alone_max_;
  const Duration turn_max_;
  std::deque<WaitingSuspect> waiting_;
  std::optional<WaitingSuspect> named_;
  std::uint32_t named_turn_ = 0;  // of named_; 0: none
  std::uint32_t ended_turn_ = 0;
  std::optional<MonotonicTime> commit_by_;  // while a commit is waited for
  Stage stage_ = Stage::kFree;
  bool is_running_ = false;  // a suspect has its turn
  std::uint32_t turn_ = 0;   // number of the present or last one
  MonotonicTime turn_end_{};
  std::uint32_t hold_ = 0;  // number of the present or last one
  bool is_quiet_ = false;   // the pool has answered it
  MonotonicTime since_{};   // of the hold
  MonotonicTime until_{};   // the stage ends then, whatever has happened
};

}  // namespace weir::internal
