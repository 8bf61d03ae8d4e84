#include "apps/lib/cli/columns.h"
#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/input/text/escape.h"
#include "apps/lib/report/session_groups.h"
#include "apps/weir/commands.h"

#include <weir/operators/session_status.h>
#include <weir/runtime/internal/error_text.h>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <chrono>

namespace weir::cli {
namespace {

using report::InstanceStatus;
using report::Json;
using report::printed_session;
using report::SessionGroup;

std::string duration_text(std::int64_t ms) {
  if (ms < 10'000) {
    return fmt::format("{:.1f} s", static_cast<double>(ms) / 1'000);
  }
  const std::int64_t seconds = ms / 1'000;
  return seconds < 120     ? fmt::format("{} s", seconds)
         : seconds < 7'200 ? fmt::format("{} min", seconds / 60)
                           : fmt::format("{} h", seconds / 3'600);
}

std::string text_of(const Json& value) {
  if (value.is_null()) {
    return {};
  }
  if (value.is_object()) {
    return "0x" + value.at("hex").get<std::string>();
  }
  return value.is_string() ? escaped(value.get<std::string>()) : value.dump();
}

std::string session_text(const Json& record) {
  return report::session_of_row(record).value_or("(null)");
}

void print_partitions(Output& out, const Json& partitions) {
  Columns columns({"TOPIC", "PARTITION", "POSITION", "END", "LAG", "UNFINISHED", "PAUSED"});
  for (const Json& one : partitions) {
    columns.add({text_of(one.at("topic")), text_of(one.at("partition")),
                 text_of(one.at("position")), text_of(one.at("end")), text_of(one.at("lag")),
                 text_of(one.at("unfinished")), text_of(one.at("paused"))});
  }
  columns.print(out);
}

void print_records(Output& out, const Json& records) {
  Columns columns({"SESSION", "TOPIC", "PARTITION", "OFFSET", "STATE", "FOR", "AGE", "FAILURES",
                   "BEHIND", "CAUSE"});
  for (const Json& one : records) {
    columns.add({session_text(one), text_of(one.at("topic")), text_of(one.at("partition")),
                 text_of(one.at("offset")), text_of(one.at("state")),
                 duration_text(one.at("stateMs").get<std::int64_t>()),
                 duration_text(one.at("ageMs").get<std::int64_t>()), text_of(one.at("failures")),
                 text_of(one.at("behind")),
                 weir::internal::plain_error_text(text_of(one.at("cause")))});
  }
  columns.print(out);
}

void print_waiting(Output& out, const Json& partitions) {
  Columns columns({"TOPIC", "PARTITION", "WAITING-FOR", "CAUSE"});
  for (const Json& one : partitions) {
    columns.add({text_of(one.at("topic")), text_of(one.at("partition")),
                 duration_text(one.at("ageMs").get<std::int64_t>()), text_of(one.at("cause"))});
  }
  columns.print(out);
}

void print_quarantined(Output& out, const Json& sessions) {
  Columns columns({"SESSION", "TOPIC", "PARTITION", "STATE", "HELD", "HEAD"});
  for (const Json& one : sessions) {
    columns.add({session_text(one), text_of(one.at("topic")), text_of(one.at("partition")),
                 "quarantined", text_of(one.at("records")), text_of(one.at("head"))});
  }
  columns.print(out);
}

std::string partition_names(const std::set<TopicPartition>& partitions) {
  std::string names;
  for (const TopicPartition& partition : partitions) {
    names.append(names.empty() ? "" : ", ").append(escaped(partition.to_string()));
  }
  return names;
}

template <class Partitions>
bool has_any(const Partitions& partitions, const std::set<TopicPartition>& wanted) {
  return std::ranges::any_of(wanted, [&](const auto& one) { return partitions.contains(one); });
}

// An endpoint whose polling thread does not answer returns its previous status.
bool is_unresponsive(const InstanceStatus& instance) {
  const std::chrono::milliseconds silence(instance.json.value("silenceMs", std::int64_t{0}));
  return instance.is_live && silence >= kSessionPageWait;
}

// A saved status has all sessions, whichever was asked for.
void keep_session(Json& status, const std::string& session) {
  for (const char* const key : {"stuck", "quarantined"}) {
    if (const auto rows = status.find(key); rows != status.end()) {
      rows->erase(std::remove_if(rows->begin(), rows->end(),
                                 [&](const Json& one) { return session_text(one) != session; }),
                  rows->end());
    }
  }
}

bool lists_sessions(const InstanceStatus& instance) {
  return !instance.json.at("stuck").empty() ||
         !instance.json.value("quarantined", Json::array()).empty();
}

std::string absence_text(const SessionGroup& group, const InstanceStatus& instance,
                         const std::string& bytes) {
  const std::string session = "Session " + printed_session(bytes);
  const std::set<TopicPartition> homes = group.partitions_of(bytes);
  if (!homes.empty() && !has_any(instance.partitions, homes)) {
    return fmt::format("{} belongs to {}, which is not assigned to this instance", session,
                       partition_names(homes));
  }
  if (homes.empty() ? !instance.waiting.empty() : has_any(instance.waiting, homes)) {
    return session + " may have records in a partition that is waiting";
  }
  if (!instance.is_live || is_unresponsive(instance)) {
    return session +
           " is not in this status, which has only the first unfinished records of each partition";
  }
  return fmt::format("{} has no unfinished record in the partitions of this instance ({})", session,
                     instance.partitions.empty() ? "none" : partition_names(instance.partitions));
}

void print_heading(Output& out, const InstanceStatus& instance) {
  const Json& json = instance.json;
  const Json& signals = json.at("signals");
  out.line(fmt::format(
      "Group: {}\tState: {}\tSessions: {}\tRetrying: {}\tDead letters: {}\t"
      "Order violations: {}\tQuarantined: {}",
      text_of(json.at("group")), text_of(json.at("state")), text_of(signals.at("lanes")),
      text_of(signals.at("lanesRetrying")), text_of(json.at("counts").at("deadLetters")),
      text_of(signals.at("orderViolations")),
      text_of(json.value("sessionsQuarantined", Json("-")))));
  if (!instance.is_live) {
    out.line(fmt::format("As of {} ago, from {}: the program has no reachable HTTP endpoint",
                         duration_text(instance.age_ms), instance.from));
  } else if (is_unresponsive(instance)) {
    out.line(fmt::format("From {}, which has not polled for {}: this is its previous status",
                         instance.from, duration_text(json.at("silenceMs").get<std::int64_t>())));
  } else {
    out.line("From " + instance.from);
  }
  if (!json.at("failure").is_null()) {
    out.line("Failure: " + text_of(json.at("failure")));
  }
  if (json.value("leaseExpired", false)) {
    out.line("Lease expired: no attempt starts until the group confirms the membership");
  }
  if (signals.value("outage", false)) {
    out.line("Outage: nearly all attempts fail, so records wait and are not dead-lettered");
  }
}

void print_instance(Output& out, const SessionGroup& group, const InstanceStatus& instance,
                    const std::optional<std::string>& session) {
  print_heading(out, instance);
  if (!session.has_value()) {
    print_partitions(out, instance.json.at("partitions"));
  } else if (!lists_sessions(instance)) {
    out.line(absence_text(group, instance, *session));
  }
  print_waiting(out, instance.json.value("waiting", Json::array()));
  print_records(out, instance.json.at("stuck"));
  print_quarantined(out, instance.json.value("quarantined", Json::array()));
}

constexpr const char* kUnseenCauses =
    "An instance is also not seen if it has died, has weir.http.pages=probes, or has a token that "
    "is not in WEIR_HTTP_TOKEN_FILE here";

void print_unseen(Output& out, const SessionGroup& group) {
  if (group.instances.empty()) {
    out.line(fmt::format("Group: {}\tState: unknown", escaped(group.name)));
  }
  if (group.unseen.empty()) {
    return;
  }
  out.line(fmt::format(
      "Not seen: no current status of {} of group {}; add --http for each running instance. {}",
      count_with_noun(group.unseen.size(), "partition"), escaped(group.name), kUnseenCauses));
  Columns columns({"TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "CLIENT", "HOST"});
  const auto number = [](std::optional<std::int64_t> value) {
    return value.has_value() ? std::to_string(*value) : "";
  };
  for (const auto& [partition, known] : group.unseen) {
    columns.add({escaped(partition.topic), std::to_string(partition.partition.value()),
                 number(known.committed), number(known.end), number(known.lag),
                 known.owner ? escaped(known.owner->client_id) : "",
                 known.owner ? escaped(known.owner->host) : ""});
  }
  columns.print(out);
}

void print_status_json(Output& out, const SessionGroup& group, const InstanceStatus* instance) {
  out.line(report::json_text(report::session_instance_json(group, instance)));
}

// One run of `session list` or `show`. A source that fails is reported, and the others are shown.
class SessionCommand {
 public:
  SessionCommand(const CommonOptions& common, const SessionCommandOptions& options)
      : common_(common), options_(options) {
    if (!options.group.empty()) {
      filter_.groups = {options.group};
    }
    if (!options.session.empty()) {
      filter_.session = report::session_bytes(options.session);
    }
  }

  // `log` may be null if there are addresses. Returns the exit code.
  int run(LogHandle* log) {
    if (log != nullptr && !options_.group.empty()) {
      filter_.groups =
          report::selected_groups(log->backend(), log->state_directory(), options_.group);
    }
    if (options_.http.empty() && log != nullptr) {
      search(*log);
    } else {
      query_addresses();
    }
    for (SessionGroup& group : groups_) {
      find_unseen(group, log);
      print(group);
    }
    if (!has_shown_session_) {
      std::ranges::for_each(groups_, [this](const auto& group) { check_session_seen(group); });
    }
    int code = kOk;
    for (const Error& error : errors_) {
      code = std::max(code, report(kProgram, error));
    }
    return code;
  }

 private:
  SessionGroup& group_named(const std::string& name) {
    const auto found = std::ranges::find(groups_, name, &SessionGroup::name);
    return found != groups_.end() ? *found : groups_.emplace_back(SessionGroup{.name = name});
  }

  void add(std::vector<InstanceStatus> instances) {
    std::ranges::stable_sort(instances, {}, &InstanceStatus::group);
    for (InstanceStatus& instance : instances) {
      SessionGroup& group = group_named(instance.group);
      group.instances.push_back(std::move(instance));
    }
  }

  void query_addresses() {
    for (const std::string& address : options_.http) {
      if (auto found = report::query_instance(address, filter_); found.ok()) {
        add(std::move(found).value());
      } else {
        errors_.push_back(std::move(found).error());
      }
    }
  }

  void search(LogHandle& log) {
    add(report::find_instances(log.state_directory(), filter_, errors_));
    if (const auto names =
            report::list_session_groups(log.backend(), log.state_directory(), filter_);
        names.ok()) {
      std::ranges::for_each(*names, [this](const std::string& name) { group_named(name); });
    } else if (groups_.empty()) {
      errors_.push_back(names.error());
    } else {
      say("{}: warning: other groups may be missing: {}\n", kProgram, names.error().to_string());
    }
    if (!groups_.empty() || !errors_.empty()) {
      return;
    }
    const std::string message = fmt::format(
        "no session group{} was found in the log or in {}; specify the endpoint of a running "
        "program with --http{}",
        options_.group.empty() ? "" : " " + options_.group, log.state_directory(),
        options_.group.empty() ? ", or its group with --group" : "");
    if (!options_.group.empty() || filter_.session.has_value()) {
      errors_.emplace_back(Errc::kNotFound, message);
    } else if (!common_.quiet) {
      say("{}: {}\n", kProgram, message);
    }
  }

  static void find_unseen(SessionGroup& group, LogHandle* log) {
    if (log == nullptr) {
      group.find_unseen();
    } else if (const Status found = group.find_unseen(log->backend()); !found.ok()) {
      say("{}: warning: cannot read the offsets and members of group {}: {}\n", kProgram,
          group.name, found.error().to_string());
    }
    if (group.inputs.empty() && !group.instances.empty() && log == nullptr) {
      say("{}: warning: {} does not report its input topics, so group {} may have other "
          "partitions; add --bootstrap-server to see them\n",
          kProgram, group.instances.front().from, group.name);
    }
  }

  void print(SessionGroup& group) {
    Output out;
    const bool is_json = common_.format == Format::kJson;
    for (InstanceStatus& instance : group.instances) {
      try {
        if (filter_.session.has_value() && !instance.is_live) {
          keep_session(instance.json, printed_session(*filter_.session));
        }
        has_shown_session_ = has_shown_session_ || lists_sessions(instance);
        if (is_json) {
          print_status_json(out, group, &instance);
        } else {
          print_instance(out, group, instance, filter_.session);
        }
      } catch (const Json::exception& mismatch) {
        errors_.push_back(report::unexpected_status_format(instance.from, mismatch));
      }
    }
    if (!is_json) {
      print_unseen(out, group);
    } else if (group.instances.empty()) {
      print_status_json(out, group, nullptr);
    }
  }

  // An empty answer about a session is an error unless it comes from the session's owner.
  void check_session_seen(const SessionGroup& group) {
    if (!filter_.session.has_value()) {
      return;
    }
    const std::set<TopicPartition> homes = group.partitions_of(*filter_.session);
    std::set<TopicPartition> missing;
    for (const auto& [partition, known] : group.unseen) {
      if (homes.empty() || homes.contains(partition)) {
        missing.insert(partition);
      }
    }
    if (!missing.empty() || group.instances.empty()) {
      errors_.emplace_back(
          Errc::kNotFound,
          fmt::format("cannot see session {} of group {}: there is no current status of {}; "
                      "specify the owner's endpoint with --http. {}",
                      printed_session(*filter_.session), group.name,
                      missing.empty() ? "its partition" : partition_names(missing), kUnseenCauses));
    }
  }

  const CommonOptions& common_;
  const SessionCommandOptions& options_;
  report::InstanceFilter filter_;
  std::vector<SessionGroup> groups_;
  std::vector<Error> errors_;
  bool has_shown_session_ = false;
};

}  // namespace

int session_list(const CommonOptions& common, const SessionCommandOptions& options) {
  SessionCommand command(common, options);
  if (options.http.empty()) {
    int code = kOk;
    const int done = with_log(common, Access::kRead, [&](LogHandle& log) {
      code = command.run(&log);
      return Status();
    });
    return done == kOk ? code : done;
  }
  if (!common.is_cluster()) {
    return command.run(nullptr);
  }
  // The instances can answer while the cluster is down.
  const auto log = LogHandle::open(common, Access::kRead);
  if (!log.ok()) {
    say("{}: warning: {}\n", kProgram, log.error().to_string());
  }
  return command.run(log.ok() ? log->get() : nullptr);
}

}  // namespace weir::cli
