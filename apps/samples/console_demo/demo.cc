#include "apps/samples/console_demo/demo.h"

#include "apps/lib/cli/log_handle.h"
#include "apps/lib/cli/stop_signal.h"
#include "apps/samples/console_demo/shop.h"
#include "apps/samples/console_demo/traffic.h"

#include <weir/console/console.h>
#include <weir/operators/app.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cmath>

namespace weir::console_demo {
namespace {

constexpr auto kStep = std::chrono::milliseconds(20);
constexpr auto kStopDeadline = std::chrono::seconds(10);
constexpr Timestamp kMinuteMs = 60'000;

class Demo {
 public:
  Demo(const DemoOptions& options, cli::LogHandle& handle, const std::atomic<bool>& is_stopping)
      : options_(options), log_(handle), is_stopping_(is_stopping) {}

  Status run(const ConsoleOptions& settings) {
    WEIR_TRY_ASSIGN(traffic_, Traffic::open(log_.backend()));
    WEIR_TRY_ASSIGN(const PartitionOffsets stored, log_.admin().offsets({kOrders, PartitionId(0)}));
    const bool is_new = stored.high_watermark == Offset(0);
    if (is_new) {
      const Timestamp minute = system_clock().now() / kMinuteMs * kMinuteMs;
      WEIR_TRY(traffic_->write_history(options_.start_time.value_or(minute - (3 * kMinuteMs))));
    }
    WEIR_TRY(start_pipeline());
    WEIR_TRY(start_sessions());
    WEIR_TRY_ASSIGN(const auto web, Console::start(log_.backend(), settings, scope()));
    Status worked = catch_up(is_new);
    if (worked.ok() && !is_stopping_) {
      cli::Output().line("console on " + web->url());
      worked = run_live();
    }
    const Status closed = sessions_->close(SessionEngine::Close::kDrainRunning, kStopDeadline);
    const Status stopped = pipeline_->stop(kStopDeadline);
    WEIR_TRY(std::move(worked));
    return closed.ok() ? stopped : closed;
  }

 private:
  ConsoleScope scope() {
    ConsoleScope shown{
        .apps = {pipeline_.get()}, .processors = {sessions_.get()}, .program = kProgram};
    if (!log_.bootstrap_servers().empty()) {
      shown.cluster = {log_.cluster_id(), log_.bootstrap_servers(), log_.kafka_options()};
    }
    return shown;
  }

  Status start_pipeline() {
    AppOptions sales;
    sales.application_id = "sales";
    sales.state_dir = log_.state_directory();
    sales.deserialization_exception_handler = "continue";
    sales.dead_letter_topic = kOrderLetters;
    pipeline_ = std::make_unique<App>(sales_topology(), sales, log_.backend(),
                                      Environment{system_clock(), posix_file_system(), *executor_});
    return pipeline_->start();
  }

  Status start_sessions() {
    SessionProcessorOptions shipping;
    shipping.group = "shipping";
    shipping.topics = {kShipments};
    shipping.outputs = {kLabels};
    shipping.dead_letter_topic = kShipmentLetters;
    shipping.state_dir = log_.state_directory();
    shipping.lanes.commit_interval = std::chrono::milliseconds(200);
    shipping.lanes.retry = {.backoff_base = std::chrono::milliseconds(100),
                            .backoff_max = std::chrono::seconds(10),
                            .attempts_max = 0,
                            .elapsed_max = {}};
    WEIR_TRY_ASSIGN(sessions_, SessionProcessor::open(log_.backend(), system_clock(),
                                                      std::move(shipping), ship));
    return {};
  }

  Status step() {
    WEIR_TRY(log_.failure());
    WEIR_TRY(pipeline_->error());
    return sessions_->run_once(kStep);
  }

  // Whether every shipment of the history has been handled, and partition 1 committed to its end.
  Result<bool> has_shipped_history() {
    const SessionCounts counts = sessions_->counts();
    if (counts.handled < Traffic::kHistoryShipments ||
        counts.dead_letters < Traffic::kHistoryDeadLetters) {
      return false;
    }
    const TopicPartition unblocked{kShipments, PartitionId(1)};
    WEIR_TRY_ASSIGN(const PartitionOffsets end, log_.admin().offsets(unblocked));
    WEIR_TRY_ASSIGN(const auto committed, log_.admin().group_offsets("shipping"));
    return std::ranges::any_of(committed, [&](const PartitionOffset& one) {
      return one.first == unblocked && one.second.offset == end.high_watermark;
    });
  }

  Status catch_up(bool has_new_history) {
    WEIR_TRY_ASSIGN(const auto drain, pipeline_->watch_drain());
    bool is_drained = false;
    bool is_shipped = !has_new_history;
    while (!is_stopping_ && !(is_drained && is_shipped)) {
      WEIR_TRY(step());
      WEIR_TRY_ASSIGN(is_drained, drain->done());
      if (!is_shipped) {
        WEIR_TRY_ASSIGN(is_shipped, has_shipped_history());
      }
    }
    return {};
  }

  Status run_live() {
    using Seconds = std::chrono::duration<double>;
    const MonotonicTime began = system_clock().monotonic();
    double due = 0;
    for (double elapsed = 0; !is_stopping_;) {
      WEIR_TRY(step());
      const double now = Seconds(system_clock().monotonic() - began).count();
      // The rate swings, so that the charts show something. A pause is not made up for.
      const double swing = 1 + (0.4 * std::sin(now / 8));
      due += std::min(now - elapsed, 1.0) * static_cast<double>(options_.rate) * swing;
      elapsed = now;
      while (due >= 1) {
        WEIR_TRY(traffic_->write_live_order());
        due -= 1;
      }
    }
    return traffic_->flush();
  }

  const DemoOptions& options_;
  cli::LogHandle& log_;
  const std::atomic<bool>& is_stopping_;
  const std::unique_ptr<Executor> executor_ = make_asio_executor(1);
  std::unique_ptr<Traffic> traffic_;
  std::unique_ptr<App> pipeline_;
  std::unique_ptr<SessionProcessor> sessions_;
};

}  // namespace

Status run_demo(const DemoOptions& options) {
  WEIR_TRY_ASSIGN(const ConsoleOptions settings, ConsoleOptions::parse(options.console));
  std::atomic<bool> is_stopping = false;
  const cli::StopSignal stop([&] { is_stopping = true; });
  WEIR_TRY_ASSIGN(const auto handle, cli::LogHandle::open(options.common, cli::Access::kCreate));
  Status ran = handle->wait_until_ready([&] { return is_stopping.load(); });
  if (ran.ok()) {
    ran = Demo(options, *handle, is_stopping).run(settings);
  } else if (is_stopping) {
    ran = Status();
  }
  const Status closed = handle->close();
  return ran.ok() ? closed : ran;
}

}  // namespace weir::console_demo
