#pragma once

#include <weir/runtime/crc32c.h>
#include <weir/runtime/types.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>

// Not a stable API. docs/internals/formats/job_records.md describes the stored form.

namespace weir::internal {

inline constexpr std::string_view kExportGroupPrefix = "weir.export.";
inline constexpr std::string_view kBackupGroupPrefix = "weir.backup.";
inline constexpr std::string_view kImportGroupPrefix = "weir.import.";
inline constexpr std::string_view kMirrorGroupPrefix = "weir.mirror.";

inline bool is_job_group(std::string_view group) {
  return group.starts_with(kExportGroupPrefix) || group.starts_with(kBackupGroupPrefix) ||
         group.starts_with(kImportGroupPrefix) || group.starts_with(kMirrorGroupPrefix);
}

inline std::string export_group(std::string_view topic, std::string_view location) {
  return fmt::format("{}{}.{:08x}", kExportGroupPrefix, topic, crc32c(location));
}

inline std::string import_group(std::string_view name) {
  return fmt::format("{}{}", kImportGroupPrefix, name);
}

inline std::string mirror_group(std::string_view target, std::string_view position_key) {
  return fmt::format("{}{}.{:08x}", kMirrorGroupPrefix, target, crc32c(position_key));
}

inline std::string backup_group(std::string_view location) {
  return fmt::format("{}{:08x}", kBackupGroupPrefix, crc32c(location));
}

// What an import, export, mirror or backup says about itself, in the metadata of an offset of its
// own group. It is only displayed: no job resumes from it.
struct JobRecord {
  enum class State : std::uint8_t { kRunning, kPaused, kStopped, kFailed, kFinished };
  static constexpr std::array<std::string_view, 5> kStates = {"running", "paused", "stopped",
                                                              "failed", "finished"};
  // How often a running export writes its record.
  static constexpr std::int64_t kHeartbeatMs = 5000;

  State state = State::kRunning;
  bool is_continuous = false;    // --follow, or --every
  Timestamp time = 0;            // of an export's last report, or of the last complete backup
  Timestamp since = 0;           // when `state` began
  std::int64_t interval_ms = 0;  // between commits or backups; 0 if it is unknown
  std::string location = {};
  std::string error = {};
  std::optional<std::uint64_t> retained_bytes = {};  // by the source of an import

  // Long texts are cut, so that the result fits into the metadata of an offset.
  std::string encode() const {
    std::string line = location.substr(0, 300);
    std::ranges::replace(line, '\n', ' ');
    return fmt::format(
        "weir-job-1 {} {} {} {} {}{}\n{}\n{}", kStates.at(static_cast<std::size_t>(state)),
        is_continuous ? 1 : 0, time, since, interval_ms,
        retained_bytes ? fmt::format(" {}", *retained_bytes) : "", line, error.substr(0, 1000));
  }

  // nullopt for any other text. The numbers of a result are small enough to be added.
  static std::optional<JobRecord> decode(const std::string& text) {
    std::istringstream in(text);
    JobRecord record;
    std::string format;
    std::string name;
    std::string later_fields;
    in >> format >> name >> record.is_continuous >> record.time >> record.since >>
        record.interval_ms;
    const auto* const found = std::ranges::find(kStates, name);
    const auto [least, most] = std::minmax({record.time, record.since, record.interval_ms});
    if (!std::getline(in, later_fields) || !std::getline(in, record.location) ||
        format != "weir-job-1" || found == kStates.end() || least < 0 || most > INT64_MAX / 8) {
      return std::nullopt;
    }
    record.state = static_cast<State>(found - kStates.begin());
    if (std::uint64_t bytes = 0; std::istringstream(later_fields) >> bytes) {
      record.retained_bytes = bytes;
    }
    std::getline(in, record.error, '\0');
    return record;
  }
};

}  // namespace weir::internal
