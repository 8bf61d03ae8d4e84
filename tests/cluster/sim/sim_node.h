#pragma once

#include "log/cluster/node/cluster_node.h"
#include "log/server/broker/broker.h"
#include "tests/cluster/sim/sim_disk.h"
#include "tests/cluster/sim/sim_network.h"
#include "tests/cluster/sim/sim_thread.h"

namespace weir::log::sim {

inline constexpr const char* kDataPath = "data";

// A machine with a disk and a clock, and the process that runs the production classes on it. If the
// process stops because of its disk, the machine starts it again.
class SimNode {
 public:
  enum class Stop { kCrash, kPowerCut };
  struct Options {
    NodeConfig config;
    LogDirectoryOptions directory;  // with the membership; the ports are set here
    // Called after each task, and after a start before the first task.
    std::function<void(SimNode&)> on_step;
  };

  SimNode(Simulation& simulation, SimNetwork& network, Options options);
  ~SimNode() { end_process(Stop::kCrash); }
  SimNode(const SimNode&) = delete;
  SimNode& operator=(const SimNode&) = delete;

  // Each of these does nothing if it does not apply to the current state.
  void start();
  void stop(Stop how);
  // Stops during the disk operation after `skipped` others, which may be part of the next start.
  void stop_at_operation(std::uint64_t skipped, Stop how);
  // A controlled shutdown. The node is down some time later.
  void shut_down();
  void set_paused(bool is_paused);
  // Requires: the node is down.
  void replace_disk() {
    disk_ = std::make_unique<SimDisk>(simulation_);
    directory_id_.reset();
  }

  NodeId id() const { return options_.directory.membership->node_id; }
  const NodeConfig& config() const { return options_.config; }
  bool is_up() const { return cluster_ != nullptr; }
  // Whether its messages still leave the machine.
  bool is_alive() const { return is_up() && !is_ending_ && !disk_->power_is_off(); }
  bool has_failed() const { return has_failed_; }
  bool is_shutting_down() const { return is_shutting_down_; }
  // The number of the current or last process.
  std::int32_t life() const { return life_; }
  SimDisk& disk() { return *disk_; }
  SimClock& clock() { return clock_; }
  // The options with which the next process opens its directory.
  LogDirectoryOptions directory_options();

  // These require is_up().
  LogDirectory& directory() { return *directory_; }
  ClusterNode& cluster() { return *cluster_; }
  Broker& broker() { return *broker_; }
  bool has_started_quorum() const { return has_started_quorum_; }

 private:
  enum Thread {
    kControl,
    kReplication,
    kCoordination,
    kMaintenance,
    kStorage,
    kRequests,
    kDisk,
    kBackground
  };

  bool open_directory();
  void start_threads();
  void run(Thread thread, Executor::Task task);
  void repeat(const std::function<Duration()>& step, Duration delay);
  void on_failure(const Error& cause);
  void close();
  void end_process(Stop how);
  void restart_soon();

  Simulation& simulation_;
  SimNetwork& network_;
  const Options options_;
  SimClock clock_;
  std::unique_ptr<SimDisk> disk_;
  std::optional<Uuid> directory_id_;
  std::int32_t life_ = 0;
  Stop stop_at_operation_ = Stop::kPowerCut;

  std::vector<std::shared_ptr<SimThread>> threads_;  // by Thread
  std::unique_ptr<SimTransport> transport_;
  std::unique_ptr<LogDirectory> directory_;
  std::unique_ptr<ClusterNode> cluster_;
  std::unique_ptr<Broker> broker_;
  bool has_started_quorum_ = false;
  bool has_failed_ = false;
  bool is_shutting_down_ = false;
  bool may_close_ = false;
  bool is_ending_ = false;
};

}  // namespace weir::log::sim
