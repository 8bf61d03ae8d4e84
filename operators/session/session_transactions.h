#pragma once

#include "operators/session/session_producer.h"
#include "operators/session/state_positions.h"

#include <weir/operators/session.h>
#include <weir/runtime/backend.h>
#include <weir/runtime/lane_map.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace weir::internal {

// Membership whose commits are transactions: commit() writes the pending effects of the records
// that the offsets pass, then the offsets, all or nothing. Workers go on
// meanwhile; what they finish waits for the next one.
//
//   effects in the partition's order | last state of each key | lane map -> offsets -> end
//
// Kinds:     SessionTransaction::kPrefix passes what is below the offset, kBulk also what the lane
//            map names. A lane map that was committed goes on to be committed until the offset has
//            passed all it names: what is finished is never done twice.
// Errors:    of commit(): what was not committed stays pending. A produce error, a newer owner of
//            the transactional id and an end whose outcome cannot be found out are final:
//            failure() keeps them, and the processor is opened anew.
// Threading: confined to the polling thread.
class SessionTransactions final : public Group {
 public:
  // All but `group` outlive it.
  SessionTransactions(Backend& log, SessionShared& shared, std::unique_ptr<Group> group);

  // Between its assignment and its release.
  void own(std::shared_ptr<SessionPartition> partition);
  void release(const TopicPartition& partition) { owned_.erase(partition); }
  const Status& failure() const { return failure_; }
  // Deletes a slice of expired state in a transaction of its own, if a sweep is due.
  Status expire_state();

  Status join(std::vector<std::string> topics, std::string user_data,
              GroupListener& listener) override;
  Status poll() override { return group_->poll(); }
  Status leave() override { return group_->leave(); }
  Status commit(std::span<const PartitionOffset> offsets) override;
  // Lane maps are in the metadata, however long they are. Errors also: kUnstableOffset while a
  // transaction is open that may change one of the offsets.
  Result<std::vector<std::optional<CommittedOffset>>> committed(
      std::span<const TopicPartition> partitions) override;
  GroupMetadata metadata() const override { return group_->metadata(); }
  void set_waker(std::function<void()> waker) override { group_->set_waker(std::move(waker)); }
  Duration assured_time() override { return group_->assured_time(); }

 private:
  struct Owned {
    std::shared_ptr<SessionPartition> partition;
    CommittedOffset committed;  // by the last transaction; its lane map reaches up to:
    Offset ahead = kNoOffset;
    std::optional<CommittedOffset> stored =
        {};  // as the group has it, without an external lane map
  };
  // A partition in a transaction.
  struct Part {
    TopicPartition source;
    std::shared_ptr<SessionPartition> partition;
    CommittedOffset offset;
    std::string lane_map;  // empty: none
    Offset ahead = kNoOffset;
    PendingEffects::Records records;
    std::vector<StateWrite> expired = {};
    std::vector<RecordRef> changes = {};  // borrow from `records` or `expired`
    FlushedPartition changelog_end = {};
  };

  // Notes an offset that was read at an assignment and adds its lane map to it.
  Status adopt(const TopicPartition& partition, std::optional<CommittedOffset>& committed);
  // Nothing: it is committed already.
  Result<std::optional<Part>> make_part(const PartitionOffset& offset);
  Status send_outputs(const Part& part);
  Headers position_of(const Part& part, const std::vector<Part>& parts) const;
  Status send_state(Part& part, const std::vector<Part>& parts);
  Status send_lane_map(const Part& part);
  Status send_effects(Part& part, const std::vector<Part>& parts);
  Status send_offsets(const std::vector<Part>& parts, const GroupMetadata& member);
  // Requires: send_state().
  Status find_changelog_ends(std::vector<Part>& parts);
  Status commit_parts(std::vector<Part>& parts);
  Status write(std::vector<Part>& parts);
  Status end(std::vector<Part>& parts);
  bool may_be_rebalancing();
  Status handle_refused_offsets(const std::vector<Part>& parts, const Error& error);
  Status handle_invalid_offsets(const std::vector<Part>& parts, const Error& error);
  Status abort_after(const Error& error);
  Status mark_committed(std::vector<Part>& parts);
  Status judge_fence(const std::vector<Part>& parts, Status refused);
  Status abort();
  // What an earlier transaction left open.
  Status settle();
  Status abandon_undecided(const Error& error);
  void put_back(std::vector<Part>& parts);
  Status fail(const Error& error);

  Backend& log_;
  const SessionProcessorOptions& options_;
  SessionTopics& topics_;
  LaneStamps* stamps_;  // may be null
  std::unique_ptr<Group> group_;
  SessionProducer producer_;
  StatePositions positions_;
  std::map<TopicPartition, Owned> owned_;
  std::vector<Part> undecided_;                 // of a commit whose outcome is unknown
  std::optional<MonotonicTime> refused_since_;  // the group has refused every commit since
  bool keeps_maps_in_topic_ = false;            // however short they are
  Status failure_;
};

}  // namespace weir::internal
