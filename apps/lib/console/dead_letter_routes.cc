#include "apps/lib/console/record_routes.h"
#include "apps/lib/report/dead_letter_index.h"
#include "apps/lib/report/json_values.h"
#include "apps/lib/report/record_writer.h"

#include <weir/log/internal/log_survey.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::console {
namespace {

using std::chrono::seconds;

Result<std::vector<report::DeadLetterTopic>> readable_letter_topics(
    const Request& request, const report::DeadLetterIndex::Demand& demand) {
  WEIR_TRY_ASSIGN(auto topics, dead_letter_index(request).topics(demand));
  std::erase_if(topics, [&request](const report::DeadLetterTopic& one) {
    return !request.caller().may_access_topic(Operation::kRead, one.topic);
  });
  return topics;
}

Result<Json> get_dead_letter_topics(Request& request) {
  WEIR_TRY_ASSIGN(const auto topics,
                  readable_letter_topics(request, {.wait_max = seconds(2), .pause_factor = 4}));
  return Json{{"topics", report::array_of(topics, report::dead_letter_counts_json)}};
}

Result<report::DeadLetterQuery> requested_letters(const Request& request) {
  report::DeadLetterQuery query{.topic = request.path("topic"),
                                .filter = {.session = request.text("session"),
                                           .reason = request.text("reason"),
                                           .error = request.text("error")}};
  if (request.text("state")) {
    WEIR_TRY_ASSIGN(query.state, request.choice("state", {"pending", "redriven", "discarded"}));
  }
  WEIR_TRY_ASSIGN(const auto limit, request.integer("limit", {.min = 1, .max = 500}));
  query.letters_max = static_cast<std::size_t>(limit.value_or(100));
  if (const std::optional<std::string> cursor = request.text("cursor")) {
    const std::size_t dot = cursor->find('.');
    const auto partition = natural_number<std::int32_t>("cursor", cursor->substr(0, dot));
    const auto offset = natural_number<std::int64_t>("cursor", cursor->substr(dot + 1));
    if (dot == std::string::npos || !partition.ok() || !offset.ok()) {
      return Error(Errc::kInvalidArgument, "cursor must be the \"next\" of an earlier response");
    }
    query.first = {*partition, Offset(*offset)};
  }
  return query;
}

// The readers of dead-letter topics would wait for an offline partition.
Result<report::ScanEnvironment> letter_environment(Request& request) {
  report::ScanEnvironment environment = scan_environment(request);
  WEIR_TRY_ASSIGN(const TopicDescription topic,
                  request.admin().describe_topic(request.path("topic")));
  WEIR_TRY(environment.check_online(topic));
  return environment;
}

Result<Json> get_dead_letters(Request& request) {
  WEIR_TRY(request.caller().require_topic(Operation::kRead, request.path("topic")));
  WEIR_TRY_ASSIGN(const report::DeadLetterQuery query, requested_letters(request));
  WEIR_TRY_ASSIGN(const Slots::Slot slot, request.begin_scan());
  WEIR_TRY_ASSIGN(const report::ScanEnvironment environment, letter_environment(request));
  report::BoundedBackend bounded(environment.log, seconds(5), environment.is_cancelled);
  return report::dead_letter_topic_json(bounded, environment.registry, query);
}

Result<std::optional<std::string>> posted_session(const Request& request) {
  const auto session = request.body().find("session");
  if (session == request.body().end() || !session->is_object()) {
    return request.body_text("session");
  }
  const auto hex = session->find("hex");
  if (hex == session->end() || !hex->is_string()) {
    return Error(Errc::kInvalidArgument, R"(session must be a string or {"hex": "ff"})");
  }
  WEIR_TRY_ASSIGN(std::string name, report::encode_field("hex", hex->get<std::string>()));
  return std::optional(std::move(name));
}

Result<RedriveOptions> posted_redrive(const Request& request) {
  RedriveOptions options{
      .topic = request.path("topic"), .filter = {}, .executes = request.executes()};
  WEIR_TRY_ASSIGN(options.filter.reason, request.body_text("reason"));
  WEIR_TRY_ASSIGN(options.filter.session, posted_session(request));
  WEIR_TRY_ASSIGN(options.filter.group, request.body_text("group"));
  WEIR_TRY_ASSIGN(options.filter.error, request.body_text("error"));
  WEIR_TRY_ASSIGN(const auto partition, request.body_integer("partition", {.max = INT32_MAX}));
  WEIR_TRY_ASSIGN(const auto offset, request.body_integer("offset"));
  if (partition && offset) {
    options.filter.record = {PartitionId(static_cast<std::int32_t>(*partition)), Offset(*offset)};
  } else if (partition || offset) {
    return Error(Errc::kInvalidArgument, "give both partition and offset to select one record");
  }
  WEIR_TRY_ASSIGN(const std::optional<std::string> to, request.body_text("to"));
  if (to.has_value() && to != "group" && to != "source") {
    return Error(Errc::kInvalidArgument, R"(to must be "group" or "source")");
  }
  options.target = to == "source" ? RedriveTarget::kSource : RedriveTarget::kGroup;
  WEIR_TRY_ASSIGN(const auto redrives,
                  request.body_integer("maxRedrives", {.min = 1, .max = INT32_MAX}));
  options.redrives_max = static_cast<std::uint32_t>(redrives.value_or(options.redrives_max));
  // Whoever can write to the dead-letter topic chooses the source that a record names.
  options.check_source = [&request](const std::string& source) -> Status {
    if (!request.caller().may_access_topic(Operation::kWrite, source)) {
      return Error(Errc::kUnauthorized, fmt::format("it requires Write on topic {}", source));
    }
    return report::check_user_topic(source);
  };
  return options;
}

struct Repair {
  Result<Json> (*run)(report::BoundedBackend&, const RedriveOptions&);
  const char* count;   // the member of its response
  std::string effect;  // for the log
};

Result<Json> repair_letters(Request& request, const RedriveOptions& options, const Repair& repair) {
  const std::string& topic = options.topic;
  if (options.executes) {
    WEIR_TRY(request.caller().require_topic(Operation::kWrite, report::redriven_topic(topic)));
  }
  WEIR_TRY_ASSIGN(const Slots::Slot slot, request.begin_scan());
  WEIR_TRY_ASSIGN(const report::ScanEnvironment environment, letter_environment(request));
  report::BoundedBackend bounded(environment.log, seconds(20), environment.is_cancelled);
  Result<Json> result = repair.run(bounded, options);
  if (options.executes) {
    dead_letter_index(request).invalidate();
    request.describe_write(
        fmt::format("{} records of {} {}",
                    result.ok() ? report::json_text((*result)[repair.count]) : "possibly some",
                    topic, repair.effect));
  }
  return result;
}

Result<Json> post_redrive(Request& request) {
  WEIR_TRY(request.caller().require_topic(Operation::kRead, request.path("topic")));
  WEIR_TRY(request.check_body_members(
      {"reason", "session", "error", "partition", "offset", "maxRedrives", "group", "to"}));
  WEIR_TRY_ASSIGN(const RedriveOptions options, posted_redrive(request));
  const bool copies = options.target == RedriveTarget::kSource;
  return repair_letters(
      request, options,
      {report::run_redrive, "redriven", copies ? "to their source" : "to their group"});
}

Result<Json> post_discard(Request& request) {
  WEIR_TRY(request.caller().require_topic(Operation::kRead, request.path("topic")));
  WEIR_TRY(request.check_body_members(
      {"reason", "session", "error", "partition", "offset", "group", "to"}));
  WEIR_TRY_ASSIGN(const RedriveOptions options, posted_redrive(request));
  return repair_letters(request, options, {report::run_discard, "discarded", "discarded"});
}

}  // namespace

// Its thread outlives the request, so it has a survey of its own.
report::DeadLetterIndex& dead_letter_index(const Request& request) {
  return request.view().state->get<report::DeadLetterIndex>([&request] {
    std::unique_ptr<log::LogSurvey> survey;
    if (const auto& cluster = request.view().cluster) {
      auto opened = log::LogSurvey::of_servers(cluster->bootstrap_servers, cluster->kafka_options);
      survey = opened.ok() ? *std::move(opened) : nullptr;
    }
    return std::make_shared<report::DeadLetterIndex>(request.backend(), std::move(survey));
  });
}

std::vector<Route> dead_letter_routes() {
  return {{.path = "/dead-letters", .handler = get_dead_letter_topics},
          {.path = "/dead-letters/{topic}",
           .query = {"reason", "session", "error", "state", "limit", "cursor"},
           .handler = get_dead_letters},
          {.path = "/dead-letters/{topic}/redrive",
           .effect = Effect::kWriteIfExecute,
           .handler = post_redrive},
          {.path = "/dead-letters/{topic}/discard",
           .effect = Effect::kWriteIfExecute,
           .handler = post_discard}};
}

}  // namespace weir::console
