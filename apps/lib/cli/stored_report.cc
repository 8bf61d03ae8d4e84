#include "apps/lib/cli/stored_report.h"

#include "apps/lib/cli/output.h"

#include <fmt/format.h>

#include <cstdio>

namespace weir::cli {
namespace {

void print_bucket_extent(const char* program, const log::StoredPartitionReport& report) {
  const PartitionOffsets& offsets = report.offsets;
  if (offsets.log_end == Offset(0) && !report.lost.empty()) {
    return;  // without a manifest, the extent is unknown
  }
  const std::string held =
      offsets.log_start == offsets.log_end
          ? std::string("no records")
          : fmt::format("offsets {} to {}", offsets.log_start.value(), offsets.log_end.value() - 1);
  say("{}: {}: the bucket holds {}; records from offset {} on have not been uploaded\n", program,
      report.name.to_string(), held, offsets.log_end.value());
}

// How far it is read, where that is not plain.
void print_extent(const char* program, const log::StoredPartitionReport& report, bool is_in_use) {
  const std::string name = report.name.to_string();
  const std::int64_t end = report.offsets.log_end.value();
  if (!report.bucket.empty()) {
    say("{}: {}: offsets below {} are read from {}\n", program, name, report.local_start.value(),
        report.bucket);
  }
  if (report.folder.empty() && report.lost.empty()) {
    say("{}: {}: has no folder, like a partition that was never written, and is read as empty\n",
        program, name);
  } else if (report.offsets.high_watermark < report.offsets.log_end) {
    say("{}: {}: read up to offset {}, where an unfinished transaction begins; the log continues "
        "to {}\n",
        program, name, report.offsets.high_watermark.value(), end);
  } else if (!report.tail.empty()) {
    say("{}: {}: read up to offset {}; followed by: {}\n", program, name, end, report.tail);
  } else if (is_in_use) {
    say("{}: {}: read up to offset {}\n", program, name, end);
  }
}

}  // namespace

std::string quantity(std::uint64_t count, std::string_view noun, std::string_view ending) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : ending);
}

void report_lost(const char* program, const TopicPartition& name, const log::LostOffsets& lost,
                 StoredLosses& losses) {
  ++losses.ranges;
  losses.offsets += static_cast<std::uint64_t>(lost.to.value() - lost.from.value());
  const std::string offsets =
      lost.from == lost.to
          ? fmt::format("bytes before offset {} are not records", lost.to.value())
          : fmt::format("offsets {} to {} are lost", lost.from.value(), lost.to.value() - 1);
  say("{}: {}: {}: {}\n", program, name.to_string(), offsets, lost.what);
}

Result<StoredLosses> report_stored(const char* program, log::StoredLog& stored,
                                   const std::vector<TopicPartition>& partitions, bool quiet) {
  StoredLosses losses;
  if (!quiet) {
    for (const std::string& note : stored.notes()) {
      say("{}: {}\n", program, note);
    }
  }
  for (const TopicPartition& name : partitions) {
    WEIR_TRY_ASSIGN(const log::StoredPartitionReport report, stored.report(name));
    for (const log::LostOffsets& lost : report.lost) {
      report_lost(program, name, lost, losses);
    }
    for (const std::string& warning : report.warnings) {
      say("{}: {}: {}\n", program, name.to_string(), warning);
    }
    for (const std::string& transaction : report.transactions) {
      say("{}: {}: {}\n", program, name.to_string(), transaction);
    }
    if (stored.is_bucket()) {  // even if quiet, because the topic has more records than were read
      print_bucket_extent(program, report);
    } else if (!quiet) {
      print_extent(program, report, stored.may_be_in_use());
    }
  }
  return losses;
}

Result<StoredLosses> report_stored_topics(const char* program, log::StoredLog& stored,
                                          const std::vector<std::string>& topics, bool quiet) {
  std::vector<TopicPartition> partitions;
  for (const std::string& name : topics) {
    WEIR_TRY_ASSIGN(const TopicDescription topic, stored.admin().describe_topic(name));
    for (std::int32_t i = 0; i < topic.partitions; ++i) {
      partitions.push_back({name, PartitionId(i)});
    }
  }
  return report_stored(program, stored, partitions, quiet);
}

}  // namespace weir::cli
