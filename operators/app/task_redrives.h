#pragma once

#include "operators/app/app_core.h"
#include "operators/commit/redrive_topic.h"
#include "operators/task/task.h"

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace weir::internal {

// Reads the redrive topics of a stream thread's inputs, and inserts their records into the queues
// of those inputs. Their offsets are committed with those of the inputs.
//
// Threading: confined to the thread.
// Bounds:    a partition is paused while it has fetched records.
class TaskRedrives {
 public:
  explicit TaskRedrives(AppCore& core) : core_(core) {}

  // Whether an application's tasks read a redrive topic for this input.
  static bool is_read(const AppCore& core, const std::string& input) {
    return !core.letter_topic().empty() && !core.is_repartition(input);
  }

  // The task lives until the input is removed.
  void add(Task& task, std::size_t fifo);
  void remove(const TopicPartition& input);
  void clear();

  // Does not wait for records.
  Status poll(Group& group);
  // Whether records wait only for the queue of `input` to become empty.
  bool is_due(const TopicPartition& input) const;
  // Whether the task has yet to process records that were inserted.
  bool has_inserted(const TopicPartition& input) const;

  bool has_uncommitted() const;
  void append_uncommitted(std::vector<PartitionOffset>& offsets) const;
  void committed();

 private:
  struct Fetched {
    RecordBlock block;
    Offset due_at;         // in the input
    std::size_t head = 0;  // the first record that is not inserted
  };
  struct Inserted {
    Offset in_queue;
    Offset in_topic;
  };
  struct Reader {
    Task* task = nullptr;
    std::size_t fifo = 0;
    TopicPartition partition;
    Offset committed = kNoOffset;  // kNoOffset: the partition is not read yet
    Offset fetch_offset = kNoOffset;
    bool is_paused = false;
    std::deque<Fetched> fetched = {};
    std::vector<Inserted> inserted = {};  // by the last insertion

    bool is_due() const;
    // The first inserted record that is not processed, or null.
    const Inserted* unprocessed() const;
    Offset position() const;
  };

  Status find_partitions(Group& group);
  Status start(Group& group, Reader& reader);
  Status assign();
  Status fetch();
  Status insert(Reader& reader);

  AppCore& core_;
  std::map<std::string, RedriveWatch> watches_;  // by input
  std::map<TopicPartition, Reader> readers_;     // by input
  std::vector<Reader*> started_;                 // by assignment index
  bool is_assigned_ = true;                      // source_ has started_
  std::unique_ptr<RecordSource> source_;
};

}  // namespace weir::internal
