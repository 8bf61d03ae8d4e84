#include "operators/query/store_location.h"

#include "operators/commit/log_scan.h"
#include "operators/commit/session_keys.h"
#include "operators/commit/state_directory.h"
#include "operators/upgrade/plan_registry.h"

#include <weir/operators/application_state.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace weir::internal {
namespace {

Result<StoreLocation> locate_session_value(Backend& log, const StoreReader::Options& options) {
  const std::string& group = options.application_id;
  const std::string topic = options.store.substr(0, options.store.find('/'));
  const std::string changelog = fmt::format("{}-{}-session-changelog", group, topic);
  WEIR_TRY_ASSIGN(const auto found, describe_if_exists(log.admin(), changelog));
  if (!found.has_value()) {
    return Error(Errc::kNotFound,
                 fmt::format("group {} has no session state for topic {}: topic {} does not exist",
                             group, topic, changelog));
  }
  return StoreLocation{
      {session_store_name(group, changelog), "string", "bytes", changelog},
      StateDirectory::database_path(session_directory_path(options.state_dir, group, 0)),
      options.store.substr(topic.size() + 1)};
}

Result<StoreLocation> locate_in_plan(const RecordedPlan& plan, const std::string& name) {
  std::vector<std::string> names;
  for (const RecordedPlan::Store& store : plan.stores) {
    if (store.name == name) {
      return StoreLocation{store};
    }
    names.push_back(store.name);
  }
  for (const RecordedPlan::Lanes& lanes : plan.lanes) {
    if (lanes.changelog_topic.empty()) {
      continue;
    }
    if (lanes.name == name) {
      return StoreLocation{.store = {session_store_name(plan.application_id, lanes.changelog_topic),
                                     lanes.session_layout.empty() ? "string" : lanes.session_layout,
                                     lanes.state_serde, lanes.changelog_topic, lanes.session_layout,
                                     lanes.state_layout},
                           .session_value = std::string(kTypedStateName)};
    }
    names.push_back(lanes.name);
  }
  if (name.empty()) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("name a store of application {}; its stores: {}", plan.application_id,
                             fmt::join(names, ", ")));
  }
  return Error(Errc::kNotFound, fmt::format("application {} has no store {}; its stores: {}",
                                            plan.application_id, name, fmt::join(names, ", ")));
}

}  // namespace

Result<StoreLocation> locate_store(Backend& log, FileSystem& files,
                                   const StoreReader::Options& options) {
  if (options.store.find('/') != std::string::npos) {
    return locate_session_value(log, options);
  }
  const std::string& id = options.application_id;
  const std::string folder = StateDirectory::path_of(options.state_dir, id);
  PlanRegistry registry(log, id);
  WEIR_TRY(registry.load());
  WEIR_TRY_ASSIGN(const std::optional<RecordedPlan> in_log, registry.plan(id));
  WEIR_TRY_ASSIGN(const std::optional<RecordedPlan> local, read_plan_file(files, folder));
  if (!in_log.has_value() && !local.has_value()) {
    WEIR_TRY_ASSIGN(const std::vector<std::string> ids,
                    list_applications(log, files, options.state_dir));
    return Error(Errc::kNotFound,
                 fmt::format("no application {} has state in {}; there {}{}", id, options.state_dir,
                             ids.empty() ? "is none" : "are: ", fmt::join(ids, ", ")));
  }
  WEIR_TRY_ASSIGN(StoreLocation location,
                  locate_in_plan(in_log.has_value() ? *in_log : *local, options.store));
  if (local.has_value() && !registry.is_stale(*local, location.store.changelog_topic)) {
    location.database_path = StateDirectory::database_path(folder);
  }
  return location;
}

}  // namespace weir::internal
