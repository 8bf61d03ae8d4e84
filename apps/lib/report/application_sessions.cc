#include "apps/lib/report/application_sessions.h"

#include "apps/lib/report/json_values.h"

#include <weir/operators/session_status.h>
#include <weir/runtime/internal/error_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <map>

namespace weir::report {
namespace {

constexpr std::size_t kSessionRowsMax = 500;
constexpr std::int64_t kStuckAfterFailures = 3;
constexpr std::int64_t kFailingStuckAfterMs = 10'000;
constexpr std::int64_t kRunningStuckAfterMs = 20'000;

// The functions on a status throw Json::exception if it has another format.

Json wide_member(const Json& object, const char* key) {
  const auto found = object.find(key);
  return found != object.end() && found->is_number_integer() ? wide(found->get<std::int64_t>())
                                                             : Json();
}

std::string text_member(const Json& object, const char* key) {
  const auto found = object.find(key);
  return found == object.end() || found->is_null() ? "" : found->get<std::string>();
}

TopicPartition partition_of_row(const Json& row) {
  return {row.at("topic").get<std::string>(), PartitionId(row.at("partition").get<std::int32_t>())};
}

Json partition_heading_json(const TopicPartition& partition) {
  return {{"topic", partition.topic}, {"partition", partition.partition.value()}};
}

UnfinishedRecord unfinished_record_of(const Json& row) {
  UnfinishedRecord record{.partition = partition_of_row(row),
                          .offset = row.at("offset").get<std::int64_t>(),
                          .session = session_of_row(row),
                          .state = row.at("state").get<std::string>(),
                          .age_ms = row.at("ageMs").get<std::int64_t>(),
                          .state_ms = row.at("stateMs").get<std::int64_t>(),
                          .failures = row.at("failures").get<std::int64_t>(),
                          .behind = row.at("behind").get<std::int64_t>(),
                          .cause = text_member(row, "cause")};
  if (row.contains("retryInMs")) {
    record.retry_in_ms = row.at("retryInMs").get<std::int64_t>();
  }
  return record;
}

std::vector<UnfinishedRecord> oldest_records_first(const InstanceStatus& instance) {
  std::vector<UnfinishedRecord> records;
  for (const Json& row : instance.json.at("stuck")) {
    records.push_back(unfinished_record_of(row));
  }
  std::ranges::stable_sort(records, std::greater(), &UnfinishedRecord::age_ms);
  return records;
}

Json unfinished_record_json(const UnfinishedRecord& record) {
  Json json = partition_heading_json(record.partition);
  json.update({{"offset", wide(record.offset)},
               {"session", or_null(record.session)},
               {"state", record.state},
               {"ageMs", wide(record.age_ms)},
               {"stateMs", wide(record.state_ms)},
               {"failures", record.failures},
               {"behind", record.behind},
               {"cause", null_if_empty(internal::plain_error_text(record.cause))},
               {"retryInMs", wide(record.retry_in_ms)},
               {"text", record.text()}});
  return json;
}

// Partitions whose first unfinished record is the oldest come first.
Json session_partitions_json(const Json& rows, const std::vector<UnfinishedRecord>& records) {
  std::map<std::pair<TopicPartition, std::int64_t>, const UnfinishedRecord*> by_offset;
  for (const UnfinishedRecord& record : records) {
    by_offset.emplace(std::pair(record.partition, record.offset), &record);
  }
  std::vector<std::pair<const Json*, const UnfinishedRecord*>> blocked;
  for (const Json& row : rows) {
    // Everything below the position is finished, and there may be a gap before the next record.
    const TopicPartition partition = partition_of_row(row);
    const auto first = by_offset.lower_bound({partition, row.at("position").get<std::int64_t>()});
    const bool has_first = first != by_offset.end() && first->first.first == partition;
    blocked.emplace_back(&row, has_first ? first->second : nullptr);
  }
  std::ranges::stable_sort(blocked, std::greater(), [](const auto& one) {
    return one.second == nullptr ? -1 : one.second->age_ms;
  });
  blocked.resize(std::min(blocked.size(), kSessionRowsMax));
  return array_of(blocked, [](const auto& one) {
    Json json = partition_heading_json(partition_of_row(*one.first));
    for (const char* const key : {"position", "committed", "end", "lag", "unfinished"}) {
      json[key] = wide_member(*one.first, key);
    }
    json["paused"] = text_member(*one.first, "paused");
    json["blocker"] = one.second == nullptr ? Json() : unfinished_record_json(*one.second);
    return json;
  });
}

Json first_rows(Json rows) {
  if (rows.size() > kSessionRowsMax) {
    rows.erase(rows.begin() + kSessionRowsMax, rows.end());
  }
  return rows;
}

Json quarantined_sessions_json(const Json& status, const std::optional<std::string>& session) {
  Json rows = Json::array();
  for (const Json& row : status.value("quarantined", Json::array())) {
    if (!session.has_value() || session_of_row(row) == session) {
      Json json = partition_heading_json(partition_of_row(row));
      json.update({{"session", or_null(session_of_row(row))},
                   {"head", text_member(row, "head")},
                   {"records", wide_member(row, "records")}});
      rows.push_back(std::move(json));
    }
  }
  return first_rows(std::move(rows));
}

Json waiting_partitions_json(const Json& status) {
  return first_rows(array_of(status.value("waiting", Json::array()), [](const Json& row) {
    Json json = partition_heading_json(partition_of_row(row));
    json.update({{"ageMs", wide_member(row, "ageMs")}, {"cause", text_member(row, "cause")}});
    return json;
  }));
}

std::vector<std::string> instance_problems(const InstanceStatus& instance) {
  std::vector<std::string> problems;
  const std::chrono::milliseconds silence(instance.json.value("silenceMs", std::int64_t{0}));
  if (!instance.is_live) {
    problems.push_back(
        fmt::format("This status was saved {} ago.", duration_words(instance.age_ms)));
  } else if (silence >= kSessionPageWait) {
    problems.push_back(fmt::format("The processor has not polled for {}; this is its last status.",
                                   duration_words(silence.count())));
  }
  if (instance.json.value("leaseExpired", false)) {
    problems.emplace_back("No attempt starts until the group confirms the membership.");
  }
  if (instance.json.value("signals", Json::object()).value("outage", false)) {
    problems.emplace_back("Nearly all attempts fail, so records wait and are not dead-lettered.");
  }
  return problems;
}

// `all` is the same instance with the records of every session, from which the blockers come.
Json session_group_json(const InstanceStatus& instance, const InstanceStatus& all,
                        const std::optional<std::string>& session) {
  std::vector<UnfinishedRecord> listed = oldest_records_first(instance);
  std::erase_if(listed, [&](const auto& record) { return session && record.session != session; });
  listed.resize(std::min(listed.size(), kSessionRowsMax));
  const Json& status = instance.json;
  const Json counts = status.value("counts", Json::object());
  const Json signals = status.value("signals", Json::object());
  const bool has_status = status.contains("at");
  return {
      {"state", text_member(status, "state")},
      {"failure", null_if_empty(text_member(status, "failure"))},
      {"live", instance.is_live},
      {"ageMs", has_status ? wide(instance.age_ms) : Json()},
      {"workers", status.value("workers", 0)},
      {"workersBusy", status.value("workersBusy", 0)},
      {"sessions", wide_member(signals, "lanes")},
      {"sessionsRetrying", wide_member(signals, "lanesRetrying")},
      {"sessionsQuarantined", wide_member(status, "sessionsQuarantined")},
      {"attempts", wide_member(counts, "attempts")},
      {"handled", wide_member(counts, "handled")},
      {"failures", wide_member(counts, "failures")},
      {"deadLetters", wide_member(counts, "deadLetters")},
      {"problems", has_status ? instance_problems(instance) : std::vector<std::string>()},
      {"partitionsTotal", all.json.at("partitions").size()},
      {"partitions", session_partitions_json(all.json.at("partitions"), oldest_records_first(all))},
      {"stuck", array_of(listed, unfinished_record_json)},
      {"waiting", waiting_partitions_json(status)},
      {"quarantined", quarantined_sessions_json(status, session)}};
}

const InstanceStatus* unfiltered_status(const ApplicationStatus& status,
                                        const InstanceStatus& instance) {
  for (const SessionGroup& group : status.sessions) {
    const auto found = std::ranges::find(group.instances, instance.from, &InstanceStatus::from);
    if (group.name == instance.group && found != group.instances.end()) {
      return &*found;
    }
  }
  return &instance;
}

}  // namespace

bool UnfinishedRecord::is_stuck() const {
  if (failures > 0 || state == "dead_letter") {
    return failures >= kStuckAfterFailures || age_ms >= kFailingStuckAfterMs;
  }
  return is_hung();
}

bool UnfinishedRecord::is_hung() const {
  return state == "running" && state_ms >= kRunningStuckAfterMs;
}

std::string UnfinishedRecord::text() const {
  std::string words = fmt::format("Offset {} of {}{} ", offset, partition.to_string(),
                                  session ? fmt::format(" (session {})", *session) : "");
  const std::string error = cause.empty() ? "" : ": " + internal::plain_error_text(cause);
  if (state == "dead_letter") {
    words += fmt::format("waits to be written to the dead-letter topic{}.", error);
  } else if (is_hung()) {
    words += fmt::format("is in a call of the handler that has not returned for {}.",
                         duration_words(state_ms));
    if (failures > 0) {
      words += fmt::format(" It has failed {} before{}.", count_words(failures, "time"), error);
    }
  } else if (failures > 0) {
    words += fmt::format("has failed {} in {}{}.", count_words(failures, "time"),
                         duration_words(age_ms), error);
  } else {
    words += fmt::format("has {} for {}.",
                         state == "running" ? "been in its handler" : "waited for its turn",
                         duration_words(state_ms));
  }
  if (retry_in_ms.has_value()) {
    words += fmt::format(" The next attempt is in {}.", duration_words(*retry_in_ms));
  }
  if (behind > 0) {
    words += fmt::format(" It holds up {} of its session.", count_words(behind, "later record"));
  }
  return words;
}

Result<std::vector<UnfinishedRecord>> unfinished_records(const InstanceStatus& instance) {
  try {
    return oldest_records_first(instance);
  } catch (const Json::exception& mismatch) {
    return unexpected_status_format(instance.from, mismatch);
  }
}

Result<Json> application_sessions_json(const ApplicationStatus& status,
                                       const std::vector<SessionGroup>& groups,
                                       const std::optional<std::string>& session) {
  std::vector<InstanceStatus> unknown(1);
  unknown.front().json = session_instance_json({.name = {}}, nullptr);
  const std::vector<LanesSnapshot>& all_lanes = status.graph().lanes;
  Json list = Json::array();
  for (const SessionGroup& group : groups) {
    const auto lanes = std::ranges::find(all_lanes, group.name, &LanesSnapshot::group);
    Json unseen = first_rows(unseen_partitions_json(group));
    for (const InstanceStatus& instance : group.instances.empty() ? unknown : group.instances) {
      Json json = {{"group", group.name},
                   {"deadLetterTopic",
                    lanes == all_lanes.end() ? Json() : null_if_empty(lanes->dead_letter_topic)}};
      try {
        json.update(session_group_json(instance, *unfiltered_status(status, instance), session));
      } catch (const Json::exception& mismatch) {
        return unexpected_status_format(instance.from, mismatch);
      }
      json["unseen"] = std::exchange(unseen, Json::array());
      list.push_back(std::move(json));
    }
  }
  Json json = application_heading_json(status);
  json["groups"] = std::move(list);
  return json;
}

}  // namespace weir::report
