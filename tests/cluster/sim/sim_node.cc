#include "tests/cluster/sim/sim_node.h"

namespace weir::log::sim {

SimNode::SimNode(Simulation& simulation, SimNetwork& network, Options options)
    : simulation_(simulation),
      network_(network),
      options_(std::move(options)),
      clock_(simulation),
      disk_(std::make_unique<SimDisk>(simulation)) {}

LogDirectoryOptions SimNode::directory_options() {
  LogDirectoryOptions options = options_.directory;
  options.files = disk_.get();
  options.clock = &clock_;
  options.tiering.downloads = [this]() -> Executor& { return *threads_[kBackground]; };
  options.seed = simulation_.rng().next();
  return options;
}

bool SimNode::open_directory() {
  Result<std::unique_ptr<LogDirectory>> opened = LogDirectory::open(kDataPath, directory_options());
  if (opened.ok()) {
    directory_ = *std::move(opened);
    const Uuid found = directory_->directory_id();
    WEIR_SIM_CHECK(simulation_, std::exchange(directory_id_, found).value_or(found) == found,
                   "no crash damages the write-ahead log", "node {} has a new directory id", id());
    return true;
  }
  simulation_.note(fmt::format("node {} cannot start: {}", id(), opened.error().to_string()));
  WEIR_SIM_CHECK(simulation_, disk_->power_is_off() || disk_->has_failed() || disk_->is_full(),
                 "a node with a working disk starts", "node {}: {}", id(),
                 opened.error().to_string());
  end_process(disk_->power_is_off() ? stop_at_operation_ : Stop::kCrash);
  restart_soon();
  return false;
}

void SimNode::start() {
  if (is_up()) {
    return;
  }
  simulation_.note(fmt::format("start node {}", id()));
  simulation_.set_speaker(id());
  ++life_;
  if (!open_directory()) {
    return;
  }
  has_started_quorum_ = has_failed_ = may_close_ = is_ending_ = false;
  start_threads();
  transport_ = std::make_unique<SimTransport>(network_, [this] { return !is_alive(); });
  cluster_ = std::make_unique<ClusterNode>(
      *directory_,
      ClusterNode::Ports{*transport_, *threads_[kControl], *threads_[kReplication],
                         *threads_[kCoordination], *threads_[kMaintenance],
                         [this](const Error& cause) { on_failure(cause); }},
      options_.config);
  broker_ = Broker::create(*directory_, {*threads_[kStorage], *threads_[kRequests]},
                           {.cluster = cluster_.get()});
  options_.on_step(*this);
}

void SimNode::start_threads() {
  for (const Thread thread : {kControl, kReplication, kCoordination, kMaintenance, kStorage,
                              kRequests, kDisk, kBackground}) {
    threads_.push_back(std::make_shared<SimThread>(
        simulation_, clock_,
        [this, thread](Executor::Task task) { run(thread, std::move(task)); }));
  }
  disk_->complete_on(threads_[kDisk].get());
  repeat(
      [this] {
        directory_->checkpoint().ignore("the node notices a failed disk itself");
        return simulation_.between(ms(300), ms(4000));
      },
      simulation_.between(ms(10), ms(2000)));
  repeat([this] { return std::min(directory_->cleaner_step(), ms(1000)); }, ms(500));
  repeat([this] { return std::min(directory_->scrub_step(), ms(1000)); }, ms(700));
  if (options_.directory.tiering.connect) {
    repeat([this] { return directory_->tiering().step(); }, ms(0));
  }
}

void SimNode::repeat(const std::function<Duration()>& step, Duration delay) {
  threads_[kBackground]->post_after(std::max(delay, ms(2)), [this, step] { repeat(step, step()); });
}

void SimNode::run(Thread thread, Executor::Task task) {
  simulation_.set_speaker(id());
  task();
  task = nullptr;  // it must not outlive the process
  has_started_quorum_ = has_started_quorum_ || (thread == kControl && !has_failed_);
  options_.on_step(*this);
  if (disk_->power_is_off()) {
    stop(stop_at_operation_);
    restart_soon();
  } else if (has_failed_) {
    stop(Stop::kCrash);
    restart_soon();
  } else if (may_close_) {
    close();
  }
}

void SimNode::on_failure(const Error& cause) {
  simulation_.note(fmt::format("node {} fails: {}", id(), cause.to_string()));
  WEIR_SIM_CHECK(simulation_, is_ending_ || disk_->power_is_off() || disk_->has_failed(),
                 "a node stops only for a disk error", "node {}: {}", id(), cause.to_string());
  has_failed_ = true;
}

void SimNode::restart_soon() {
  simulation_.after(simulation_.between(ms(10), ms(1500)), [this, life = life_] {
    if (life == life_) {
      start();
    }
  });
}

void SimNode::stop(Stop how) {
  if (is_up()) {
    simulation_.note(
        fmt::format("{} node {}", how == Stop::kCrash ? "crash" : "cut the power of", id()));
    simulation_.count(how == Stop::kCrash ? "crashes" : "power cuts");
    end_process(how);
  }
}

void SimNode::stop_at_operation(std::uint64_t skipped, Stop how) {
  stop_at_operation_ = how;
  disk_->cut_power_at(skipped);
}

void SimNode::shut_down() {
  if (is_up() && !std::exchange(is_shutting_down_, true)) {
    simulation_.note(fmt::format("shut down node {}", id()));
    cluster_->shut_down([this] { may_close_ = true; });
  }
}

void SimNode::close() {
  broker_.reset();
  cluster_.reset();
  disk_->complete_on(nullptr);
  const Status closed = directory_->close();
  WEIR_SIM_CHECK(
      simulation_, closed.ok() || disk_->power_is_off() || disk_->has_failed() || disk_->is_full(),
      "a node with a working disk closes cleanly", "node {}: {}", id(), closed.error().to_string());
  simulation_.note(fmt::format("node {} has shut down", id()));
  simulation_.count("controlled shutdowns");
  end_process(disk_->power_is_off() ? stop_at_operation_ : Stop::kCrash);
}

// The disk stops first, so that no destructor can write to it.
void SimNode::end_process(Stop how) {
  simulation_.set_speaker(id());
  is_ending_ = true;
  is_shutting_down_ = false;
  const LogLevel level = log_level();
  set_log_level(LogLevel::kOff);
  disk_->cut_power_at(0);
  broker_.reset();
  cluster_.reset();
  disk_->complete_on(nullptr);
  for (const auto& thread : threads_) {
    thread->stop();
  }
  directory_.reset();
  threads_.clear();
  set_log_level(level);
  disk_->forget_failure();
  if (how == Stop::kCrash) {
    disk_->process_crash();
  } else {
    disk_->power_cut();
  }
}

void SimNode::set_paused(bool is_paused) {
  for (const auto& thread : threads_) {
    thread->set_paused(is_paused);
  }
}

}  // namespace weir::log::sim
