#pragma once

#include <weir/log/stored_log.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace weir::cli {

// "1 record", "2 records". `ending` forms the plural.
std::string quantity(std::uint64_t count, std::string_view noun, std::string_view ending = "s");

struct StoredLosses {
  std::uint64_t ranges = 0;   // damaged or missing
  std::uint64_t offsets = 0;  // in them
};

// Counts the range and names it on stderr.
void report_lost(const char* program, const TopicPartition& name, const log::LostOffsets& lost,
                 StoredLosses& losses);

// Says on stderr what is odd about the folder and, a line each, what these partitions of it lost.
// Reads them through if that was not done yet. `quiet`: only losses and the ends of a bucket.
Result<StoredLosses> report_stored(const char* program, log::StoredLog& stored,
                                   const std::vector<TopicPartition>& partitions, bool quiet);
// The same for all partitions of these topics. Errors: also kUnknownTopic.
Result<StoredLosses> report_stored_topics(const char* program, log::StoredLog& stored,
                                          const std::vector<std::string>& topics, bool quiet);

}  // namespace weir::cli
