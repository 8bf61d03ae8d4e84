#include "log/cluster/node/backup_hold.h"

#include "log/cluster/node/cluster_node.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::log {

void BackupHold::hold(const Cut& cut, Done done) {
  node_.context().control.post([self = shared_from_this(), cut, then = std::move(done)] {
    cut->report().metadata_applied = self->node_.quorum().applied_offset().value();
    self->node_.context().replication.post([self, cut, then] { then(self->begin(cut)); });
  });
}

Status BackupHold::begin(const Cut& cut) {
  const NodeContext& context = node_.context();
  if (!node_.is_ready()) {
    return Error(Errc::kUnavailable, "the node has not joined its cluster yet");
  }
  if (holder_ != nullptr) {
    return Error(Errc::kUnavailable, "another backup is taking its cut");
  }
  holder_ = cut;
  context.replication.post_after(
      kDurationMax,
      [self = shared_from_this(), weak = std::weak_ptr(cut)] { self->end(weak.lock()); });
  for (std::shared_ptr<ReplicaView>& view : node_.replicas().hold_high_watermarks()) {
    if (view->has_current_high_watermark() && view->check_log_start().ok()) {
      cut->add(context.directory, std::move(view));
    }
  }
  return {};
}

bool BackupHold::end(const Cut& cut) {
  if (cut == nullptr || cut != holder_) {
    return false;
  }
  holder_.reset();
  node_.replicas().release_high_watermarks();
  return true;
}

void BackupHold::confirm(const Cut& cut, Done done) {
  node_.context().replication.post([self = shared_from_this(), cut, then = std::move(done)] {
    if (!self->end(cut)) {
      then(Error(Errc::kUnavailable, "the cut took longer than a second; a node may be slow"));
      return;
    }
    self->node_.context().control.post([self, cut, then] {
      self->describe_metadata(*cut);
      then(Status());
    });
  });
}

void BackupHold::describe_metadata(backup::PinnedCut& cut) const {
  constexpr std::size_t kLineageBytes = 8;  // of the formation id; a recovery keeps them
  const NodeContext& context = node_.context();
  LogDirectory& directory = context.directory;
  const Uuid formation = context.messenger.formation();
  backup::NodeReport& report = cut.report();
  report.source =
      fmt::format("{}/{}", directory.cluster_id(),
                  hex_text({reinterpret_cast<const char*>(formation.bytes.data()), kLineageBytes}));
  report.node_id = context.id();
  report.is_voter = node_.quorum().is_voter();
  report.voters = node_.voter_ids();
  report.metadata_end =
      std::max(directory.metadata_store().log().offsets().log_end, node_.quorum().applied_offset())
          .value();
  cut.add_metadata(directory);
}

}  // namespace weir::log
