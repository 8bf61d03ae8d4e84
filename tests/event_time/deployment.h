#pragma once

#include <weir/log/embedded_log.h>
#include <weir/operators/app.h>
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

namespace weir::test::event_time {

using Settings = std::map<std::string, std::string>;

// The last midnight before the start of a ManualClock.
inline constexpr Timestamp kMidnight = 1'699'920'000'000;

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
  };
  static constexpr Duration kStep = std::chrono::milliseconds(20);

  Deployment(const Options& options, std::function<Topology()> topology);

  // `name` names the instance's state directory.
  Status start(const std::string& name, const Settings& settings);
  Status stop(const std::string& name);
  void crash(const std::string& name) { apps_.erase(name); }
  const std::map<std::string, std::unique_ptr<App>>& instances() const { return apps_; }

  Status step(std::int64_t steps = 1);
  // Errors: an instance's, or kTimedOut with `what` and the metrics that show what tasks wait for.
  Status step_until(std::string_view what, const std::function<Result<bool>()>& done);
  Status drain();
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
                                                   const GroupOptions& options) override {
    return log_->make_group_member(id, options);
  }

 private:
  Environment environment();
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
  std::map<std::string, std::unique_ptr<App>> apps_;
};

}  // namespace weir::test::event_time
