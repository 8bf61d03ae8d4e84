#include <weir/operators/internal/gaps.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>

namespace weir::internal {

std::string deleted_offsets(const TopicPartition& partition, Offset next, Offset log_start) {
  return next >= log_start ? std::string()
                           : fmt::format("offsets {} to {} of {} were deleted", next.value(),
                                         log_start.value() - 1, partition.to_string());
}

bool accepts_loss(std::string_view accepted_changes, const std::string& name) {
  const std::string wanted = "loss:" + name;
  while (!accepted_changes.empty()) {
    const std::string_view entry = accepted_changes.substr(0, accepted_changes.find_first_of(", "));
    if (entry == wanted) {
      return true;
    }
    accepted_changes.remove_prefix(std::min(accepted_changes.size(), entry.size() + 1));
  }
  return false;
}

bool Gaps::add(const std::string& name, const std::string& description) {
  if (!accepts_loss(accepted_changes_, name)) {
    refused_.try_emplace(name, description);
    return false;
  }
  WEIR_WARN("{}; continuing as loss:{} allows. Remove that entry, or it also accepts later losses",
            description, name);
  return true;
}

Status Gaps::status() const {
  if (refused_.empty()) {
    return {};
  }
  return Error(Errc::kOffsetOutOfRange,
               fmt::format("{}. To continue although results may be wrong, start once with "
                           "weir.upgrade.accept=loss:{} (the option accepted_changes)",
                           fmt::join(std::views::values(refused_), "; "),
                           fmt::join(std::views::keys(refused_), ",loss:")));
}

}  // namespace weir::internal
