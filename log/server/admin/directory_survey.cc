#include "log/client/embedded/embedded_log_state.h"
#include "log/server/admin/backend_survey.h"
#include "log/server/admin/group_queries.h"

namespace weir::log::admin {
namespace {

// A data directory, described as a cluster of one node.
class DirectorySurvey final : public BackendSurvey {
 public:
  DirectorySurvey(EmbeddedLog& log, LogDirectory& directory)
      : BackendSurvey(log), log_(log), directory_(directory) {}

  Result<ClusterState> cluster() override {
    return ClusterState{.cluster_id = directory_.cluster_id(),
                        .controller = kNodeId,
                        .nodes = {{.id = kNodeId,
                                   .address = directory_.layout().root,
                                   .role = NodeState::Role::kVoter,
                                   .metadata_lag = 0}}};
  }

  Result<std::vector<PartitionState>> partitions(const std::string& topic) override {
    WEIR_TRY_ASSIGN(std::vector<PartitionState> states, BackendSurvey::partitions(topic));
    for (PartitionState& state : states) {
      state.leader = kNodeId;
      state.isr = std::vector<std::int32_t>(1, kNodeId);
      state.replicas = state.isr;
      state.min_isr = 1;
    }
    return states;
  }

  std::vector<Result<Offset>> offsets(Partitions states, SurveyedOffset which) override {
    std::vector<Result<Offset>> results;
    results.reserve(states.size());
    for (const PartitionState* state : states) {
      results.push_back(offset_of(state->name, which));
    }
    return results;
  }

  ByNode<ServerUsage> usage() override {
    Result<ServerUsage> own = LogMonitor::open(log_)->read(std::chrono::seconds(2));
    if (own.ok()) {
      own->has_activity = true;  // without a server there are no Kafka clients to miss
    }
    ByNode<ServerUsage> all;
    all.emplace(kNodeId, std::move(own));
    return all;
  }

  Result<GroupListing> list_groups() override {
    WEIR_TRY(directory_.refresh());
    WEIR_TRY_ASSIGN(const std::vector<ListedGroup> all, directory_.groups().list());
    GroupListing listing;
    for (const ListedGroup& listed : all) {
      const char* const type = listed.type == GroupType::kShare     ? "share"
                               : listed.type == GroupType::kClassic ? "classic"
                                                                    : "consumer";
      listing.groups.push_back({{listed.group,
                                 std::string(group_state_name(listed.state)),
                                 listed.protocol_type,
                                 "",
                                 -1,
                                 {}},
                                type,
                                kNodeId});
    }
    return listing;
  }

  void describe_groups(std::span<SurveyedGroup> groups) override {
    BackendSurvey::describe_groups(groups);
    const std::unique_ptr<GroupAdmin> typed = GroupAdmin::open(log_);
    for (SurveyedGroup& group : groups) {
      if (group.type == "share" && group.failure.ok()) {
        set_share_positions(group, typed->share_offsets(group.description.group_id));
      }
    }
  }

 private:
  Result<Offset> offset_of(const TopicPartition& name, SurveyedOffset which) {
    // The first append creates the folder. An open partition costs memory, so the others stay closed.
    const Result<FileInfo> folder =
        directory_.options().files->info(join_path(directory_.layout().log, name.to_string()));
    if (!folder.ok() && folder.error().code() == Errc::kNotFound) {
      return Offset(0);
    }
    WEIR_TRY_ASSIGN(const std::shared_ptr<Partition> local, directory_.partition(name));
    WEIR_TRY(directory_.refresh_partition(*local));
    const PartitionOffsets at = local->offsets();
    if (which == SurveyedOffset::kHighWatermark) {
      return at.high_watermark;
    }
    if (at.log_start == Offset(0)) {
      return at.log_start;  // a read-only process would read a file for each view
    }
    const std::shared_ptr<PartitionView> view = directory_.tiering().view(local);
    return which == SurveyedOffset::kLogStart ? view->offsets().log_start
                                              : view->tier_offsets().local_start;
  }

  EmbeddedLog& log_;
  LogDirectory& directory_;
};

}  // namespace
}  // namespace weir::log::admin

namespace weir::log {

std::unique_ptr<LogSurvey> LogSurvey::of_directory(EmbeddedLog& log) {
  return std::make_unique<admin::DirectorySurvey>(log, *log.state_->directory);
}

}  // namespace weir::log
