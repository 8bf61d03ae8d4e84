#pragma once

#include "apps/lib/report/finding.h"
#include "apps/lib/report/group_offsets.h"
#include "apps/lib/report/json.h"
#include "apps/lib/report/log_access.h"

#include <weir/operators/application_state.h>

#include <map>
#include <optional>
#include <string>
#include <vector>

// What an application has recorded in the log and in its state directory. It need not be running.

namespace weir::report {

// Whether an application runs, as the console shows it.
struct AppCondition {
  std::string state = "NOT_RUNNING";
  bool is_running = false;
  std::optional<std::string> holder = {};  // who runs it
  std::optional<Finding> problem = {};     // why it does not process its input
};

struct AppSummary {
  std::string id = {};
  Status damage = {};  // why its plan cannot be read; the other fields are then empty
  AppCondition condition = {};
  std::int32_t tasks = 0;
  std::vector<std::string> input_topics = {};
  std::vector<std::string> stores = {};
};
Result<AppSummary> read_app_summary(const LogAccess& log, const std::string& id);
Json app_summary_json(const AppSummary& app);

struct AppReport {
  struct Topic {
    std::string name;
    std::string kind;                        // input, output, changelog, repartition, dead letters
    std::optional<std::int32_t> partitions;  // nullopt: does not exist
  };
  ApplicationPlan plan;
  AppCondition condition;
  std::vector<Topic> topics;
  std::vector<std::pair<std::string, std::vector<GroupLag>>> lags;  // by group
  // Partitions with records but no committed offset, which `lags` omits.
  std::map<TopicPartition, std::int64_t> unstarted;
  std::vector<TaskTime> tasks;
  // What weir.upgrade.accept=split: can do for a sub-topology whose inputs have grown.
  struct Split {
    std::string topic;
    std::int32_t tasks = 0;
  };
  std::map<std::size_t, Split> splits;  // by sub-topology
};
Result<AppReport> read_app_report(const LogAccess& log, const std::string& id);
Json app_report_json(const AppReport& all);

// As remote_members(), for all groups of the application.
Result<std::optional<std::string>> remote_instances(const LogAccess& log,
                                                    const ApplicationPlan& plan);

}  // namespace weir::report
