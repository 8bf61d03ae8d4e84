#pragma once

#include <weir/runtime/result.h>

#include <map>
#include <set>
#include <string>
#include <string_view>

namespace weir::internal {

// The entries of weir.upgrade.accept (docs/tasks/change.md).
struct AcceptedChanges {
  std::set<std::string> discarded;
  std::set<std::string> kept;
  std::set<std::string> repartitioned;
  std::map<std::string, std::string> renamed;  // new name by old name
  bool rewinds_time = false;
  std::set<std::string> split;  // input topics
  std::set<std::string> keyed;  // stores that a processor keys by the record key

  // Entries are separated by commas or spaces. Errors: kInvalidConfig.
  static Result<AcceptedChanges> parse(std::string_view text);
};

}  // namespace weir::internal
