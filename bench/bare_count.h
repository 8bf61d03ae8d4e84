#pragma once

#include <weir/runtime/result.h>

#include <atomic>
#include <string>

namespace weir::bench {

// The least that an exactly-once program does, in librdkafka alone: it counts the keys of
// `<id>.in` in memory, and commits the new counts to `<id>.out` together with its offsets as soon as
// it has consumed what was fetched. Returns when `stop` is set or a call fails.
Status run_bare_count(const std::string& servers, const std::string& id,
                      const std::atomic<bool>& stop);

}  // namespace weir::bench
