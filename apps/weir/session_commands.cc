#include "apps/cli/columns.h"
#include "apps/cli/escape.h"
#include "apps/cli/exit_codes.h"
#include "apps/cli/status_server.h"
#include "apps/weir/commands.h"
#include "apps/weir/serde_text.h"

#include <weir/operators/session_status.h>
#include <weir/runtime/clock.h>
#include <weir/runtime/file_system.h>
#include <weir/runtime/http_endpoint.h>
#include <weir/runtime/json_text.h>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <chrono>

namespace weir::cli {
namespace {

using Json = nlohmann::ordered_json;

constexpr auto kAnswerTime = std::chrono::seconds(5);

// What a processor says of its sessions: now, or when it last wrote its file.
struct Told {
  Json json;
  std::string from;  // address or file
  bool is_live = false;
};

// Sessions are any bytes. Those that a terminal cannot show are printed, and given, as 0x and hex.
std::string printed_session(const std::string& bytes) {
  const bool is_text = is_utf8(bytes) && std::none_of(bytes.begin(), bytes.end(), [](char c) {
                         return static_cast<unsigned char>(c) < ' ' || c == '\x7f';
                       });
  return is_text ? bytes : "0x" + hex_text(bytes);
}

std::string session_bytes(const std::string& given) {
  if (given.starts_with("0x")) {
    Result<std::string> bytes = value_bytes("hex", given.substr(2));
    if (bytes.ok() && printed_session(*bytes) != *bytes) {
      return std::move(bytes).value();
    }
  }
  return given;
}

Result<Told> parse_told(const std::string& text, std::string from, bool is_live) {
  Told told{Json::parse(text, nullptr, false), std::move(from), is_live};
  if (!told.json.is_object() || !told.json.contains("group") || !told.json.contains("stuck")) {
    return Error(Errc::kCorrupt, fmt::format("{} is not a session status report", told.from));
  }
  return told;
}

Result<Told> ask(const std::string& address, const SessionCommandOptions& options) {
  std::string target = "/sessions";
  if (!options.session.empty()) {
    target += "?session=" + url_encoded(session_bytes(options.session));
  }
  WEIR_TRY_ASSIGN(const HttpAnswer answer, http_get(address, target, kAnswerTime));
  if (answer.status != 200) {
    return Error(
        Errc::kNotFound,
        fmt::format("http://{} returned status {} for {}: {}", address, answer.status, target,
                    std::string_view(answer.body.begin(), std::ranges::find(answer.body, '\n'))));
  }
  WEIR_TRY_ASSIGN(Told told, parse_told(answer.body, "http://" + address, true));
  if (!options.group.empty() && told.json["group"] != Json(options.group)) {
    return Error(
        Errc::kNotFound,
        fmt::format("{} has sessions of group {}, not of {}; use another address or omit --group",
                    told.from, told.json["group"].dump(), options.group));
  }
  return told;
}

// Of the processor that has `folder`: from its endpoint if one answers, else from its file.
Result<std::optional<Told>> ask_or_read(const std::string& state, const std::string& name,
                                        const SessionCommandOptions& options) {
  const std::string folder = join_path(state, name);
  FileSystem& files = posix_file_system();
  const Result<std::string> address = read_file(files, join_path(folder, kAddressFile));
  if (address.ok()) {
    Result<Told> told = ask(address->substr(0, address->find('\n')), options);
    // After a crash the port may be somebody else's.
    if (told.ok() && told->json["group"].is_string() &&
        state_folder_of(told->json["group"].get<std::string>()) == name) {
      return std::optional<Told>(std::move(told).value());
    }
  }
  const std::string path = join_path(folder, kSessionStatusFile);
  if (!path_exists(files, path)) {
    return std::optional<Told>();
  }
  WEIR_TRY_ASSIGN(const std::string text, read_file(files, path));
  WEIR_TRY_ASSIGN(Told told, parse_told(text, path, false));
  return std::optional<Told>(std::move(told));
}

// What cannot be read is named on stderr, and `code` tells of it: the other groups are fine.
Result<std::vector<Told>> find_all(LogHandle& log, const SessionCommandOptions& options,
                                   int& code) {
  const std::string& state = log.state_directory();
  std::vector<Told> all;
  const Result<std::vector<DirectoryEntry>> entries = posix_file_system().list(state);
  if (!entries.ok() && entries.error().code() != Errc::kNotFound) {
    return entries.error();
  }
  for (const DirectoryEntry& entry : entries.ok() ? *entries : std::vector<DirectoryEntry>()) {
    if (entry.kind != FileKind::kDirectory ||
        (!options.group.empty() && entry.name != state_folder_of(options.group))) {
      continue;
    }
    Result<std::optional<Told>> told = ask_or_read(state, entry.name, options);
    if (!told.ok()) {
      code = report(kProgram, told.error());
    } else if (told->has_value()) {
      all.push_back(**std::move(told));
    }
  }
  if (all.empty() && code == kOk && !(options.group.empty() && options.session.empty())) {
    return Error(Errc::kNotFound,
                 fmt::format("no group{} has saved a session status in {}; specify the endpoint of "
                             "a running program with --http",
                             options.group.empty() ? "" : " " + options.group, state));
  }
  return all;
}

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
  const Json& session = record.at("session");
  return session.is_null()     ? "(null)"
         : session.is_string() ? printed_session(session.get<std::string>())
                               : text_of(session);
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
                 text_of(one.at("behind")), text_of(one.at("cause"))});
  }
  columns.print(out);
}

void print_text(Output& out, const Told& told, std::int64_t age_ms, const std::string& session) {
  const Json& json = told.json;
  const Json& signals = json.at("signals");
  out.line(fmt::format(
      "Group: {}\tState: {}\tSessions: {}\tRetrying: {}\tDead letters: {}\t"
      "Order violations: {}",
      text_of(json.at("group")), text_of(json.at("state")), text_of(signals.at("lanes")),
      text_of(signals.at("lanesRetrying")), text_of(json.at("counts").at("deadLetters")),
      text_of(signals.at("orderViolations"))));
  if (!told.is_live) {
    out.line(fmt::format("As of {} ago, from {}: the program has no reachable HTTP endpoint",
                         duration_text(age_ms), told.from));
  }
  if (!json.at("failure").is_null()) {
    out.line("Failure: " + text_of(json.at("failure")));
  }
  if (session.empty()) {
    print_partitions(out, json.at("partitions"));
  } else if (json.at("stuck").empty()) {
    out.line(told.is_live ? fmt::format("Session {} has no unfinished record", session)
                          : fmt::format("Session {} is not in the file, which has only the first "
                                        "unfinished records of each partition",
                                        session));
  }
  print_records(out, json.at("stuck"));
}

// Returns the exit code. What cannot be shown is named on stderr, and the others are shown.
int print_all(const CommonOptions& common, const SessionCommandOptions& options,
              std::vector<Told> all) {
  Output out;
  int code = kOk;
  const std::string session = printed_session(session_bytes(options.session));
  for (Told& told : all) {
    try {
      const std::int64_t age =
          std::max<std::int64_t>(0, system_clock().now() - told.json.at("at").get<std::int64_t>());
      Json& records = told.json.at("stuck");
      if (!options.session.empty() && !told.is_live) {
        records.erase(std::remove_if(records.begin(), records.end(),
                                     [&](const Json& one) { return session_text(one) != session; }),
                      records.end());
      }
      if (common.format == Format::kJson) {
        told.json["live"] = told.is_live;
        told.json["reportAgeMs"] = age;
        out.line(told.json.dump(-1, ' ', false, Json::error_handler_t::replace));
      } else {
        print_text(out, told, age, session);
      }
    } catch (const Json::exception& mismatch) {
      code = report(kProgram, {Errc::kCorrupt,
                               fmt::format("{} has an unexpected format: {} (another version?)",
                                           told.from, mismatch.what())});
    }
  }
  return code;
}

}  // namespace

int session_list(const CommonOptions& common, const SessionCommandOptions& options) {
  if (!options.http.empty()) {
    Result<Told> told = ask(options.http, options);
    return told.ok() ? print_all(common, options, {std::move(told).value()})
                     : report(kProgram, told.error());
  }
  int code = kOk;
  const int done = with_log(common, Access::kRead, [&](LogHandle& log) -> Status {
    WEIR_TRY_ASSIGN(std::vector<Told> all, find_all(log, options, code));
    code = std::max(code, print_all(common, options, std::move(all)));
    return {};
  });
  return done == kOk ? code : done;
}

}  // namespace weir::cli
