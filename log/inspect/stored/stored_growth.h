#pragma once

#include <weir/log/stored_log.h>

#include <set>
#include <string>

namespace weir::log {

// What an application needs to read a stored topic that has grown.
struct StoredGrowth {
  // weir.key.hash and weir.growth, also if the folder has them in its topic of growth records.
  TopicConfig settings;
  // Added partitions that must appear empty: a later run may find earlier records of their keys,
  // which have not been uploaded or are behind an unfinished transaction.
  std::set<PartitionId> withheld;
};

// Warns of each withheld partition that has records. Errors: those of the stored log.
Result<StoredGrowth> read_stored_growth(StoredLog& stored, const std::string& topic);

}  // namespace weir::log
