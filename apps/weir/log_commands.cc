#include "apps/weir/log_commands.h"

#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/cli/progress.h"
#include "apps/lib/cli/stored_report.h"
#include "apps/lib/report/json_values.h"
#include "apps/weir/state_erasure.h"

#include <weir/log/log_dump.h>
#include <weir/log/log_repair.h>
#include <weir/log/log_verify.h>

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

namespace weir::cli {
namespace {

std::string_view severity_name(log::VerifySeverity severity) {
  return severity == log::VerifySeverity::kDamage ? "damage" : "note";
}

report::Json verify_finding_json(const log::VerifyFinding& finding) {
  report::Json json = {{"severity", severity_name(finding.severity)}, {"file", finding.file}};
  const auto add = [&json](const char* name, const auto& number) {
    if (number) {
      json[name] = report::wide(*number);
    }
  };
  add("position", finding.position);
  add("endPosition", finding.end_position);
  add("firstOffset", finding.first_offset);
  add("nextOffset", finding.next_offset);
  json["what"] = finding.what;
  return json;
}

// "damage: FILE, bytes 2923 to 3159, offsets 106 to 107: crc is .."
std::string finding_text(const log::VerifyFinding& finding) {
  std::string text = fmt::format("{}: {}", severity_name(finding.severity), finding.file);
  if (finding.position) {
    text += finding.end_position
                ? fmt::format(", bytes {} to {}", *finding.position, *finding.end_position)
                : fmt::format(", at byte {}", *finding.position);
  }
  if (finding.first_offset) {
    const std::int64_t first = finding.first_offset->value();
    const std::int64_t last = finding.next_offset ? finding.next_offset->value() - 1 : first;
    text += last > first ? fmt::format(", offsets {} to {}", first, last)
            : !finding.end_position || finding.next_offset
                ? fmt::format(", offset {}", first)
                : fmt::format(", offsets from {}", first);
  }
  return fmt::format("{}: {}", text, finding.what);
}

std::string totals_json(const log::VerifyTotals& totals) {
  return report::json_text({{"sound", totals.sound()},
                            {"partitions", totals.partitions},
                            {"segments", totals.segments},
                            {"batches", totals.batches},
                            {"records", totals.records},
                            {"bytes", totals.bytes},
                            {"damage", totals.damage},
                            {"notes", totals.notes}});
}

std::string totals_text(const log::VerifyTotals& totals) {
  return fmt::format("{}: {}, {}, {}, {}, {}; {}, {}", totals.sound() ? "sound" : "damaged",
                     quantity(totals.partitions, "partition"), quantity(totals.segments, "segment"),
                     quantity(totals.batches, "batch", "es"), quantity(totals.records, "record"),
                     quantity(totals.bytes, "byte"), quantity(totals.damage, "problem"),
                     quantity(totals.notes, "note"));
}

std::string recovery_json(const log::PartitionRecovery& recovery) {
  using report::Json;
  return report::json_text(
      {{"partition", recovery.name.to_string()},
       {"scannedBytes", recovery.scanned_bytes},
       {"replayedBytes", recovery.replayed_bytes},
       {"cutBytes", recovery.cut_bytes},
       {"cutFromOffset", recovery.cut_from == kNoOffset ? Json() : report::wide(recovery.cut_from)},
       {"segmentsRemoved", recovery.segments_removed},
       {"indexesRebuilt", recovery.indexes_rebuilt},
       {"reason", report::null_if_empty(recovery.reason)},
       {"damaged", recovery.damaged},
       {"failure", recovery.failure.ok() ? Json() : Json(recovery.failure.error().message())}});
}

std::string recovery_text(const log::PartitionRecovery& recovery) {
  const std::string name = recovery.name.to_string();
  if (!recovery.failure.ok()) {
    return fmt::format("{}: unavailable: {}\n", name, recovery.failure.error().message());
  }
  std::string text = fmt::format("{}: {} bytes scanned", name, recovery.scanned_bytes);
  if (recovery.replayed_bytes > 0) {
    text += fmt::format(", {} bytes from the write-ahead log", recovery.replayed_bytes);
  }
  if (recovery.cut_bytes > 0) {
    text += fmt::format(", {} bytes truncated from offset {} ({})", recovery.cut_bytes,
                        recovery.cut_from.value(), recovery.reason);
  }
  if (recovery.segments_removed > 0) {
    text += fmt::format(", {} removed", quantity(recovery.segments_removed, "segment"));
  }
  if (recovery.indexes_rebuilt > 0) {
    text += fmt::format(", {} rebuilt", quantity(recovery.indexes_rebuilt, "index", "es"));
  }
  text += "\n";
  for (const std::string& what : recovery.damaged) {
    text += fmt::format("{}: damaged: {}\n", name, what);
  }
  return text;
}

bool is_damaged(const log::PartitionRecovery& recovery) {
  return !recovery.failure.ok() || !recovery.damaged.empty();
}

// Opens the directory as its holder and closes it cleanly; what the start found.
Result<log::RecoveryResult> open_and_close(const CommonOptions& common, const std::string& data) {
  const Progress progress(common, counted_reading());
  return log::seal_log(data);
}

Result<log::ErasureResult> erase_directory(const CommonOptions& common, const std::string& data) {
  const Progress progress(common, counted_reading());
  WEIR_TRY_ASSIGN(log::ErasureResult result, log::erase_deleted_records(data));
  for (const std::string& state_dir : std::set{join_path(data, "state"), common.state_dir}) {
    WEIR_TRY(state_dir.empty() ? Status()
                               : erase_local_state(posix_file_system(), state_dir, result));
  }
  note_kept_rows(data, result);
  return result;
}

void write_recovery(const CommonOptions& common, const log::RecoveryResult& recovery, Output& out) {
  for (const log::PartitionRecovery& partition : recovery.partitions) {
    if (common.format == Format::kJson) {
      out.line(recovery_json(partition));
    } else {
      out.write(recovery_text(partition));
    }
  }
}

int recovery_exit_code(const log::RecoveryResult& recovery) {
  return std::any_of(recovery.partitions.begin(), recovery.partitions.end(), is_damaged) ? kDamage
                                                                                         : kOk;
}

std::string repair_json(const std::string& data, const log::RepairResult& result) {
  report::Json json = {{"recovered", data},
                       {"wasClean", result.recovery.was_clean},
                       {"partitions", result.recovery.partitions.size()}};
  if (!result.repairs.empty() || !result.damage.empty()) {
    json["repairs"] = report::array_of(result.repairs, [](const log::Repair& repair) {
      return report::Json{{"file", repair.file}, {"what", repair.what}};
    });
    json["damage"] = report::array_of(result.damage, verify_finding_json);
  }
  return report::json_text(json);
}

std::string repair_text(const std::string& data, const log::RepairResult& result) {
  std::string text;
  for (const log::Repair& repair : result.repairs) {
    text += fmt::format("repaired: {}: {}\n", repair.file, repair.what);
  }
  for (const log::VerifyFinding& finding : result.damage) {
    text += finding_text(finding) + "\n";
  }
  text += data;
  if (!result.damage.empty()) {
    return text + " still has " + quantity(result.damage.size(), "problem");
  }
  if (!result.recovery.was_clean) {
    return text + " is recovered and closed cleanly: " +
           quantity(result.recovery.partitions.size(), "partition");
  }
  return text + (result.repairs.empty()
                     ? " was closed cleanly: nothing to recover"
                     : " is sound after " + quantity(result.repairs.size(), "repair"));
}

int repair_directory(const CommonOptions& common, const std::string& directory,
                     const log::RepairOptions& options) {
  const std::string& data = directory.empty() ? common.data : directory;
  std::optional<Progress> progress(std::in_place, common, counted_reading());
  const Result<log::RepairResult> result = log::repair_log(data, options);
  progress.reset();
  if (!result.ok()) {
    return report(kProgram, result.error());
  }
  Output out;
  write_recovery(common, result->recovery, out);
  out.line(common.format == Format::kJson ? repair_json(data, *result)
                                          : repair_text(data, *result));
  const bool all_open = std::ranges::all_of(result->recovery.partitions,
                                            [](const auto& one) { return one.failure.ok(); });
  if (all_open && result->damage.empty()) {
    return kOk;
  }
  out.flush();
  return report(
      kProgram,
      Error(Errc::kCorrupt,
            fmt::format("{} is still damaged; restore the listed files from a backup and run this "
                        "command again, or move damaged .log files away and add --accept-loss",
                        data)));
}

}  // namespace

int log_dump(const CommonOptions& common, const LogDumpOptions& options) {
  const int decoders = static_cast<int>(options.offsets_decoder) +
                       static_cast<int>(options.transaction_log_decoder) +
                       static_cast<int>(options.share_group_state_decoder) +
                       static_cast<int>(options.cluster_metadata_decoder) +
                       static_cast<int>(options.no_decoder);
  if (decoders > 1) {
    return report(kProgram, Error(Errc::kInvalidArgument,
                                  "more than one decoder is named: give one of --offsets-decoder, "
                                  "--transaction-log-decoder, --share-group-state-decoder, "
                                  "--cluster-metadata-decoder and --no-decoder"));
  }
  log::DumpOptions dump;
  dump.json = common.format == Format::kJson;
  dump.records = !options.skip_records;
  dump.decoder = options.offsets_decoder             ? log::RecordDecoder::kOffsets
                 : options.transaction_log_decoder   ? log::RecordDecoder::kTransactionLog
                 : options.share_group_state_decoder ? log::RecordDecoder::kShareGroupState
                 : options.cluster_metadata_decoder  ? log::RecordDecoder::kClusterMetadata
                 : options.no_decoder                ? log::RecordDecoder::kNone
                                                     : log::RecordDecoder::kByTopic;
  Output out;
  const Status dumped = log::dump_log(posix_file_system(), options.path, dump,
                                      [&out](std::string_view text) { out.write(text); });
  out.flush();
  return dumped.ok() ? kOk : report(kProgram, dumped.error());
}

int log_verify(const CommonOptions& common, const std::vector<std::string>& paths) {
  Output out;
  const bool json = common.format == Format::kJson;
  log::VerifyTotals totals;
  int code = kOk;
  std::optional<Progress> progress(std::in_place, common, counted_reading());
  for (const std::string& path : paths.empty() ? std::vector{common.data} : paths) {
    const Result<log::VerifyTotals> one =
        log::verify_log(posix_file_system(), path, [&out, json](const log::VerifyFinding& finding) {
          out.line(json ? report::json_text(verify_finding_json(finding)) : finding_text(finding));
        });
    if (!one.ok()) {
      out.flush();
      code = std::max(code, report(kProgram, one.error()));
      continue;
    }
    totals += *one;
  }
  progress.reset();
  if (totals.partitions > 0 || code == kOk) {
    out.line(json ? totals_json(totals) : totals_text(totals));
  }
  out.flush();
  if (!totals.sound() && !common.quiet) {
    say("{}: restore damaged or lost .log files from a backup, then run `weir log recover`, which "
        "also rebuilds indexes\n",
        kProgram);
  }
  return totals.sound() ? code : kDamage;
}

int log_seal(const CommonOptions& common, const std::string& directory) {
  const std::string& data = directory.empty() ? common.data : directory;
  const Result<log::RecoveryResult> recovery = open_and_close(common, data);
  if (!recovery.ok()) {
    return report(kProgram, recovery.error());
  }
  Output out;
  write_recovery(common, *recovery, out);
  const std::string log = join_path(data, "log");
  if (common.format == Format::kJson) {
    out.line(report::json_text({{"sealed", log}, {"wasClean", recovery->was_clean}}));
  } else {
    out.line(
        fmt::format("{} is complete by itself{}: a copy of it can be read and served without "
                    "wal/",
                    log, recovery->was_clean ? "" : ", after a recovery"));
  }
  return recovery_exit_code(*recovery);
}

int log_seal_erasing(const CommonOptions& common, const std::string& directory) {
  if (const int code = log_seal(common, directory); code != kOk) {
    return code;
  }
  const std::string& data = directory.empty() ? common.data : directory;
  const Result<log::ErasureResult> result = erase_directory(common, data);
  if (!result.ok()) {
    return report(kProgram, result.error());
  }
  Output out;
  const bool is_json = common.format == Format::kJson;
  for (const log::ErasureRemnant& remnant : result->remnants) {
    out.line(is_json ? report::json_text({{"kept", remnant.path}, {"what", remnant.what}})
                     : fmt::format("kept {}: {}", remnant.path, remnant.what));
  }
  const bool is_complete = result->remnants.empty();
  out.line(is_json ? report::json_text({{"erased", data}, {"complete", is_complete}})
                   : fmt::format("Erased the deleted records of {}{}.", data,
                                 is_complete ? "" : ", except as listed"));
  return kOk;
}

int log_recover(const CommonOptions& common, const std::string& directory) {
  return repair_directory(common, directory, {});
}

int log_recover_accepting_loss(const CommonOptions& common, const std::string& directory) {
  return repair_directory(common, directory, {.accept_loss = true});
}

int version(const CommonOptions& common) {
  Output out;
  if (common.format == Format::kJson) {
    out.line(report::json_text({{"version", WEIR_VERSION}}));
  } else {
    out.line(fmt::format("weir {}", WEIR_VERSION));
  }
  return kOk;
}

}  // namespace weir::cli
