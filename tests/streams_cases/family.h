#pragma once

#include "tests/streams_cases/topologies.h"

#include <optional>
#include <span>
#include <string>
#include <vector>

namespace weir::streams_cases {

// What one source file contributes to the runner. A function returns nullopt for what belongs to
// another family.
struct Family {
  std::span<const OpBuilder> ops = {};
  // The rows of a store in the notation of its `kind`, in any order.
  std::optional<Json> (*store_rows)(testing::TopologyTestDriver& driver, const Topology& topology,
                                    const std::string& name, const std::string& kind) = nullptr;
  // The result fields of a byte-format row as the library computes them, e.g. {"hex": "00"}.
  std::optional<Json> (*bytes)(const BytesRow& row) = nullptr;
};

inline std::vector<Family>& families() {
  static std::vector<Family> registered;
  return registered;
}

// At namespace scope: const bool kRegistered = register_family({.ops = kOps});
inline bool register_family(const Family& family) {
  families().push_back(family);
  return true;
}

}  // namespace weir::streams_cases
