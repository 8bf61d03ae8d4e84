#pragma once

#include <weir/runtime/internal/topic_growth.h>

#include <map>
#include <string>

namespace weir::cli {

// What a topic's latest keys reveal about the partitioner of its producers.
struct KeySample {
  std::uint64_t keys = 0;
  // For each hash that does not fit: a record that it would have placed elsewhere.
  std::map<weir::internal::KeyHash, std::string> misfits;

  bool fits(weir::internal::KeyHash hash) const { return !misfits.contains(hash); }
};

// Reads up to 200 records from the end of each of up to 32 partitions, but none below a cut.
Result<KeySample> sample_keys(Backend& log, const std::string& topic,
                              const weir::internal::GrownTopic& grown);

}  // namespace weir::cli
