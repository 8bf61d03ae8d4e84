#include "operators/app/lanes_setup.h"

#include "operators/app/guarantee.h"

#include <chrono>
#include <utility>

namespace weir::internal {

namespace {

// Only what may end the program changes: dead letters keep the code of their cause.
Outcome as_of_the_handler(Outcome outcome, OnExhausted on_exhausted) {
  const bool may_stop =
      outcome.kind == Outcome::Kind::kStop ||
      (outcome.kind == Outcome::Kind::kRetry && on_exhausted == OnExhausted::kStop);
  if (may_stop && !outcome.cause.ok() && outcome.cause.error().code() != Errc::kHandlerThrew) {
    outcome.cause = Error(Errc::kHandlerThrew, outcome.cause.error().to_string());
  }
  return outcome;
}

// Nobody reads what the handler forwards.
class SilentContext final : public SessionContext {
 public:
  explicit SilentContext(SessionContext& inner) : inner_(inner) {}
  Result<NullableBytes> get(ByteView name) override { return inner_.get(name); }
  Status put(ByteView name, NullableBytes value) override { return inner_.put(name, value); }
  Status emit(std::uint32_t /*output*/, const RecordRef& /*record*/) override { return {}; }
  bool is_stop_requested() const override { return inner_.is_stop_requested(); }

 private:
  SessionContext& inner_;
};

}  // namespace

SessionProcessorOptions lanes_options(const Plan& plan, const SubTopology& sub_topology,
                                      const AppOptions& app) {
  const std::string& application_id = app.application_id;
  const std::string& source = sub_topology.source_topics.front();
  const PlanNode& lanes = plan.nodes[*sub_topology.lanes];
  SessionProcessorOptions options = lanes.lanes->options;
  options.group = lanes_group(application_id, lanes);
  options.topics = {topic_on_log(plan, application_id, source)};
  for (const std::string& topic : sub_topology.sink_topics) {  // one at most
    options.outputs.push_back(topic_on_log(plan, application_id, topic));
    options.has_transactional_outputs = plan.is_repartition_topic(topic);
  }
  if (is_exactly_once(app)) {
    options.processing_guarantee = ProcessingGuarantee::kExactlyOnceV2;
    options.transaction = SessionTransaction::kBulk;  // a slow key delays no other key
  }
  if (reads_committed(app) || plan.is_repartition_topic(source)) {
    options.isolation_level = "read_committed";
  }
  options.has_state = !lanes.lanes->state_serde.empty();
  options.lanes.has_threads = !app.manual_stepping;
  options.lanes.commit_interval = std::chrono::milliseconds(app.commit_interval_ms);
  options.internal_durability = app.internal_durability;
  // An internal topic is always read whole: its first records are this application's own.
  options.auto_offset_reset =
      plan.is_repartition_topic(source) ? "earliest" : app.auto_offset_reset;
  if (options.app_id.empty()) {
    options.app_id = application_id;
  }
  if (options.dead_letter_topic.empty()) {
    options.dead_letter_topic = app.dead_letter_topic;
  }
  options.classify = [classify = options.classify ? options.classify : retry_thrown,
                      on_exhausted =
                          options.lanes.retry.on_exhausted](const std::exception& thrown) {
    return as_of_the_handler(classify(thrown), on_exhausted);
  };
  return options;
}

SessionHandler lanes_handler(const PlanNode& lanes, std::atomic<std::uint64_t>& dropped) {
  return [stage = lanes.lanes, is_heard = !lanes.children.empty(), &dropped](
             const SessionRecord& record, SessionContext& session) {
    SilentContext silent(session);
    SessionContext& context = is_heard ? session : silent;
    return as_of_the_handler(stage->handler(record, context, dropped),
                             stage->options.lanes.retry.on_exhausted);
  };
}

}  // namespace weir::internal
