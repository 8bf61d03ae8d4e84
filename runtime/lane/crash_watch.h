#pragma once

#include <weir/runtime/commit_metadata.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>

namespace weir::internal {

// Counts the crashes of one partition's owners in its commit metadata, for an owner that cannot read
// the RunningRecords of the process that crashed (docs/reference/session_failures.md).
//
// An owner's commits name it, except for its last one, so the next owner knows of a crash but not of
// its cause. It presumes the first kWindow offsets, and runs them as usual. If it makes progress, it
// narrows this to the sessions that have made none. A record that is one crash short
// of the limit runs alone, after a commit has named it; only a crash then exhausts it.
//
// If the window reaches that stage, the cause may also lie beyond it. The following records are then
// admitted a window at a time, each after a commit that makes it the presumed one.
//
// Bounds:    kStepsMax such windows, below the log end at the assignment; kSessionsMax sessions.
// Threading: confined to the dispatcher.
class CrashWatch {
 public:
  static constexpr std::int64_t kWindow = 256;
  static constexpr int kStepsMax = 512;
  static constexpr std::size_t kSessionsMax = 4'096;

  struct Options {
    std::int64_t owner = 0;         // RunningRecords::id(), or 0 without that file
    std::uint32_t crashes_max = 3;  // at least 2
  };

  // Continues from the `stored` entries, and adds the previous owner's crash to `crashes`.
  CrashWatch(const Options& options, const CommitMetadata& stored, Offset committed, Offset log_end,
             std::map<Offset, std::uint8_t>& crashes);

  // False: records need not be passed to admit() and note_finished().
  bool is_active() const { return first_.from < first_.to; }
  // The count of a record of which this process's file knows `crashes`.
  std::uint8_t with_presumed(Offset offset, std::uint8_t crashes) const;

  // No record at or above it is dispatched before step() and a commit.
  Offset gate() const { return gate_; }
  // Whether the record waits at the gate. If it is too new to be a cause, the gate is removed.
  bool stops(Offset offset);
  // Moves the window to the record that waits.
  void step(Offset offset);
  bool is_window_finished() const { return unfinished_ == 0; }

  // Notes a record that is dispatched. Returns a count that makes it run alone, or 0.
  std::uint8_t admit(Offset offset, std::uint64_t session_hash);
  void note_finished(Offset offset);
  void note_failed(Offset offset) { named_.erase(offset); }

  // The record that is about to run alone, or none. Returns whether that is a change.
  bool set_last_attempt(std::optional<Offset> offset);

  // Adds the watch to a commit. `is_last`: the partition is being handed over.
  void write(CommitMetadata& metadata, Offset fetch_next, bool is_last) const;

 private:
  struct Window {
    Offset from = Offset(0);
    Offset to = Offset(0);
    std::uint8_t crashes = 0;

    bool contains(Offset offset) const { return offset >= from && offset < to; }
  };

  void count_crash(const CommitMetadata& stored, Offset committed,
                   std::map<Offset, std::uint8_t>& crashes);
  std::uint8_t one_more(std::uint8_t crashes) const;

  std::int64_t owner_;
  std::uint8_t last_chance_;  // the count at which a record runs alone
  Offset end_;                // of the log at the assignment
  bool is_own_crash_ = false;
  Window first_;                  // as of the assignment
  Window window_;                 // that commits name; it may be empty
  std::uint32_t unfinished_ = 0;  // dispatched records of window_
  Offset gate_ = Offset(INT64_MAX);
  int steps_ = 0;
  bool has_progress_ = false;
  std::set<std::uint64_t> sessions_;
  std::map<Offset, std::uint8_t> named_;  // their first records, until a handler returns
  std::optional<Offset> last_attempt_;
};

}  // namespace weir::internal
