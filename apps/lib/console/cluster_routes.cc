#include "apps/lib/console/log_source.h"
#include "apps/lib/console/route.h"
#include "apps/lib/report/cluster_report.h"
#include "apps/lib/report/group_reset.h"
#include "apps/lib/report/json_values.h"
#include "apps/lib/report/log_reporter.h"

#include <weir/runtime/iso_8601.h>

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace weir::console {
namespace {

Result<report::ListFilter> list_filter_of(const Request& request) {
  WEIR_TRY_ASSIGN(const auto offset, request.integer("offset"));
  WEIR_TRY_ASSIGN(const auto limit, request.integer("limit", {.min = 1, .max = 1000}));
  WEIR_TRY_ASSIGN(const bool has_internal, request.flag("internal"));
  return report::ListFilter{request.text("search").value_or(""),
                            has_internal,
                            {static_cast<std::size_t>(offset.value_or(0)),
                             static_cast<std::size_t>(limit.value_or(100))}};
}

Result<Json> get_cluster(Request& request) {
  WEIR_TRY(request.caller().require_cluster(Operation::kDescribe));
  WEIR_TRY_ASSIGN(const report::ListFilter filter, list_filter_of(request));
  return reporter_of(request).cluster(visibility_of(request), filter.page);
}

Result<Json> get_topics(Request& request) {
  WEIR_TRY_ASSIGN(const report::ListFilter filter, list_filter_of(request));
  return reporter_of(request).topics(visibility_of(request), filter);
}

Result<Json> get_topic(Request& request) {
  const std::string& topic = request.path("topic");
  WEIR_TRY(request.caller().require_topic(Operation::kDescribe, topic));
  WEIR_TRY_ASSIGN(const report::ListFilter filter, list_filter_of(request));
  WEIR_TRY_ASSIGN(Json json,
                  reporter_of(request).topic(visibility_of(request), topic, filter.page));
  if (!request.caller().may_access_topic(Operation::kDescribeConfigs, topic)) {
    json["settings"] = nullptr;
  }
  return json;
}

Result<Json> get_groups(Request& request) {
  WEIR_TRY_ASSIGN(const report::ListFilter filter, list_filter_of(request));
  return reporter_of(request).groups(visibility_of(request), filter);
}

Result<Json> get_group(Request& request) {
  const std::string& group = request.path("group");
  WEIR_TRY(request.caller().require_group(Operation::kDescribe, group));
  WEIR_TRY_ASSIGN(const report::ListFilter filter, list_filter_of(request));
  return reporter_of(request).group(visibility_of(request), group, filter.page);
}

Result<Timestamp> reset_time_of(const Request& request) {
  if (const auto number = request.body_integer("time"); number.ok() && number->has_value()) {
    return **number;
  }
  const Result<std::optional<std::string>> text = request.body_text("time");
  const auto time = weir::internal::parse_iso_8601(text.ok() ? text->value_or("") : "");
  if (!time) {
    return Error(
        Errc::kInvalidArgument,
        "\"time\" must be milliseconds since 1970, or a date such as 2026-03-01T12:30:15Z");
  }
  return Timestamp{
      (time->seconds + std::chrono::floor<std::chrono::milliseconds>(time->fraction)).count()};
}

Result<report::OffsetTarget> reset_target_of(const Request& request) {
  using Kind = report::OffsetTarget::Kind;
  WEIR_TRY_ASSIGN(const auto to, request.body_text("to"));
  WEIR_TRY_ASSIGN(const auto offset, request.body_integer("offset"));
  const bool has_time = !request.body().value("time", Json()).is_null();
  if ((to == "earliest" || to == "latest") && !offset && !has_time) {
    return report::OffsetTarget{to == "latest" ? Kind::kLatest : Kind::kEarliest, Offset(0)};
  }
  if (to == "offset" && offset && !has_time) {
    return report::OffsetTarget{Kind::kOffset, Offset(*offset)};
  }
  if (to == "time" && !offset) {
    WEIR_TRY_ASSIGN(const Timestamp time, reset_time_of(request));
    return report::OffsetTarget{Kind::kTime, Offset(0), time};
  }
  return Error(
      Errc::kInvalidArgument,
      R"("to" must be "earliest", "latest", "offset" with an "offset", or "time" with a "time")");
}

// The distinct items of an array in the body. Empty if the member is absent.
template <class T>
Result<std::set<T>> body_set(const Request& request, const std::string& name, const char* what,
                             bool (*is_item)(const Json&)) {
  const Json items = request.body().value(name, Json());
  if (items.is_null()) {
    return std::set<T>();
  }
  if (!items.is_array() || items.empty() || !std::all_of(items.begin(), items.end(), is_item)) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("\"{}\" must be an array of {}, and not empty", name, what));
  }
  return items.get<std::set<T>>();
}

// Those in which the group has offsets, as far as the caller may know.
Result<std::set<std::string>> topics_of_group(const Request& request, report::GroupLookup& groups,
                                              const report::FoundGroup& found) {
  const std::string& id = found.description.group_id;
  std::set<std::string> topics;
  if (found.is_share()) {
    WEIR_TRY_ASSIGN(const auto starts, groups.share_offsets(id));
    for (const log::ShareGroupOffset& one : starts) {
      topics.insert(one.partition.topic);
    }
  } else {
    WEIR_TRY_ASSIGN(const auto committed, request.admin().group_offsets(id));
    for (const PartitionOffset& one : committed) {
      topics.insert(one.first.topic);
    }
  }
  std::erase_if(topics, [&](const std::string& topic) {
    return !request.caller().may_access_topic(Operation::kDescribe, topic);
  });
  if (topics.empty()) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("group {} has no offsets; name the topics in \"topics\"", id));
  }
  return topics;
}

// Admin would wait for a leader until its timeout.
Status check_partitions_online(const Request& request, const std::string& topic,
                               const std::set<std::int32_t>& only) {
  WEIR_TRY_ASSIGN(const auto states, survey_of(request).partitions(topic));
  for (const log::PartitionState& state : states) {
    if (report::partition_health(state) == report::PartitionHealth::kOffline &&
        (only.empty() || only.contains(state.name.partition.value()))) {
      return Error(Errc::kUnavailable,
                   fmt::format("partition {} is offline; start its nodes, or reset only the others",
                               state.name.to_string()));
    }
  }
  return {};
}

Result<std::vector<TopicPartition>> partitions_to_reset(const Request& request,
                                                        report::GroupLookup& groups,
                                                        const report::FoundGroup& found) {
  const auto is_name = [](const Json& item) {
    return item.is_string() && !item.get_ref<const std::string&>().empty();
  };
  const auto is_index = [](const Json& item) {
    return item.is_number_unsigned() && item <= INT32_MAX;
  };
  WEIR_TRY_ASSIGN(auto topics, body_set<std::string>(request, "topics", "topic names", is_name));
  WEIR_TRY_ASSIGN(const auto only,
                  body_set<std::int32_t>(request, "partitions", "partition numbers", is_index));
  if (topics.empty()) {
    WEIR_TRY_ASSIGN(topics, topics_of_group(request, groups, found));
  }
  if (!only.empty() && topics.size() > 1) {
    return Error(Errc::kInvalidArgument,
                 "\"partitions\" requires a single topic; reset each topic separately");
  }
  std::vector<TopicPartition> partitions;
  for (const std::string& topic : topics) {
    WEIR_TRY(request.caller().require_topic(Operation::kRead, topic));
    WEIR_TRY(check_partitions_online(request, topic, only));
    WEIR_TRY_ASSIGN(const auto some,
                    report::partitions_of(request.admin(), topic, {only.begin(), only.end()}));
    partitions.insert(partitions.end(), some.begin(), some.end());
  }
  return partitions;
}

Result<Json> post_group_reset(Request& request) {
  report::GroupReset reset{.group = request.path("group"), .execute = request.executes()};
  WEIR_TRY(request.caller().require_group(Operation::kRead, reset.group));
  WEIR_TRY(request.check_body_members({"to", "offset", "time", "topics", "partitions"}));
  WEIR_TRY_ASSIGN(reset.target, reset_target_of(request));
  const report::LogAccess access = log_access_of(request);
  WEIR_TRY_ASSIGN(report::GroupLookup groups, report::GroupLookup::open(access));
  WEIR_TRY_ASSIGN(const std::optional<report::FoundGroup> found, groups.find(reset.group));
  if (!found) {
    return Error(Errc::kNotFound,
                 fmt::format("group {} has no members and no committed offsets; to create it, run "
                             "`weir group reset`",
                             reset.group));
  }
  WEIR_TRY(report::check_no_members(found->description));
  WEIR_TRY_ASSIGN(reset.partitions, partitions_to_reset(request, groups, *found));
  WEIR_TRY_ASSIGN(const auto moves, report::reset_group(access, groups, found, reset));
  request.describe_write(fmt::format("{} offsets of group {}", moves.size(), reset.group));
  return Json{{"group", reset.group},
              {"executed", reset.execute},
              {"offsets", report::array_of(moves, report::offset_move_json)}};
}

}  // namespace

report::LogAccess log_access_of(const Request& request) {
  const LogView& view = request.view();
  const log::NodeAccess servers = view.cluster.value_or(view.holder.value_or(log::NodeAccess()));
  // The plans in the log still protect applications whose state directory is unknown.
  return {view.backend,
          view.embedded,
          servers.bootstrap_servers,
          servers.kafka_options,
          view.directory,
          view.state_directory.empty() ? "weir-state" : view.state_directory};
}

report::LogReporter& reporter_of(const Request& request) {
  return request.view().state->get<report::LogReporter>([&] {
    return std::make_shared<report::LogReporter>(report::open_survey(log_access_of(request)));
  });
}

report::Visibility visibility_of(const Request& request) {
  const Caller& caller = request.caller();
  return {[&caller](const std::string& name) {
            return caller.may_access_topic(Operation::kDescribe, name);
          },
          [&caller](const std::string& name) {
            return caller.may_access_group(Operation::kDescribe, name);
          },
          caller.may_access_cluster(Operation::kDescribe), caller.is_unrestricted()};
}

log::LogSurvey& survey_of(const Request& request) {
  return reporter_of(request).survey();
}

std::vector<Route> cluster_routes() {
  return {{.path = "/cluster", .query = {"offset", "limit"}, .handler = get_cluster},
          {.path = "/topics",
           .query = {"offset", "limit", "search", "internal"},
           .handler = get_topics},
          {.path = "/topics/{topic}", .query = {"offset", "limit"}, .handler = get_topic},
          {.path = "/groups", .query = {"offset", "limit", "search"}, .handler = get_groups},
          {.path = "/groups/{group}", .query = {"offset", "limit"}, .handler = get_group},
          {.path = "/groups/{group}/reset",
           .effect = Effect::kWriteIfExecute,
           .handler = post_group_reset}};
}

}  // namespace weir::console
