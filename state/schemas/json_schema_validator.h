#pragma once

#include "state/schemas/json_schema_bundle.h"

#include <memory>

namespace weir::state {

// Threading: immutable and thread-safe.
class JsonSchemaValidator {
 public:
  virtual ~JsonSchemaValidator() = default;

  // Errors: kUnsupported if the schema has a keyword or pattern that cannot be checked.
  static Result<std::unique_ptr<const JsonSchemaValidator>> create(const JsonSchemaBundle& schema);

  // Errors: kInvalidArgument, with the first member that violates the schema.
  virtual Status validate(const nlohmann::json& document) const = 0;
};

}  // namespace weir::state
