#pragma once

#include <weir/state/schemas/parsed_schema.h>

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace weir::registry {

struct CompatibilityLevel {
  std::string_view name = "BACKWARD";
  bool is_backward = true;     // the new schema reads the data of earlier ones
  bool is_forward = false;     // earlier schemas read the data of the new one
  bool is_transitive = false;  // applies to all versions, not only to the latest

  // Ignores case. Errors: kInvalidArgument, with the accepted names.
  static Result<CompatibilityLevel> parse(std::string_view text);
};

// The reasons why `schema` is not compatible with each of `versions`. A difference whose effect
// cannot be decided is one of them.
Result<std::vector<std::string>> find_incompatibilities(const ParsedSchema& schema,
                                                        std::span<const SchemaHandle> versions,
                                                        const CompatibilityLevel& level,
                                                        const SchemaResolver& resolver);

}  // namespace weir::registry
