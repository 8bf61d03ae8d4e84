#pragma once

#include "operators/commit/log_scan.h"

#include <weir/runtime/backend.h>

#include <string>
#include <vector>

// Decides which topic describes the state of an owner: an application, or the group of a session
// processor (docs/adr/0063-own-plans-topic.md).

namespace weir::internal {

// The topic of all owners that have none of their own.
inline constexpr const char* kPlansTopic = "__weir_plans";

Status create_plans_topic(Admin& admin, const std::string& name, std::int32_t replication_factor);
// A failure is a warning, because a program can start without this topic.
void correct_shared_plans_settings(Admin& admin);

// The owner's own topic if that has ever had a record; otherwise, and for an empty `owner`,
// kPlansTopic. It changes nothing.
Result<std::string> plans_topic_of(Admin& admin, const std::string& owner);

// An owner, and the places that show whether it has run before.
struct PlansOwner {
  enum class Kind {
    kPipeline,  // always records a plan, which its committed offsets depend on
    kSessions,  // may record nothing, and only its state depends on the records
  };

  std::string id;
  Kind kind = Kind::kPipeline;
  std::vector<std::string> groups = {};
  std::vector<std::string> changelogs = {};
  bool has_local_plan = false;  // in its state directory
  std::int32_t replication_factor = -1;
  std::vector<std::string> lanes_inputs = {};  // the topics that its lanes read
};

// Call it at each start, before plans_topic_of(). It gives a new owner its own topic if it may not
// use kPlansTopic, or if that topic was created for it.
// Errors: kUnauthorized if the owner has run before and may not read the topic that it can have
// used; the log's.
Status choose_plans_topic(Backend& log, const PlansOwner& owner);

enum class PlansScan {
  kLiveEntries,  // as scan_live_entries()
  kAllRecords,   // in one pass; fails with kUnknownTopic if there is no topic
};

// Visits the entries of all owners, each from the topic that the owner uses. `topics` is a result of
// list_plans_topics(). A topic that may not be read is an error only if no other was read.
Status scan_all_plans(Backend& log, const std::vector<TopicDescription>& topics, PlansScan scan,
                      const RecordVisitor& visit);

}  // namespace weir::internal
