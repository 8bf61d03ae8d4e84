#include "apps/lib/report/session_instances.h"

#include "apps/lib/report/status_page.h"

#include <weir/operators/session_status.h>
#include <weir/operators/status_pages.h>
#include <weir/runtime/clock.h>
#include <weir/runtime/file_system.h>
#include <weir/runtime/http_endpoint.h>
#include <weir/runtime/json_text.h>
#include <weir/state/serde_text.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

namespace weir::report {
namespace {

using StatusJson = nlohmann::ordered_json;

// A processor that is making progress saves its status every five seconds.
constexpr std::int64_t kCurrentAgeMaxMs = 15'000;

std::set<TopicPartition> partitions_in(const StatusJson& rows) {
  std::set<TopicPartition> partitions;
  for (const StatusJson& row : rows) {
    partitions.insert(
        {row.at("topic").get<std::string>(), PartitionId(row.at("partition").get<std::int32_t>())});
  }
  return partitions;
}

Result<InstanceStatus> parse_status(StatusJson parsed, std::string from, bool is_live) {
  if (!parsed.is_object() || !parsed.contains("group") || !parsed.contains("stuck")) {
    return Error(Errc::kCorrupt, fmt::format("{} is not a session status report", from));
  }
  InstanceStatus status{.json = std::move(parsed), .from = std::move(from), .is_live = is_live};
  const StatusJson& json = status.json;
  try {
    status.group = json.at("group").get<std::string>();
    status.is_running = json.at("state") == "running";
    status.age_ms =
        std::max<std::int64_t>(0, system_clock().now() - json.at("at").get<std::int64_t>());
    status.waiting = partitions_in(json.value("waiting", StatusJson::array()));
    status.partitions = partitions_in(json.at("partitions"));
    status.partitions.insert(status.waiting.begin(), status.waiting.end());
    for (const StatusJson& input : json.value("inputs", StatusJson::array())) {
      status.inputs[input.at("topic").get<std::string>()] =
          input.at("partitions").get<std::int32_t>();
    }
    status.has_key_sessions = json.value("keySessions", true);
    if (const StatusJson topic = json.value("deadLetterTopic", StatusJson()); !topic.is_null()) {
      status.dead_letter_topic = topic.get<std::string>();
    }
    if (const StatusJson stall = json.value("stall", StatusJson()); !stall.is_null()) {
      status.stall = stall.at("cause").get<std::string>();
      status.stalled_ms = stall.at("ageMs").get<std::int64_t>();
    }
  } catch (const StatusJson::exception& mismatch) {
    return unexpected_status_format(status.from, mismatch);
  }
  return status;
}

Result<InstanceStatus> read_status(const std::string& path) {
  WEIR_TRY_ASSIGN(const std::string text, read_file(posix_file_system(), path));
  return parse_status(StatusJson::parse(text, nullptr, false), path, false);
}

std::vector<std::string> subfolders(const std::string& path, std::vector<Error>& errors) {
  std::vector<std::string> names;
  const Result<std::vector<DirectoryEntry>> entries = posix_file_system().list(path);
  if (!entries.ok()) {
    if (entries.error().code() != Errc::kNotFound) {
      errors.push_back(entries.error());
    }
    return names;
  }
  for (const DirectoryEntry& entry : *entries) {
    if (entry.kind == FileKind::kDirectory) {
      names.push_back(entry.name);
    }
  }
  return names;
}

// A folder is named after a processor's group or an application. The group of lanes is APP-NAME.
bool is_folder_of(const std::string& name, const std::string& group) {
  const std::string own = state_folder_of(group);
  return own == name || own.starts_with(name + "-");
}

std::vector<InstanceStatus> query_folder(const std::string& state_dir, const std::string& name,
                                         const InstanceFilter& filter) {
  const std::optional<std::string> address = read_http_address(state_dir, name);
  if (!address.has_value()) {
    return {};
  }
  auto live = query_instance(*address, filter);
  if (!live.ok()) {
    return {};
  }
  // After a crash, another program may have the port.
  std::erase_if(*live, [&](const InstanceStatus& one) { return !is_folder_of(name, one.group); });
  return std::move(live).value();
}

// Lanes, and all but the first processor of a group, save their status in subfolders.
std::vector<InstanceStatus> read_folder(const std::string& folder, std::vector<Error>& errors) {
  std::vector<std::string> paths{join_path(folder, kSessionStatusFile)};
  for (const std::string& name : subfolders(folder, errors)) {
    paths.push_back(join_path(join_path(folder, name), kSessionStatusFile));
  }
  std::vector<InstanceStatus> saved;
  for (const std::string& path : paths) {
    if (!path_exists(posix_file_system(), path)) {
      continue;
    }
    if (Result<InstanceStatus> status = read_status(path); status.ok()) {
      saved.push_back(std::move(status).value());
    } else {
      errors.push_back(std::move(status).error());
    }
  }
  return saved;
}

std::vector<InstanceStatus> without_superseded(std::vector<InstanceStatus> all) {
  std::ranges::stable_sort(
      all, {}, [](const InstanceStatus& one) { return std::pair(!one.is_live, one.age_ms); });
  std::map<std::string, std::set<TopicPartition>> covered;
  std::vector<InstanceStatus> kept;
  for (InstanceStatus& one : all) {
    const auto [group, is_first] = covered.try_emplace(one.group);
    if (is_first || !std::ranges::includes(group->second, one.partitions)) {
      group->second.insert(one.partitions.begin(), one.partitions.end());
      kept.push_back(std::move(one));
    }
  }
  return kept;
}

std::vector<std::string> selected_folders(const std::string& state_dir,
                                          const InstanceFilter& filter,
                                          std::vector<Error>& errors) {
  std::vector<std::string> names = subfolders(state_dir, errors);
  std::erase_if(names, [&](const std::string& name) {
    const auto is_here = [&](const std::string& group) { return is_folder_of(name, group); };
    return !filter.groups.empty() && std::ranges::none_of(filter.groups, is_here);
  });
  return names;
}

}  // namespace

std::string printed_session(const std::string& bytes) {
  const bool is_text = is_utf8(bytes) && std::none_of(bytes.begin(), bytes.end(), [](char c) {
                         return static_cast<unsigned char>(c) < ' ' || c == '\x7f';
                       });
  return is_text ? bytes : "0x" + hex_text(bytes);
}

std::string session_bytes(const std::string& given) {
  if (given.starts_with("0x")) {
    Result<std::string> bytes = state::value_bytes("hex", given.substr(2));
    if (bytes.ok() && printed_session(*bytes) != *bytes) {
      return std::move(bytes).value();
    }
  }
  return given;
}

std::optional<std::string> session_of_row(const StatusJson& row) {
  const StatusJson& session = row.at("session");
  if (session.is_null()) {
    return std::nullopt;
  }
  return session.is_string() ? printed_session(session.get<std::string>())
                             : "0x" + session.at("hex").get<std::string>();
}

std::optional<std::string> read_http_address(const std::string& state_dir,
                                             const std::string& name) {
  const Result<std::string> text =
      read_file(posix_file_system(), join_path(join_path(state_dir, name), kHttpAddressFile));
  return text.ok() ? std::optional(text->substr(0, text->find('\n'))) : std::nullopt;
}

Result<InstanceStatus> local_instance_status(const SessionStatus& status) {
  return parse_status(StatusJson::parse(session_status_json(status), nullptr, false),
                      "this process", true);
}

bool InstanceStatus::is_current() const {
  return is_running && (is_live || age_ms <= kCurrentAgeMaxMs);
}

Error unexpected_status_format(const std::string& from, const std::exception& mismatch) {
  return {Errc::kCorrupt,
          fmt::format("{} has an unexpected format: {} (another version?)", from, mismatch.what())};
}

Result<std::vector<InstanceStatus>> query_instance(const std::string& address,
                                                   const InstanceFilter& filter) {
  const std::string from = "http://" + address;
  const std::string target = filter.session.has_value()
                                 ? "/sessions?session=" + url_encoded(*filter.session)
                                 : "/sessions";
  WEIR_TRY_ASSIGN(const HttpAnswer answer, get_status_page(address, target, filter.timeout));
  if (answer.status != 200) {
    return Error(
        Errc::kNotFound,
        fmt::format("{} returned status {} for {}: {}", from, answer.status, target,
                    std::string_view(answer.body.begin(), std::ranges::find(answer.body, '\n'))));
  }
  StatusJson parsed = StatusJson::parse(answer.body, nullptr, false);
  if (!parsed.is_array() || parsed.empty()) {
    parsed = StatusJson::array({std::move(parsed)});
  }
  std::vector<InstanceStatus> found;
  std::vector<std::string> others;
  for (StatusJson& one : parsed) {
    WEIR_TRY_ASSIGN(InstanceStatus status, parse_status(std::move(one), from, true));
    if (filter.accepts(status.group)) {
      found.push_back(std::move(status));
    } else {
      others.push_back(status.json.at("group").dump());
    }
  }
  if (found.empty()) {
    return Error(
        Errc::kNotFound,
        fmt::format("{} has sessions of group {}, not of {}; use another address or omit --group",
                    from, fmt::join(others, ", "), fmt::join(filter.groups, ", ")));
  }
  return found;
}

std::vector<InstanceStatus> with_saved_instances(std::vector<InstanceStatus> live,
                                                 const std::string& state_dir,
                                                 const InstanceFilter& filter,
                                                 std::vector<Error>& errors) {
  for (const std::string& name : selected_folders(state_dir, filter, errors)) {
    std::ranges::move(read_folder(join_path(state_dir, name), errors), std::back_inserter(live));
  }
  std::erase_if(live, [&](const InstanceStatus& one) { return !filter.accepts(one.group); });
  return without_superseded(std::move(live));
}

std::vector<InstanceStatus> find_instances(const std::string& state_dir,
                                           const InstanceFilter& filter,
                                           std::vector<Error>& errors) {
  std::vector<InstanceStatus> live;
  std::vector<Error> repeated;  // with_saved_instances() lists the directory again
  for (const std::string& name : selected_folders(state_dir, filter, repeated)) {
    std::ranges::move(query_folder(state_dir, name, filter), std::back_inserter(live));
  }
  return with_saved_instances(std::move(live), state_dir, filter, errors);
}

}  // namespace weir::report
