#pragma once

#include "apps/lib/import/postgres/source_position.h"

#include <string>
#include <vector>

namespace weir::importing {

// The topic of each table, in their order: the one that the position has for its name, or else
// NAME.SCHEMA.TABLE with _ for each byte that a topic cannot have. If two tables would share that,
// a checksum of the name follows it.
std::vector<std::string> topics_of_tables(const std::string& import_name,
                                          const std::vector<PublishedTable>& tables,
                                          const SourcePosition& position);

}  // namespace weir::importing
