#pragma once

#include "state/schemas/json_schema_validator.h"

#include <weir/state/schemas/parsed_schema.h>

namespace weir::state {

// Requires: the schema's format is JSON Schema. Errors: kUnsupported.
Result<const JsonSchemaValidator*> json_validator_of(const ParsedSchema& schema);

}  // namespace weir::state
