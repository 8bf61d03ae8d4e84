#pragma once

#include "apps/lib/report/application_catalog.h"
#include "apps/lib/report/application_status.h"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace weir::report {

// Without a live instance, a lookup is refused if it would have to read more changelog offsets.
inline constexpr std::int64_t kLookupTailOffsetsMax = 500'000;

enum class StoreDetail { kSizes, kOwners };
// An array with each store. kOwners adds "owners" and "restoring".
Json stores_json(const ApplicationStatus& status, StoreDetail detail);
// An array with the memory budget of each instance that has reported one, and its uses.
Json memory_json(const ApplicationStatus& status);

struct StoreLookup {
  std::string store;
  std::map<std::string, std::string> parameters = {};  // of the page /stores/<name>
  std::string instance = {};                           // its id; empty: any
};
// /apps/{a}/stores/{s}
// Errors: kNotFound (store or instance); kInvalidArgument; kUnavailable (it is being restored);
//         kFenced (the chosen instance does not own the key); kUnsupported (see above).
Result<Json> look_up_store(const ApplicationSources& sources, const ApplicationStatus& status,
                           const StoreLookup& lookup);

// Requires: the status has its instances or its recorded snapshot.
std::vector<FailedRowStore> read_failed_rows(const ApplicationSources& sources,
                                             const ApplicationStatus& status);

}  // namespace weir::report
