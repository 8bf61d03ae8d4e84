#pragma once

#include "operators/session/family_group.h"
#include "operators/session/session_shared.h"
#include "operators/session/session_turns.h"

#include <weir/runtime/internal/growth_gate.h>
#include <weir/runtime/internal/topic_growth.h>
#include <weir/runtime/session_report.h>
#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace weir::internal {

// The session of each record. Empty without an extractor, or if it fails, which the engine reports.
std::vector<NullableBytes> extracted_sessions(const SessionProcessorOptions& options,
                                              const RecordBlock& block);

// A source that keeps each session in order across the partitions of its family. A child is not
// fetched until its ancestors are committed up to their cuts (GrowthGate). After that, a block waits
// only if one of its sessions is also in another partition (SessionTurns), as with a stale producer.
//
// Threading: as RecordSource; any thread may call waiting() and stale_records().
// Bounds:    a partition is paused while a block of it waits.
class FamilySource final : public RecordSource {
 public:
  // All but `source` outlive it. `gate` has the isolation level of `source`.
  FamilySource(std::unique_ptr<RecordSource> source, Backend& log, const FamilyGroup& group,
               const SessionShared& shared, GrowthGateOptions gate)
      : source_(std::move(source)),
        log_(log),
        group_(group),
        shared_(shared),
        gate_options_(gate) {}

  // Requires: a family leaves the assignment as a whole, and the partitions that stay continue at
  // their position().
  Status assign(std::vector<TopicPartition> partitions) override;
  Status seek(std::uint32_t assignment, Offset offset) override {
    return source_->seek(assignment, offset);
  }
  Offset position(std::uint32_t assignment) const override { return source_->position(assignment); }
  void pause(std::uint32_t assignment) override;
  void resume(std::uint32_t assignment) override;
  Result<std::vector<RecordBlock>> poll(Duration timeout) override;
  bool at_end(std::uint32_t assignment) const override;
  void wakeup() override { source_->wakeup(); }

  enum class Origin : std::uint8_t { kCommit, kOffsetReset };
  // Where a partition starts, or what was committed for it since.
  void note_offset(const TopicPartition& partition, const CommittedOffset& offset, Origin origin);
  // Whether the partition is being read, or was in an earlier assignment.
  bool has_begun(const TopicPartition& partition) const;
  // As last noted; nullopt unless the partition is being read.
  std::optional<CommittedOffset> offset_of(const TopicPartition& partition) const;
  // Children that have made no progress but belong in a commit of `offsets`: those without a commit,
  // which must not be taken for new ones later, and those whose stamp follows their parent's.
  std::vector<PartitionOffset> idle_children(std::span<const PartitionOffset> offsets) const;
  // Children that are paused at a stamp that they have inherited since their last commit. The
  // readers of the output wait for that stamp, and their family may have nothing else to commit.
  std::vector<PartitionOffset> paused_children() const;
  bool is_waiting_for_commit() const { return !awaited_.empty(); }
  // Whether another partition waits for a commit that would reach `position`.
  bool awaits(const TopicPartition& partition, Offset position) const;

  std::vector<WaitingPartition> waiting() const;
  std::uint64_t stale_records() const { return stale_records_; }

 private:
  struct Held {
    RecordBlock block;
    SessionTurns::Needs needs;
  };
  // From `cut` on, `hash` should place the keys of a parent among `partitions` or a multiple.
  struct Seal {
    KeyHash hash = KeyHash::kMurmur2;
    std::int32_t partitions = 0;
    Offset cut;
  };
  struct Member {
    TopicPartition name;
    TopicPartition lead;
    std::uint32_t index = 0;
    SessionTurns* turns = nullptr;  // null: the topic has no children
    bool is_paused = false;         // by the caller
    bool is_fetching = true;
    bool is_gated = false;
    bool has_new_stamp = false;        // since its last commit
    std::vector<GrowthCut> cuts = {};  // while it is gated; empty if the gate has not answered
    std::string gate_error = {};
    std::deque<Held> held = {};
    Offset fetched = kNoOffset;  // the end of its last record
    std::optional<MonotonicTime> waiting_since = {};
    MonotonicTime next_notice{};
    std::optional<Seal> seal = {};  // if a growth has moved keys from it to other families
  };
  struct Known {
    CommittedOffset offset;
    Origin origin = Origin::kCommit;
  };

  std::optional<Seal> find_seal(const TopicPartition& partition) const;
  void start_turns(Member& member);
  void update_pause(Member& member);
  Offset finished(const Member& child, PartitionId ancestor) const;
  void ask_gate(Member& child, MonotonicTime now);
  void pass_on_stamps(Member& child) const;
  // Returns how long a poll may wait.
  Duration review(MonotonicTime now);
  std::string cause_of(const Member& member) const;
  void publish_waits(MonotonicTime now);
  SessionTurns::Needs claim_sessions(const Member& member, const RecordBlock& block) const;
  bool is_stale(const Member& member, const RecordView& record, std::vector<KeyHash>& hashes) const;
  void count_stale(const Member& member, const RecordBlock& block);
  void release(Member& member, std::vector<RecordBlock>& blocks);

  std::unique_ptr<RecordSource> source_;
  Backend& log_;
  const FamilyGroup& group_;
  const SessionShared& shared_;
  const GrowthGateOptions gate_options_;
  std::map<TopicPartition, Member> members_;
  std::vector<Member*> assigned_;            // by index
  std::map<std::string, GrowthGate> gates_;  // of the topics with children
  // The partitioners that could have placed every record of a grown topic so far.
  std::map<std::string, std::vector<KeyHash>> hashes_;
  std::map<TopicPartition, SessionTurns> turns_;  // by lead
  std::map<TopicPartition, Known> offsets_;       // also of partitions that are starting
  std::map<TopicPartition, Offset> awaited_;      // the lowest offset that is waited for
  MonotonicTime next_stale_notice_{};
  std::atomic<std::uint64_t> stale_records_{0};
  mutable Mutex mutex_;
  std::vector<WaitingPartition> waiting_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::internal
