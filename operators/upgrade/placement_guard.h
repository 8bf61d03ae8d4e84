#pragma once

#include "operators/upgrade/placement_survey.h"

#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace weir::internal {

// Keeps a key from getting state in two partitions (docs/adr/0016-key-placement.md). While all keys
// follow one hash partitioner, a check only computes that hash. Otherwise the guard remembers the
// partition of each key. The partitions of an input that are equal modulo the partition count of the
// state form a family, and count as one.
//
// Errors:    kInvalidConfig, with the remedy, for a key in two partitions; the log's.
// Threading: thread-safe. The lock is held while the log is read, because no record may pass until
//            the placement is known again. Borrows the log.
class PlacementGuard {
 public:
  PlacementGuard(Backend& log, PlacementScope scope) : log_(log), scope_(std::move(scope)) {}

  const PlacementScope& scope() const { return scope_; }
  // Call it before the first check, and again when the partition count of the state has changed.
  Status open(std::int32_t partitions);
  std::int32_t partitions() const { return partitions_; }

  // Call these before the records affect state.
  // Errors also: kUnavailable if the topic has grown to no multiple of partitions().
  Status check(const TopicPartition& source, std::span<const RecordView> records);
  Status check(const TopicPartition& source, Offset offset, NullableBytes key);

  // Takes in what other instances have written since the last call, without waiting for it.
  // Bounds: one poll of the log. A failed poll is repeated by the next call.
  Status follow_peers();

  // The only partition in which `key` can have state, as of the last follow_peers(); nullopt if that
  // is not known. Under a custom partitioner, a key without state gets murmur2's partition.
  std::optional<PartitionId> locate(ByteView key);

 private:
  Status start() WEIR_REQUIRES(mutex_);
  Status start_without_state() WEIR_REQUIRES(mutex_);
  Status check_slowly(const TopicPartition& source, const RecordView& record) WEIR_REQUIRES(mutex_);
  Status leave_partitioner(const TopicPartition& source, const RecordView& record)
      WEIR_REQUIRES(mutex_);
  Status survey_again(PlacementSurvey& survey) WEIR_REQUIRES(mutex_);
  Status adopt(PlacementSurvey& survey, Placement least) WEIR_REQUIRES(mutex_);
  Status set_placement(Placement placement) WEIR_REQUIRES(mutex_);
  Status refuse(const std::string& finding) WEIR_REQUIRES(mutex_);
  Status accept_split(const std::string& finding) WEIR_REQUIRES(mutex_);
  Status open_source() WEIR_REQUIRES(mutex_);
  Status take(const TopicPartition& partition, const RecordView& record) WEIR_REQUIRES(mutex_);
  Placement parse_note(ByteView note) const WEIR_REQUIRES(mutex_);

  Backend& log_;
  const PlacementScope scope_;
  std::atomic<std::int32_t> partitions_{0};
  // Equals placement_, but is kCustom during a survey. Read without the lock.
  std::atomic<Placement> fast_placement_{Placement::kSplit};
  std::atomic<bool> has_reported_empty_key_{false};

  Mutex mutex_;
  Placement placement_ WEIR_GUARDED_BY(mutex_) = Placement::kSplit;
  Placement of_peers_ WEIR_GUARDED_BY(mutex_) = Placement::kMurmur2;
  std::string note_prefix_ WEIR_GUARDED_BY(mutex_);  // identifies the topics that a note is about
  KeyDirectory keys_ WEIR_GUARDED_BY(mutex_);        // only for kCustom
  bool has_surveyed_all_keys_ WEIR_GUARDED_BY(mutex_) = false;
  bool is_caught_up_ WEIR_GUARDED_BY(mutex_) = false;  // with what follow_peers() reads
  bool is_partitioner_proven_ WEIR_GUARDED_BY(mutex_) = false;
  bool has_reported_limit_ WEIR_GUARDED_BY(mutex_) = false;
  // What follow_peers() reads: the notes and, for kCustom, the changelogs.
  std::map<TopicPartition, Offset> positions_ WEIR_GUARDED_BY(mutex_);
  std::vector<TopicPartition> followed_ WEIR_GUARDED_BY(mutex_);  // by assignment index
  std::unique_ptr<RecordSource> source_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::internal
