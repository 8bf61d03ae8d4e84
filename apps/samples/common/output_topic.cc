#include "apps/samples/common/output_topic.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace weir::cli {
namespace {

bool contains(const std::vector<std::string>& names, const std::string& name) {
  return std::ranges::find(names, name) != names.end();
}

bool writes(const ApplicationPlan& plan, const std::string& topic) {
  return std::ranges::any_of(plan.sub_topologies, [&](const ApplicationPlan::SubTopology& part) {
    return contains(part.sink_topics, topic);
  });
}

// Whether the application reads exactly these topics. One that was read from a folder (--from-dir) has
// the same name in the plan, but its offsets are committed for another.
Result<bool> reads_only(Admin& admin, const ApplicationPlan& plan,
                        const std::vector<std::string>& topics) {
  if (!std::ranges::is_permutation(plan.input_topics, topics)) {
    return false;
  }
  WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> committed,
                  admin.group_offsets(plan.application_id));
  const std::vector<std::string> internal = plan.internal_topics();
  bool reads_others = false;
  for (const auto& [partition, offset] : committed) {
    if (contains(topics, partition.topic)) {
      return true;
    }
    reads_others = reads_others || !contains(internal, partition.topic);
  }
  return !reads_others;
}

}  // namespace

Status check_output(Admin& admin, const ApplicationFolder& application,
                    const std::vector<std::string>& inputs, const std::string& output) {
  if (contains(inputs, output)) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("topic {} is the input and cannot also receive the results; choose "
                             "another --output",
                             output));
  }
  FileSystem& files = posix_file_system();
  WEIR_TRY_ASSIGN(const std::vector<std::string> ids,
                  list_applications(files, application.state_dir));
  for (const std::string& id : ids) {
    if (id == application.application_id) {
      continue;
    }
    const Result<ApplicationPlan> plan = read_application_plan(files, {application.state_dir, id});
    if (!plan.ok() || !writes(*plan, output)) {
      continue;  // a damaged plan is for its own application, and `weir app list`, to tell
    }
    WEIR_TRY_ASSIGN(const bool is_same, reads_only(admin, *plan, inputs));
    if (!is_same) {
      return Error(
          Errc::kInvalidArgument,
          fmt::format("topic {} holds the results of application {} over another input "
                      "({}), which would be mixed with those of {}; choose another "
                      "--output",
                      output, id, fmt::join(plan->input_topics, ", "), fmt::join(inputs, ", ")));
    }
  }
  return {};
}

}  // namespace weir::cli
