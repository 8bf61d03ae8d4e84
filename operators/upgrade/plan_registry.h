#pragma once

#include "operators/commit/schema_archive.h"
#include "operators/plan/recorded_plan.h"

#include <weir/runtime/backend.h>
#include <weir/runtime/internal/topic_growth.h>

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace weir::internal {

// The key of a placement note in a plans topic.
std::string placement_key(const std::string& group, const std::string& topic);

// The compacted topic that describes the state in a log, so that the description outlives a state
// directory (docs/internals/formats/recorded_plan.md). Writes are durable when ok; the first creates the topic.
//
// Threading: confined to one thread at a time.
class PlanRegistry {
 public:
  // Reads the entries of all owners, and writes to kPlansTopic.
  explicit PlanRegistry(Backend& log) : log_(log) {}
  // Reads and writes plans_topic_of(owner). If that changes, later calls fail with kLocked.
  PlanRegistry(Backend& log, std::string owner, std::int32_t replication_factor = -1)
      : log_(log), owner_(std::move(owner)), replication_factor_(replication_factor) {}

  // Reads the topic, and adds its schemas to StoredSchemas. Call it before anything else.
  Status load();
  Status create_topic();
  const std::string& topic() const { return topic_; }

  std::vector<std::string> application_ids() const;
  // Errors: kCorrupt, kUnsupported.
  Result<std::optional<RecordedPlan>> plan(const std::string& application_id) const;
  Status put_plan(const RecordedPlan& plan);
  // Erases the plan, whose generation is given, and remembers that this was deliberate.
  Status reset_plan(const std::string& application_id, std::uint64_t generation);
  // The generation that the last reset ended; nullopt if there was none.
  std::optional<std::uint64_t> reset_generation(const std::string& application_id) const;
  // Whether the application was reset after a state directory recorded `local`.
  bool was_reset(const RecordedPlan& local) const;
  // Whether the state of the changelog has been deleted deliberately since then.
  bool is_stale(const RecordedPlan& local, const std::string& changelog) const;

  // The lowest partition count of the topic that a plan or note_input() has seen, or its own.
  std::int32_t partitions_min(const TopicDescription& topic) const;
  bool has_grown(const TopicDescription& topic) const {
    return partitions_min(topic) < topic.partitions;
  }
  // Remembers the partition count after the plan that names it is replaced or erased.
  Status note_input(const RecordedPlan::SourceTopic& topic);
  // Like note_input() for every input of a plan, but writes nothing.
  void observe(const RecordedPlan& plan);

  // Whether entries of the changelog were being moved between partitions when a process ended.
  bool is_moving(const std::string& changelog) const;
  std::optional<KeyHash> hash_of_move(const std::string& changelog) const;
  Status begin_move(const std::string& changelog, KeyHash hash = KeyHash::kMurmur2);
  Status end_move(const std::string& changelog);

  // What TaskInheritance has saved of the tasks that will read `topic`; empty if nothing.
  std::string saved_times(const std::string& group, const std::string& topic) const;
  // Empty `times` erase them.
  Status save_times(const std::string& group, const std::string& topic, const std::string& times);

  // What a PlacementGuard has noted about an input of a group; empty if nothing.
  std::string placement(const std::string& group, const std::string& topic) const;
  Status put_placement(const std::string& group, const std::string& topic, const std::string& note);
  // For state that is moved or deleted.
  Status erase_placements(const std::string& group, const std::vector<std::string>& topics);

  // What SessionTypes has recorded about a changelog; empty if nothing.
  std::string value_types(const std::string& changelog) const;
  Status put_value_types(const std::string& changelog, const std::string& note);

  // The value of an entry that its owner encodes; empty if there is none.
  std::string note(const std::string& key) const;
  // An empty note erases the entry. Any other needs no load().
  Status put_note(const std::string& key, const std::string& note);

 private:
  Status find_topic();
  Status put(const std::string& key, const std::optional<std::string>& value);
  void observe(const RecordedPlan::SourceTopic& topic);

  Backend& log_;
  std::string owner_;
  std::int32_t replication_factor_ = -1;
  std::string topic_ = kPlansTopic;
  bool has_found_topic_ = false;
  std::map<std::string, std::string> entries_;
  std::map<std::string, std::int32_t> partitions_min_;  // by input key
};

}  // namespace weir::internal
