#pragma once

#include "operators/session/family_source.h"

#include <functional>
#include <memory>
#include <optional>
#include <vector>

namespace weir::internal {

// A source that gives redriven records their place in their sessions (RedriveTurns). A block of a
// redrive topic is passed on when its input is fetched as far as it reached at the redrive.
//
// Input records are not tracked until then, so the uncommitted ones are read again to find their
// sessions. That is called a survey.
//
// Threading: as RecordSource. Borrows all arguments.
// Bounds:    a redrive partition is paused while a block of it waits.
class RedriveSource final : public RecordSource {
 public:
  // `reading` is how `source` reads the inputs.
  RedriveSource(FamilySource& source, Backend& log, const SessionShared& shared,
                SourceOptions reading)
      : source_(source), log_(log), shared_(shared), reading_(std::move(reading)) {}

  // Requires: they are in SessionShared::partitions, and as FamilySource.
  Status assign(std::vector<TopicPartition> partitions) override;
  Status seek(std::uint32_t assignment, Offset offset) override;
  Offset position(std::uint32_t assignment) const override { return source_.position(assignment); }
  void pause(std::uint32_t assignment) override;
  void resume(std::uint32_t assignment) override;
  Result<std::vector<RecordBlock>> poll(Duration timeout) override;
  bool at_end(std::uint32_t assignment) const override {
    return !members_[assignment].held.empty() || source_.at_end(assignment);
  }
  void wakeup() override { source_.wakeup(); }

  // Continues the surveys, and ends the turns that are committed. Call it in each round, also while
  // nothing is fetched.
  void advance();

 private:
  struct Held {
    RecordBlock block;
    Offset due_at;  // in the input
  };
  struct Member {
    std::shared_ptr<SessionPartition> partition;
    Offset delivered = kNoOffset;  // the end of the blocks that were passed on
    bool is_paused = false;        // by the caller
    std::vector<Held> held = {};
    std::optional<Offset> survey_end = {};
    bool has_failed_survey = false;  // it then ends when the commit reaches its end
    CommittedOffset commit = {};
    CommitReach committed{kNoOffset, {}};
  };

  void for_each_record(const Member& member, const RecordBlock& block,
                       const std::function<void(const RedriveTurns::Record&)>& visit) const;
  void deliver(RecordBlock block, std::vector<RecordBlock>& blocks);
  void release_due(std::vector<RecordBlock>& blocks);
  void begin_survey(const RedriveTurns& family);
  bool is_surveying(const RedriveTurns& family) const;
  Status survey(Member& member);
  // Returns whether its survey has just ended.
  bool continue_survey(Member& member);
  // Returns whether it has changed.
  bool read_commit(Member& member) const;
  void settle(RedriveTurns& family) const;

  FamilySource& source_;
  Backend& log_;
  const SessionShared& shared_;
  const SourceOptions reading_;
  std::vector<Member> members_;  // by assignment index
  bool has_redrives_ = false;
  std::unique_ptr<RecordSource> survey_source_;
  const Member* surveyed_ = nullptr;  // what survey_source_ reads
};

}  // namespace weir::internal
