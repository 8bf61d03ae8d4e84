#include "operators/app/global_runner.h"

#include "operators/app/drop_metrics.h"

#include <weir/runtime/internal/error_text.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {
namespace {

constexpr Duration kGlobalStepWaitMax = std::chrono::milliseconds(20);
constexpr Duration kGlobalRetryInterval = std::chrono::milliseconds(100);

}  // namespace

GlobalRunner::~GlobalRunner() {
  for (const std::unique_ptr<GlobalReplica>& replica : replicas_) {
    registry_.withdraw(replica->store().options().name, PartitionId(0));
  }
}

Result<std::vector<state::KeyValueStore*>> GlobalRunner::load() {
  std::vector<state::KeyValueStore*> stores;
  for (const PlanGlobalTable& table : core_.plan().global_tables) {
    auto replica = std::make_unique<GlobalReplica>(table, core_.options(), core_.backend(),
                                                   core_.environment());
    replica->report_to(core_.plan());
    SerdeRetry& retry =
        retries_.emplace_back(&core_.serde_outages(), "global store " + table.store.name);
    if (Status loaded = load(*replica, retry); !loaded.ok()) {
      return std::move(loaded).error().with_context("load global store " + table.store.name);
    }
    registry_.publish(replica->store(), PartitionId(0), 1);
    register_drop_metrics(core_.metrics_registry(),
                          fmt::format("task=\"global_{}\"", table.store.name), replica->context(),
                          metrics_);
    stores.push_back(&replica->store());
    replicas_.push_back(std::move(replica));
  }
  checkpointed_at_ = core_.now();
  return stores;
}

Status GlobalRunner::load(GlobalReplica& replica, SerdeRetry& retry) {
  Status loaded = replica.load(core_.directory().database());
  Duration left = std::chrono::milliseconds(core_.options().task_timeout_ms);
  while (!loaded.ok() && replica.is_paused() && is_retriable(loaded.error().code()) &&
         left > Duration::zero() && !core_.options().manual_stepping) {
    const MonotonicTime now = core_.now();
    retry.failed(loaded.error(), now);
    left -= retry.due() - now;
    core_.wait_for_news(retry.due() - now);
    loaded = replica.catch_up();
  }
  retry.succeeded();
  return loaded;
}

void GlobalRunner::step(Duration timeout) {
  if (is_stopped_) {
    return;
  }
  if (const AppCore::Directive directive = core_.directive(0, 0); directive.stop) {
    if (!directive.abort && core_.now() < directive.deadline) {
      checkpoint();
    }
    is_stopped_ = true;
    return;
  }
  const Duration wait =
      core_.options().manual_stepping ? Duration::zero() : std::min(timeout, kGlobalStepWaitMax);
  if (core_.now() < retry_at_) {
    core_.wait_for_news(wait);
    return;
  }
  for (std::size_t i = 0; i < replicas_.size(); ++i) {
    const Duration share = wait / std::ssize(replicas_);
    if (core_.now() < retries_[i].due()) {
      core_.wait_for_news(share);
    } else if (Status polled = replicas_[i]->poll(share); polled.ok()) {
      retries_[i].succeeded();
    } else if (replicas_[i]->is_paused() && is_serde_outage(polled.error().code())) {
      retries_[i].failed(std::move(polled).error(), core_.now());
    } else {
      handle(*replicas_[i], std::move(polled).error());
      return;
    }
  }
  failures_.end();
  if (core_.now() - checkpointed_at_ >=
      std::chrono::milliseconds(core_.options().checkpoint_interval_ms)) {
    checkpoint();
  }
}

void GlobalRunner::checkpoint() {
  for (const std::unique_ptr<GlobalReplica>& replica : replicas_) {
    if (const Status saved = replica->checkpoint(); !saved.ok()) {
      WEIR_WARN("checkpoint failed store={} error=\"{}\"", replica->store().options().name,
                plain_error_text(saved.error()));
    }
  }
  checkpointed_at_ = core_.now();
}

void GlobalRunner::handle(GlobalReplica& replica, Error error) {
  const std::string& name = replica.store().options().name;
  const MonotonicTime now = core_.now();
  retry_at_ = now + kGlobalRetryInterval;
  if (replica.context().failed() || is_fatal(error.code()) ||
      failures_.add(now, std::chrono::milliseconds(core_.options().task_timeout_ms))) {
    core_.fail(std::move(error).with_context("update global store " + name));
  } else {
    WEIR_WARN("global store update failed; retrying store={} error=\"{}\"", name,
              error.to_string());
  }
}

}  // namespace weir::internal
