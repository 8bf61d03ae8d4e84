#include "apps/lib/registry/compatibility.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace weir::registry {
namespace {

constexpr std::size_t kReasonsMax = 20;  // further ones are left out

constexpr std::array<CompatibilityLevel, 7> kLevels{{{"NONE", false, false, false},
                                                     {"BACKWARD", true, false, false},
                                                     {"BACKWARD_TRANSITIVE", true, false, true},
                                                     {"FORWARD", false, true, false},
                                                     {"FORWARD_TRANSITIVE", false, true, true},
                                                     {"FULL", true, true, false},
                                                     {"FULL_TRANSITIVE", true, true, true}}};

void add_reasons(const SchemaCompatibility& found, std::string_view reader, std::string_view writer,
                 std::vector<std::string>& reasons) {
  for (const std::string& problem : found.problems) {
    reasons.push_back(fmt::format("{} cannot read the data of {}: {}", reader, writer, problem));
  }
  for (const std::string& doubt : found.undecided) {
    reasons.push_back(
        fmt::format("cannot check whether {} reads the data of {}: {}", reader, writer, doubt));
  }
}

}  // namespace

Result<CompatibilityLevel> CompatibilityLevel::parse(std::string_view text) {
  const auto upper = [](char c) { return c >= 'a' && c <= 'z' ? c - 'a' + 'A' : c; };
  for (const CompatibilityLevel& level : kLevels) {
    if (std::ranges::equal(text, level.name, {}, upper)) {
      return level;
    }
  }
  return Error(Errc::kInvalidArgument,
               fmt::format("{} is not a compatibility level; use NONE, BACKWARD, FORWARD, FULL, "
                           "BACKWARD_TRANSITIVE, FORWARD_TRANSITIVE or FULL_TRANSITIVE",
                           json_string(text.substr(0, 64))));
}

Result<std::vector<std::string>> find_incompatibilities(const ParsedSchema& schema,
                                                        std::span<const SchemaHandle> versions,
                                                        const CompatibilityLevel& level,
                                                        const SchemaResolver& resolver) {
  std::vector<std::string> reasons;
  if (!level.is_backward && !level.is_forward) {
    return reasons;
  }
  for (const SchemaHandle& version : versions) {
    const std::string name = fmt::format("version {}", version->version);
    Result<ParsedSchemaHandle> earlier = ParsedSchema::parse(version->definition, resolver);
    if (!earlier.ok()) {
      return std::move(earlier).error().with_context(name);
    }
    if (level.is_backward) {
      add_reasons(schema.can_read(**earlier), "the new schema", name, reasons);
    }
    if (level.is_forward) {
      add_reasons((*earlier)->can_read(schema), name, "the new schema", reasons);
    }
    if (reasons.size() >= kReasonsMax) {
      reasons.resize(kReasonsMax);
      break;
    }
  }
  return reasons;
}

}  // namespace weir::registry
