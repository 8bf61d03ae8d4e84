#pragma once

#include "tests/event_time/interrupted_backend.h"

#include <weir/log/embedded_log.h>
#include <weir/operators/app.h>
#include <weir/operators/session.h>
#include <weir/runtime/rng.h>
#include <weir/runtime/testing/manual_clock.h>
#include <weir/runtime/testing/manual_executor.h>
#include <weir/runtime/testing/memory_file_system.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace weir::test::event_time {

using Settings = std::map<std::string, std::string>;

// The last midnight before the start of a ManualClock.
inline constexpr Timestamp kMidnight = 1'699'920'000'000;

inline constexpr const char* kSessionGroup = "sessions";  // of Deployment::Options::open_sessions

// Instances of one application on an EmbeddedLog in memory.
class Deployment final : public Backend {
 public:
  struct Options {
    std::uint64_t seed = 1;
    // Real threads and the system's clock. Otherwise step() runs everything on a manual clock.
    bool has_threads = false;
    // Sources fetch little at a time and stall at random, and instances run at different speeds.
    bool is_uneven = false;
    std::size_t fetch_bytes_max = SIZE_MAX;  // of a partition, unless `is_uneven`
    // Other instances run inside the calls that an instance makes to the log. Not with threads.
    bool is_interrupted = false;
    bool is_shared = false;  // the log claims that other processes use it, as Kafka does
    internal::PassSet passes = {};
    // Runs in each step, after the instances and before the log's own work.
    std::function<Status()> each_step = {};
    // If set, each instance also runs the session processor that it opens. Not with threads.
    std::function<Result<std::unique_ptr<SessionProcessor>>(Backend&, const Environment&,
                                                            const AppOptions&)>
        open_sessions = {};
  };
  // What happens to an instance inside one of its next calls to the log. All but kLives require
  // Options::is_interrupted.
  enum class Fate {
    kLives,
    kDies,   // as by `kill -9`: its transactions stay open, and its groups wait for it
    kHangs,  // until the other instances have taken its tasks
  };
  struct Instance {
    std::unique_ptr<InterruptedBackend> backend;  // null unless Options::is_interrupted
    std::unique_ptr<App> app;
    std::unique_ptr<SessionProcessor> sessions;
    Fate fate = Fate::kLives;
    int calls_left = 0;       // see kill_at()
    bool is_running = false;  // the caller is inside one of its functions

    bool is_dead() const { return backend != nullptr && backend->is_dead(); }
  };
  static constexpr Duration kStep = std::chrono::milliseconds(20);

  Deployment(const Options& options, std::function<Topology()> topology);

  // `name` names the instance's state directory.
  Status start(const std::string& name, const Settings& settings, Fate fate = Fate::kLives);
  Status stop(const std::string& name, Fate fate = Fate::kLives);
  // Destroys the instance, which aborts its transactions and leaves its groups.
  void crash(const std::string& name);
  // Steps until the instance has met its fate.
  Status interrupt(const std::string& name, Fate fate);
  // The instance dies in that one of its next writes and commits, counted from 1.
  void kill_at(const std::string& name, int call) { instances_.at(name).calls_left = call; }
  const std::map<std::string, Instance>& instances() const { return instances_; }

  Status step(std::int64_t steps = 1);
  // Errors: an instance's, or kTimedOut with `what` and the metrics that show what tasks wait for.
  Status step_until(std::string_view what, const std::function<Result<bool>()>& done);
  Status drain();
  // Steps until no group has a member and no transaction is open. Requires: no instance.
  Status await_departures();
  // Requires: one instance.
  Status finish_input();
  // The sum over all instances and labels.
  double metric(std::string_view name) const;
  // The log without the effects of Options::is_uneven.
  Backend& log() { return *log_; }

  Admin& admin() override { return log_->admin(); }
  Result<std::unique_ptr<RecordSource>> make_source(const SourceOptions& options) override;
  Result<std::unique_ptr<RecordSink>> make_sink(const SinkOptions& options) override {
    return log_->make_sink(options);
  }
  Result<std::unique_ptr<Group>> make_group(const std::string& id) override {
    return log_->make_group(id);
  }
  Result<std::unique_ptr<Group>> make_group_member(const std::string& id,
                                                   const GroupOptions& options) override;
  bool is_shared() const override { return options_.is_shared; }

 private:
  Environment environment();
  Status create_process_ids(const AppOptions& options);
  Status run(Instance& instance, const std::function<Status()>& work);
  Status step_instances();
  void on_call(Instance& instance, InterruptedBackend::Call call);
  std::string describe_waits();

  Options options_;
  std::function<Topology()> topology_;
  Rng rng_;
  std::atomic<std::uint64_t> sources_{0};
  testing::ManualClock clock_;
  testing::MemoryFileSystem files_;
  testing::ManualExecutor manual_executor_{clock_};
  std::unique_ptr<Executor> thread_executor_;
  std::unique_ptr<log::EmbeddedLog> log_;
  std::vector<std::unique_ptr<InterruptedBackend>> dead_;  // they keep their connections open
  bool is_in_call_ = false;  // other instances are running inside a call
  Status failure_in_call_;
  std::map<std::string, Instance> instances_;
};

}  // namespace weir::test::event_time
