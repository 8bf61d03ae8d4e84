#pragma once

#include <weir/runtime/backend.h>

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// A gap is input that results need, but that their reader cannot get (docs/tasks/change.md). Not
// part of the public API.

namespace weir {
class Topology;
}  // namespace weir

namespace weir::internal {

// "offsets A to B of PARTITION were deleted"; empty unless the log starts after `next`.
std::string deleted_offsets(const TopicPartition& partition, Offset next, Offset log_start);

// Whether a valid weir.upgrade.accept has the entry loss:NAME.
bool accepts_loss(std::string_view accepted_changes, const std::string& name);

// Collects the gaps of one start, so that one error can name them all.
class Gaps {
 public:
  explicit Gaps(std::string accepted_changes) : accepted_changes_(std::move(accepted_changes)) {}

  // `name` is the topic or the state that loss: would name. If the gap is accepted, this logs it and
  // returns true.
  bool add(const std::string& name, const std::string& description);
  // Errors: kOffsetOutOfRange, with the remedy, if a gap is not accepted.
  Status status() const;

 private:
  std::string accepted_changes_;
  std::map<std::string, std::string> refused_;  // the first description for each name
};

// The inputs whose earlier records affect later results, and whether each is read only as a table.
std::map<std::string, bool> inputs_with_state(const Topology& topology);

// For each input partition, the offset from which an application has computed its results. It lacks
// the partitions for which that is not recorded. Errors: the log's.
Result<std::map<TopicPartition, Offset>> read_first_offsets(Backend& log,
                                                            const std::string& application_id);

// Outlasts the offsets of the consumer group of a callback, which expire while it is empty.
//
// Threading: confined to one thread at a time. Borrows the log.
class ReceiverNote {
 public:
  struct Names {
    std::string application_id;
    std::string group;
    std::string topic;
  };
  ReceiverNote(Backend& log, Names names) : log_(log), names_(std::move(names)) {}

  // Call it before joining the group. It restores expired offsets, and adds the records that were
  // deleted before they were received to `gaps`.
  // Errors: kInvalidConfig if the offsets are gone and cannot be restored; the log's.
  Status resume(Gaps& gaps);
  // Notes that the receiver has run, once its group has offsets. After that, it does nothing.
  Status note_run();
  // Call it after leaving the group. The last member saves the offsets.
  Status save();

 private:
  std::string key() const;
  Status write(const std::string& note);
  Result<std::vector<PartitionOffset>> offsets() const;
  Result<std::vector<PartitionOffset>> restore(const std::string& note);

  Backend& log_;
  Names names_;
  bool has_noted_run_ = false;
};

}  // namespace weir::internal
