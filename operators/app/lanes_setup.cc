#include "operators/app/lanes_setup.h"

#include "operators/commit/guarantee.h"
#include "operators/query/store_registry.h"

#include <weir/operators/internal/gaps.h>
#include <weir/operators/internal/run_observer.h>
#include <weir/runtime/internal/error_text.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::internal {

namespace {

// Only what may end the program changes: dead letters keep the code of their cause.
Outcome as_of_the_handler(Outcome outcome, OnExhausted on_exhausted,
                          const SessionRecord* record = nullptr, RunObserver* observer = nullptr) {
  const bool may_stop =
      outcome.kind == Outcome::Kind::kStop ||
      (outcome.kind == Outcome::Kind::kRetry && on_exhausted == OnExhausted::kStop);
  if (may_stop && !outcome.cause.ok() && outcome.cause.error().code() != Errc::kHandlerThrew) {
    // The name of the code suggests an exception. Without a record, there was one.
    const bool is_returned = outcome.kind == Outcome::Kind::kStop && record != nullptr;
    outcome.cause = Error(
        Errc::kHandlerThrew,
        fmt::format("{}{}", is_returned ? "stopped by Outcome::stop, not by an exception: " : "",
                    plain_error_text(outcome.cause.error())));
  }
  if (may_stop && !outcome.cause.ok() && record != nullptr) {
    outcome.cause =
        Error(Errc::kHandlerThrew,
              fmt::format("{} (the record at {} offset {})", outcome.cause.error().message(),
                          record->partition.to_string(), record->record.offset.value()));
    if (observer != nullptr) {
      observer->blamed({record->partition, record->record.offset}, outcome.cause.error());
    }
  }
  return outcome;
}

void set_serde_options(const Plan& plan, const SubTopology& sub_topology, const AppOptions& app,
                       SessionProcessorOptions& options) {
  options.schema_registry = app.schema_registry;
  options.serde_settings = app.serde_settings;
  for (const NodeId id : sub_topology.nodes) {
    if (const PlanNode& node = plan.nodes[id]; node.is_internal) {
      options.internal_topics.push_back(
          topic_on_log(plan, app.application_id, node.topics.front()));
    }
  }
}

void set_batch_options(const LanesStage& stage, SessionOptions& options) {
  constexpr std::uint32_t kDefaultBatchRecords = 100;
  if (!stage.takes_batches) {
    options.batch_records_max = 1;
    options.batch_wait = Duration::zero();
  } else if (options.batch_records_max == 0) {
    options.batch_records_max = kDefaultBatchRecords;
  }
}

// The outcome of a record with a null that the handler's types cannot hold.
std::optional<Outcome> refuse_null(const LanesStage& stage, const SessionRecord& attempt,
                                   const LanesReports& reports) {
  const RecordView& record = attempt.record;
  const bool lacks_key = record.key.is_null() && !stage.accepts_null_key;
  if (!lacks_key && (!record.value.is_null() || stage.accepts_null_value)) {
    return std::nullopt;
  }
  if (reports.dropped.fetch_add(1, std::memory_order_relaxed) == 0 && lacks_key) {
    WEIR_WARN(
        "lanes drop records without a key, such as offset {} of {}; give them keys, or make the "
        "key type a std::optional",
        record.offset.value(), attempt.partition.to_string());
  }
  if (!lacks_key || !reports.sets_aside) {
    return Outcome::ok();
  }
  if (reports.observer != nullptr) {
    reports.observer->dropped(drop_reason_name(DropReason::kNullKey));
  }
  return Outcome::dead(Error(Errc::kInvalidRecord,
                             "the record has no key; give it one, or make the key type of the "
                             "lanes a std::optional"));
}

SessionRecord as_replayed(SessionRecord record) {
  record.is_replay = true;
  return record;
}

SessionTask run_lane_coroutine(const LanesStage& stage, const SessionRecord& record,
                               AsyncSessionContext& session, LanesReports reports) {
  if (std::optional<Outcome> refused = refuse_null(stage, record, reports)) {
    session.add_calls(-1);
    co_return *std::move(refused);
  }
  const SessionRecord given = stage.is_replay ? as_replayed(record) : record;
  Outcome outcome = co_await stage.async_handler(given, session);
  co_return as_of_the_handler(std::move(outcome), stage.options.lanes.retry.on_exhausted, &record,
                              reports.observer);
}

}  // namespace

SessionProcessorOptions lanes_options(const Plan& plan, const SubTopology& sub_topology,
                                      const AppOptions& app) {
  const std::string& application_id = app.application_id;
  const std::string& source = sub_topology.source_topics.front();
  const PlanNode& lanes = plan.nodes[*sub_topology.lanes];
  SessionProcessorOptions options = lanes.lanes->options;
  options.group = lanes_group(application_id, lanes);
  options.topics = {topic_on_log(plan, application_id, source)};
  for (const NodeId sink : lanes.children) {  // the results, then the requests for timers
    const std::string& topic = plan.nodes[sink].topics.front();
    if (options.outputs.empty()) {
      options.has_transactional_outputs = plan.is_repartition_topic(topic);
    }
    options.outputs.push_back(topic_on_log(plan, application_id, topic));
  }
  if (is_exactly_once(app)) {
    options.processing_guarantee = ProcessingGuarantee::kExactlyOnceV2;
    options.transaction = SessionTransaction::kBulk;  // a slow key delays no other key
  }
  const bool is_committed = reads_committed(app) || plan.is_repartition_topic(source);
  options.isolation_level = is_committed ? "read_committed" : "read_uncommitted";
  options.has_state = !lanes.lanes->state_serde.empty();
  options.lanes.has_threads = !app.manual_stepping;
  if (!app.session_settings.contains("session.commit.interval.ms")) {
    options.lanes.commit_interval = std::chrono::milliseconds(app.commit_interval_ms);
  }
  options.internal_durability = app.internal_durability;
  options.replication_factor = static_cast<std::int32_t>(app.replication_factor);
  options.transaction_timeout = std::chrono::milliseconds(app.transaction_timeout_ms);
  options.checkpoint_interval = std::chrono::milliseconds(app.checkpoint_interval_ms);
  options.checkpoint_changelog_bytes = static_cast<std::uint64_t>(app.checkpoint_changelog_bytes);
  if (app.store_mode != "memory" &&
      options.state_bytes_max == SessionProcessorOptions().state_bytes_max) {
    options.state_bytes_max = static_cast<std::size_t>(app.store_hot_max_bytes);
  }
  // An internal topic is always read whole: its first records are this application's own.
  const bool skips_gaps =
      app.auto_offset_reset.empty() && accepts_loss(app.accepted_changes, source);
  options.auto_offset_reset =
      plan.is_repartition_topic(source) || skips_gaps ? "earliest" : app.auto_offset_reset;
  if (options.app_id.empty()) {
    options.app_id = application_id;
  }
  if (options.dead_letter_topic.empty()) {
    options.dead_letter_topic = app.dead_letter_topic;
  }
  set_batch_options(*lanes.lanes, options.lanes);
  if (lanes.lanes->is_replay) {
    options.lanes.rate_max = options.lanes.tenant_rate_max = 0;
  }
  set_serde_options(plan, sub_topology, app, options);
  options.classify = [classify = options.classify ? options.classify : retry_thrown,
                      on_exhausted =
                          options.lanes.retry.on_exhausted](const std::exception& thrown) {
    return as_of_the_handler(classify(thrown), on_exhausted);
  };
  return options;
}

SessionHandlers lanes_handlers(const PlanNode& lanes, const LanesReports& reports) {
  if (lanes.lanes->async_handler) {
    return {.coroutine = [stage = lanes.lanes, reports](const SessionRecord& record,
                                                        AsyncSessionContext& session) {
      return run_lane_coroutine(*stage, record, session, reports);
    }};
  }
  return {.blocking = [stage = lanes.lanes, reports](const SessionRecord& record,
                                                     SessionContext& session) {
    if (std::optional<Outcome> refused = refuse_null(*stage, record, reports)) {
      session.add_calls(-1);
      return *std::move(refused);
    }
    return as_of_the_handler(stage->is_replay ? stage->handler(as_replayed(record), session)
                                              : stage->handler(record, session),
                             stage->options.lanes.retry.on_exhausted, &record, reports.observer);
  }};
}

void declare_lanes_state(const Plan& plan, StoreRegistry& registry) {
  for (const PlanNode& node : plan.nodes) {
    if (node.lanes != nullptr && !node.lanes->state_serde.empty()) {
      registry.declare_lanes(node.name, node.lanes->state_types,
                             {node.lanes->session_layout, node.lanes->state_layout});
    }
  }
}

}  // namespace weir::internal
