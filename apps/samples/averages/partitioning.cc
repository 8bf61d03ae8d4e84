#include "apps/samples/averages/partitioning.h"

#include <algorithm>

namespace weir::averages {
namespace {

// Returns 0 for a topic that does not exist.
Result<std::int32_t> partition_count(Admin& admin, const std::string& name) {
  const Result<TopicDescription> topic = admin.describe_topic(name);
  if (!topic.ok() && topic.error().code() != Errc::kUnknownTopic) {
    return topic.error();
  }
  return topic.ok() ? topic->partitions : 0;
}

}  // namespace

Result<std::int32_t> choose_repartitions(Admin& admin, const ApplicationFolder& application,
                                         const std::string& input) {
  const std::string& id = application.application_id;
  WEIR_TRY_ASSIGN(const std::int32_t existing, partition_count(admin, id + "-symbols-repartition"));
  if (existing > 0) {
    return existing;
  }
  WEIR_TRY_ASSIGN(const std::int32_t stored, partition_count(admin, id + "-means-changelog"));
  WEIR_TRY_ASSIGN(const std::int32_t inputs, partition_count(admin, input));
  const Result<ApplicationPlan> plan = read_application_plan(posix_file_system(), application);
  const bool repartitions =
      plan.ok() ? plan->sub_topologies.size() > 1 : stored == 0 && inputs != 1;
  if (!repartitions) {
    return 0;
  }
  return stored > 0 ? stored : std::max(inputs, 1);
}

}  // namespace weir::averages
