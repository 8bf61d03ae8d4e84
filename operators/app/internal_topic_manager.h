#pragma once

#include "operators/app/gap_check.h"
#include "operators/app/topic_plan.h"
#include "operators/instances/peers.h"
#include "operators/upgrade/state_migrator.h"

namespace weir::internal {

// Errors: kInvalidTopic if the application id makes the name of an internal topic too long.
Status check_internal_topic_names(const Plan& plan, const AppOptions& options);

// Makes the topics of a log fit a plan: checks the outputs, has existing state checked and migrated,
// and creates the internal topics.
//
// Threading: confined to one thread at a time. Borrows everything.
class InternalTopicManager {
 public:
  struct Prepared {
    TopicPlan topics;
    KnownTopics known;
    NodeFactories factories = {};  // see TaskParts
  };

  InternalTopicManager(const Plan& plan, const AppOptions& options, Backend& log,
                       StateDirectory& directory, const Environment& environment)
      : plan_(plan),
        options_(options),
        log_(log),
        directory_(directory),
        migrator_(log, directory, options) {
    if (environment.keeps_state) {
      gaps_.emplace(plan, options, log, directory, environment.clock);
    }
  }

  // Requires: no task of the application is open, and none of its transactions.
  // Errors: kUnknownTopic (an output), kInvalidConfig, kOffsetOutOfRange (a gap) and kLocked
  // (another instance must stop first), before anything is written; the log's.
  Result<Prepared> prepare(RepartitionOrder order);
  // Creates the tasks topic of an input, or grows it. Errors: the log's.
  Status create_tasks_topic(const std::string& name, std::int32_t families) const;
  // Sets RecordedPlan::reads_families while tasks run. Returns false if another instance has divided
  // an input differently since prepare().
  Result<bool> record_families();
  // See GapCheck::follow(). A failure is left to a later call or start.
  void follow_commits(const std::map<TopicPartition, Offset>& commits, GapCheck::Urgency urgency);

 private:
  Result<KnownTopics> list_topics() const;
  Result<TopicPlan> divide_topics(const std::set<std::string>& split, KnownTopics& known) const;
  Status check_peers_release(RepartitionOrder order);
  Status check_same_families(const RecordedPlan& next) const;
  Status check_outputs(const KnownTopics& known) const;
  Status rewind_recreated_inputs(const TopicPlan& topics, const KnownTopics& known) const;
  RecordedPlan record_of(const TopicPlan& topics, const KnownTopics& known) const;
  Status create_topics(const TopicPlan& topics) const;

  const Plan& plan_;
  const AppOptions& options_;
  Backend& log_;
  StateDirectory& directory_;
  StateMigrator migrator_;
  std::optional<GapCheck> gaps_;  // none for a run that cannot resume
  bool are_families_recorded_ = false;
  bool is_starting_ = true;  // only a start splits tasks
};

}  // namespace weir::internal
