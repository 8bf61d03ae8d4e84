#include "tests/cluster/sim/fault_injector.h"

#include "log/storage/segment/segment.h"

namespace weir::log::sim {
namespace {

// Any byte but those of a batch's leader epoch. The CRC does not cover them, and a node notices
// their damage only when it scrubs a segment that has a checksum file.
std::size_t position_to_damage(Simulation& simulation, ByteView segment) {
  constexpr std::size_t kEpochBytes = 4;
  std::vector<ByteView> batches;
  for (ByteView rest = segment; !rest.empty(); rest.remove_prefix(batches.back().size())) {
    batches.push_back(rest.substr(0, read_batch_header(rest).value().size_bytes()));
  }
  const ByteView batch = simulation.pick(batches);
  const std::size_t span = simulation.percent(30) ? kBatchCrcStart : batch.size();
  const std::size_t at = simulation.rng().below(span - kEpochBytes);
  return static_cast<std::size_t>(batch.data() - segment.data()) +
         (at < kBatchLengthEnd ? at : at + kEpochBytes);
}

}  // namespace

FaultInjector::FaultInjector(SimCluster& cluster)
    : cluster_(cluster), simulation_(cluster.simulation()) {
  const auto sometimes = [this](std::uint64_t percent_max) {
    return static_cast<std::uint32_t>(simulation_.percent(40) ? simulation_.rng().below(percent_max)
                                                              : 0);
  };
  network_faults_ = {.loss_percent = sometimes(15),
                     .duplicate_percent = sometimes(20),
                     .late_percent = sometimes(5),
                     .delay = simulation_.percent(30) ? ms(30) : ms(1),
                     .reorders = simulation_.percent(50)};
  while (enabled_.empty()) {
    for (const auto fault :
         {&FaultInjector::crash, &FaultInjector::cut_power, &FaultInjector::stop_all,
          &FaultInjector::stop_in_operation, &FaultInjector::shut_down, &FaultInjector::pause,
          &FaultInjector::partition, &FaultInjector::jump_clock, &FaultInjector::slow_disk,
          &FaultInjector::fail_disk, &FaultInjector::fill_disk}) {
      if (simulation_.percent(45)) {
        enabled_.push_back(fault);
      }
    }
  }
}

void FaultInjector::inject() {
  (this->*simulation_.pick(enabled_))();
}

SimNode& FaultInjector::victim() {
  const NodeId controller = cluster_.controller();
  return controller != kNoNode && simulation_.percent(20) ? cluster_.node(controller)
                                                          : simulation_.pick(cluster_.nodes());
}

// Shorter or longer than the timeouts of the cluster.
Duration FaultInjector::length() {
  return simulation_.between(ms(1), simulation_.percent(40) ? ms(500) : ms(4000));
}

SimNode::Stop FaultInjector::any_stop() {
  return simulation_.percent(70) ? SimNode::Stop::kPowerCut : SimNode::Stop::kCrash;
}

void FaultInjector::stop(SimNode& node, SimNode::Stop how) {
  node.stop(how);
  simulation_.after(length(), [&node] { node.start(); });
}

void FaultInjector::stop_all() {
  if (simulation_.percent(40)) {
    for (SimNode& node : cluster_.nodes()) {
      stop(node, any_stop());
    }
  }
}

void FaultInjector::stop_in_operation() {
  victim().stop_at_operation(simulation_.rng().below(simulation_.percent(50) ? 20 : 150),
                             any_stop());
}

void FaultInjector::shut_down() {
  SimNode& node = victim();
  node.shut_down();
  simulation_.after(ms(200) + length(), [&node] { node.start(); });
}

void FaultInjector::pause() {
  SimNode& node = victim();
  simulation_.note(fmt::format("pause node {}", node.id()));
  node.set_paused(true);
  simulation_.after(length(), [this, &node] {
    simulation_.note(fmt::format("resume node {}", node.id()));
    node.set_paused(false);
  });
}

// Cuts some or all links of one node, in one direction or in both.
void FaultInjector::partition() {
  const NodeId node = victim().id();
  const std::uint64_t directions = simulation_.rng().below(4);
  const bool cuts_all = simulation_.percent(60);
  for (const SimNode& other : cluster_.nodes()) {
    if (other.id() == node || (!cuts_all && simulation_.percent(50))) {
      continue;
    }
    if (directions != 0) {
      simulation_.note(fmt::format("cut {} -> {}", node, other.id()));
      cluster_.network().cut(node, other.id());
    }
    if (directions != 1) {
      simulation_.note(fmt::format("cut {} -> {}", other.id(), node));
      cluster_.network().cut(other.id(), node);
    }
  }
  simulation_.after(ms(500) + length(), [this] {
    simulation_.note("reconnect");
    cluster_.network().reconnect();
  });
}

void FaultInjector::jump_clock() {
  SimNode& node = victim();
  const Duration error = simulation_.between(ms(-10'000), ms(10'000));
  simulation_.note(fmt::format("the clock of node {} is off by {} ms", node.id(), error / ms(1)));
  node.clock().set_wall_error(error);
}

void FaultInjector::slow_disk() {
  SimNode& node = victim();
  simulation_.note(fmt::format("slow down the disk of node {}", node.id()));
  node.disk().set_latency(simulation_.percent(50) ? ms(100) : ms(3000));
  simulation_.after(length(), [&node] { node.disk().set_latency(SimDisk::kUsualLatency); });
}

void FaultInjector::fail_disk() {
  victim().disk().fail_after(simulation_.rng().below(100));
}

void FaultInjector::fill_disk() {
  SimNode& node = victim();
  simulation_.note(fmt::format("fill the disk of node {}", node.id()));
  node.disk().set_full(true);
  simulation_.after(length(), [this, &node] {
    simulation_.note(fmt::format("free the disk of node {}", node.id()));
    node.disk().set_full(false);
  });
}

void FaultInjector::replace_disk() {
  SimNode& node = victim();
  node.stop(SimNode::Stop::kPowerCut);
  simulation_.note(fmt::format("replace the disk of node {}", node.id()));
  simulation_.count("replaced disks");
  node.replace_disk();
  simulation_.after(length(), [&node] { node.start(); });
}

// In a sealed segment that is committed and flushed, so that recovery does not rewrite it.
void FaultInjector::flip_bit(PartitionHistory& partition) {
  if (partition.is_deleted || partition.may_have_lost || !partition.is_durable ||
      partition.expires_deletions) {  // its repair may need an operator
    return;
  }
  SimNode& node = cluster_.node(simulation_.pick(partition.state.replicas));
  const std::shared_ptr<Partition> log = node.directory().partition(partition.name).value();
  const std::vector<std::shared_ptr<Segment>> segments = log->segments();
  if (segments.empty()) {
    return;
  }
  const Segment& segment = *simulation_.pick(segments);
  const Offset limit = std::min(log->recovery_point(), log->offsets().high_watermark);
  if (!segment.sealed() || segment.size_bytes() == 0 || segment.next_offset() > limit) {
    return;
  }
  const std::size_t position =
      position_to_damage(simulation_, read_file(node.disk(), segment.path(".log")).value());
  simulation_.note(
      fmt::format("flip a bit at {} of {} on node {}", position, segment.path(".log"), node.id()));
  simulation_.count("flipped bits");
  partition.has_flipped_bit = true;
  node.disk().flip_bit(segment.path(".log"), position,
                       static_cast<int>(simulation_.rng().below(8)));
}

}  // namespace weir::log::sim
