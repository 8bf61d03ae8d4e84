#pragma once

#include <set>
#include <string>

/// @file
/// What an application computes from one of its input topics.

namespace weir {

/// The results that depend on the earlier records of an input topic.
struct InputUse {
  bool is_table = false;               ///< Whether the topic is read only as a table.
  bool has_payload_time = false;       ///< Whether its event time comes from a timestamp function.
  std::set<std::string> states = {};   ///< The stores, and the lanes with state, that it feeds.
  std::set<std::string> outputs = {};  ///< The output topics that depend on those.

  /// Compares all members.
  friend bool operator==(const InputUse&, const InputUse&) = default;
};

}  // namespace weir
