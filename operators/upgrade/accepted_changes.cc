#include "operators/upgrade/accepted_changes.h"

#include "operators/plan/plan.h"

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {
namespace {

bool add_accepted(std::string_view entry, AcceptedChanges& changes) {
  if (entry == "rewind:time") {
    changes.rewinds_time = true;
    return true;
  }
  const std::size_t colon = entry.find(':');
  if (colon == std::string_view::npos) {
    return false;
  }
  const std::string_view action = entry.substr(0, colon);
  const std::string name(entry.substr(colon + 1));
  if (const std::size_t equals = name.find('=');
      action == "rename" && equals != std::string::npos) {
    const std::string from = name.substr(0, equals);
    const std::string to = name.substr(equals + 1);
    return is_legal_name(from) && is_legal_name(to) &&
           std::ranges::none_of(changes.renamed,
                                [&](const auto& other) { return other.second == to; }) &&
           changes.renamed.emplace(from, to).second;
  }
  if (action == "discard") {
    changes.discarded.insert(name);
  } else if (action == "keep") {
    changes.kept.insert(name);
  } else if (action == "repartition") {
    changes.repartitioned.insert(name);
  } else if (action == "split") {
    changes.split.insert(name);
  } else if (action == "keyed") {
    changes.keyed.insert(name);
  } else if (action != "loss") {  // see accepts_loss()
    return false;
  }
  return is_legal_name(name) && !(changes.kept.contains(name) && changes.discarded.contains(name));
}

}  // namespace

Result<AcceptedChanges> AcceptedChanges::parse(std::string_view text) {
  AcceptedChanges changes;
  while (!text.empty()) {
    const std::string_view entry = text.substr(0, text.find_first_of(", "));
    text.remove_prefix(std::min(text.size(), entry.size() + 1));
    if (!entry.empty() && !add_accepted(entry, changes)) {
      return Error(
          Errc::kInvalidConfig,
          fmt::format("weir.upgrade.accept: '{}' is invalid or contradicts an earlier "
                      "entry; use a comma-separated list of discard:NAME, keep:NAME, "
                      "keyed:STORE, loss:NAME, rename:OLD=NEW, repartition:TOPIC, split:TOPIC and "
                      "rewind:time",
                      entry));
    }
  }
  return changes;
}

}  // namespace weir::internal
