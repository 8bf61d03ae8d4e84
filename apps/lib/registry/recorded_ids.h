#pragma once

#include <weir/runtime/backend.h>

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

// What the log knows about the schema ids in a topic (docs/internals/formats/schemas_topic.md).
// Each read or write waits for at most ten seconds, plus the timeouts of a remote log's requests.

namespace weir::registry {

inline constexpr const char* kSchemaIdsTopic = "_weir_schema_ids";

// The hash of the schema that an external registry gave for each id.
using RecordedIds = std::map<std::int32_t, std::int32_t>;

// Omits the ids of an earlier topic with this name, if the log has topic ids. Errors: the log's.
Result<RecordedIds> read_recorded_ids(Backend& log, const std::string& topic);
// Errors: the log's.
Status write_recorded_id(Backend& log, const std::string& topic, std::int32_t id,
                         std::int32_t hash);

// Warns if the topic of a new subject has records with schema ids already. It looks at the first
// record of up to eight partitions, and ignores errors.
void warn_of_earlier_ids(Backend& log, std::string_view subject);

}  // namespace weir::registry
