#include "log/cluster/controller/survivor_image.h"
#include "log/cluster/raft/formation.h"
#include "log/cluster/raft/quorum_disk.h"
#include "log/directory/directory_owner.h"
#include "log/directory/latest_image.h"
#include "log/directory/membership.h"

#include <weir/log/cluster_admin.h>

#include <fmt/format.h>

namespace weir::log {
namespace {

// Reads the directory of a stopped node, and replaces its metadata log with a snapshot.
class ClusterRecoverer {
 public:
  explicit ClusterRecoverer(LogDirectory& directory)
      : directory_(directory),
        store_(directory.metadata_store()),
        disk_(*directory.options().files, store_),
        self_{directory.node_id(), directory.directory_id()},
        applied_(directory.metadata().read([](const MetadataImage& image) { return image; })) {}

  Result<ClusterRecovery> run(const ClusterRecoveryOptions& options) {
    WEIR_TRY_ASSIGN(const RaftLog log, disk_.load_log());
    WEIR_TRY_ASSIGN(latest_, read_latest_image(directory_));
    if (log.voters().empty() || latest_.broker(self_.id) == nullptr) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("{} has never joined the cluster {:?}, so it has none of its data; "
                               "use the directory of another node",
                               directory_.layout().root, directory_.cluster_id()));
    }
    ClusterRecovery found{directory_.cluster_id(), self_.id, log.last_epoch().value(), log.end()};
    for (const auto& [name, topic] : latest_.topics()) {
      for (std::int32_t i = 0; i < topic.partitions; ++i) {
        WEIR_TRY_ASSIGN(SurvivingPartition partition, inspect(topic, PartitionId(i)));
        found.partitions.push_back(std::move(partition));
      }
    }
    if (options.execute) {
      WEIR_TRY(replace_metadata(log));
      // With fewer than min.insync.replicas, the node itself would never commit these records.
      for (const std::shared_ptr<ReplicaLog>& replica : replicas_) {
        replica->advance_high_watermark(replica->offsets().log_end);
      }
    }
    return found;
  }

 private:
  Result<SurvivingPartition> inspect(const TopicImage& topic, PartitionId index) {
    using Copy = SurvivingPartition::Copy;
    const TopicPartition name{topic.name, index};
    const bool is_in_sync = survivor_.is_in_sync(topic, index);
    if (!survivor_.is_stored(topic, index)) {
      return is_in_sync ? SurvivingPartition{name, Copy::kInSync, Offset(0)}
                        : SurvivingPartition{name};
    }
    Result<std::shared_ptr<ReplicaLog>> replica = directory_.replica_store().open(name, topic.id);
    if (!replica.ok()) {
      return std::move(replica).error().with_context(
          fmt::format("read {}; repair it with `weir log recover`", name.to_string()));
    }
    replicas_.push_back(*replica);
    return SurvivingPartition{name, is_in_sync ? Copy::kInSync : Copy::kBehind,
                              (*replica)->offsets().log_end};
  }

  // The formation changes first. The snapshot then takes effect atomically, so a crash never leaves
  // a node that could elect itself among the former voters.
  Status replace_metadata(const RaftLog& log) {
    Rng rng(entropy_seed());
    const Result<ElectionState> election = disk_.load_election(log);
    if (!election.ok() && election.error().code() != Errc::kCorrupt) {
      return election.status();
    }
    const LeaderEpoch epoch =
        std::max(log.last_epoch(), election.ok() ? election->epoch : LeaderEpoch(0)).next();
    WEIR_TRY(disk_.join(election.ok() ? successor_of(disk_.formation(), rng) : rng.uuid()));
    WEIR_TRY(disk_.save({epoch}));
    const Timestamp now = directory_.clock().now();
    return store_
        .install_snapshot({log.end().next(), epoch},
                          encode_snapshot(survivor_.records(now), now, now, {only_voter(log)}))
        .status();
  }

  // The node corrects its address when it leads.
  Voter only_voter(const RaftLog& log) const {
    if (const Voter* const recorded = find_voter(log.voters(), self_.id)) {
      return {self_, recorded->host, recorded->port};
    }
    const std::vector<Endpoint>& endpoints = latest_.broker(self_.id)->endpoints;
    return endpoints.empty() ? Voter{self_, "", 0}
                             : Voter{self_, endpoints.back().host, endpoints.back().port};
  }

  LogDirectory& directory_;
  MetadataStore& store_;
  QuorumDisk disk_;
  const VoterKey self_;
  const MetadataImage applied_;
  MetadataImage latest_;
  const control::SurvivorImage survivor_{self_, applied_, latest_};
  std::vector<std::shared_ptr<ReplicaLog>> replicas_;
};

}  // namespace

Result<ClusterRecovery> recover_cluster(const std::string& path,
                                        const ClusterRecoveryOptions& options) {
  LogDirectoryOptions opening;
  opening.files = options.files != nullptr ? options.files : &posix_file_system();
  opening.clock = &system_clock();
  opening.seed = entropy_seed();
  const DirectoryLayout layout(path);
  WEIR_TRY(check_owner(*opening.files, layout, /*read_only=*/true));
  WEIR_TRY_ASSIGN(opening.membership, read_membership(*opening.files, layout));
  if (!opening.membership) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("{} is not the directory of a cluster node; after a crash, use `weir "
                             "log recover`",
                             layout.root));
  }
  WEIR_TRY_ASSIGN(const auto directory, LogDirectory::open(layout.root, opening));
  Result<ClusterRecovery> recovery = ClusterRecoverer(*directory).run(options);
  const Status closed = directory->close();
  return recovery.ok() && !closed.ok() ? closed.error() : std::move(recovery);
}

}  // namespace weir::log
