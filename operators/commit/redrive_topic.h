#pragma once

#include <weir/runtime/backend.h>
#include <weir/runtime/clock.h>

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// The topic through which redriven records reach one group (ADR 0019). Its
// partition n is read by the owner of partition n of the input. The first redrive creates it.

namespace weir::internal {

// A header of a redriven record: the end offset of its input partition at the time of the redrive.
inline constexpr std::string_view kRedriveAfter = "__session.dlq.redrive.after";

inline constexpr const char* kRedriveSuffix = "-redrive";

inline std::string redrive_topic_of(const std::string& group, const std::string& input) {
  return group + "-" + input + kRedriveSuffix;
}

// A group id can be too long for the name of a topic, or have other characters.
bool is_valid_redrive_topic(const std::string& name);

// The offsets of the first `count` partitions of a topic.
Result<std::vector<PartitionOffsets>> offsets_of_first(Admin& admin, const std::string& topic,
                                                       std::int32_t count);

// The offset in the last header of that name, or `otherwise`.
Offset offset_header(const RecordView& record, std::string_view name, Offset otherwise);

// How far `input` must be read before the redriven records of `block` run.
Offset redrive_due_at(Admin& admin, const TopicPartition& input, const RecordBlock& block);

// The end offsets of the partitions that `group` has not committed to their end. Empty if the topic
// does not exist or may not be read.
Result<std::map<TopicPartition, Offset>> unread_redrives(Admin& admin, const std::string& group,
                                                         const std::string& input);

// Removes the ends that a commit has reached.
void erase_committed(std::map<TopicPartition, Offset>& ends,
                     const std::vector<PartitionOffset>& commits);

// Deletes the records below a committed offset, so that they do not run again if that offset is
// reset or expires. A failure is logged.
void purge_redriven(Admin& admin, const TopicPartition& partition, Offset committed);

// Notices that a redrive topic was created or has grown. It rarely asks a remote log as long as
// there is no dead-letter record to redrive.
//
// Threading: not thread-safe. It borrows the log.
class RedriveWatch {
 public:
  struct Options {
    std::string topic;
    std::string dead_letter_topic;
    bool is_stepped = false;  // the clock may stand still
  };

  RedriveWatch(Backend& log, Options options) : log_(log), options_(std::move(options)) {}

  const std::string& topic() const { return options_.topic; }
  // 0 if the topic does not exist.
  std::int32_t partitions() const { return partitions_; }
  // Their previous owner may have written dead-letter records.
  void note_new_inputs() { next_look_ = MonotonicTime::min(); }
  void note_dead_letter() {
    if (!std::exchange(has_letters_, true)) {
      next_look_ = MonotonicTime::min();
    }
  }
  bool is_due(MonotonicTime now) const { return now >= next_look_; }
  // Updates partitions(), unless the log does not answer.
  void look(MonotonicTime now);

 private:
  Status update();

  Backend& log_;
  Options options_;
  std::int32_t partitions_ = 0;
  bool has_letters_ = false;
  MonotonicTime next_look_ = MonotonicTime::min();
};

}  // namespace weir::internal
