#pragma once

#include "state/schemas/json_schema_bundle.h"

namespace weir::state {

// Whether `reader` accepts every document that `writer` accepts. It never says so wrongly, but the
// general question is too hard, so some differences are undecided.
SchemaCompatibility compare_json_schemas(const JsonSchemaBundle& reader,
                                         const JsonSchemaBundle& writer);

}  // namespace weir::state
