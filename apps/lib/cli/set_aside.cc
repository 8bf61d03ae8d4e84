#include "apps/lib/cli/set_aside.h"

#include "apps/lib/cli/output.h"

#include <algorithm>

namespace weir::cli {

std::string_view remedy_for_set_aside(std::string_view reason) {
  if (reason == "late") {
    return "raise the grace period";
  }
  if (reason == "null_key") {
    return "give them keys in the program";
  }
  return reason == "failed_row" ? "correct the rows that they were to be joined with" : "";
}

void SetAsideRecords::dropped(std::string_view reason) {
  if (!remedy_for_set_aside(reason).empty()) {
    const MutexLock lock(mutex_);
    ++counts_[std::string(reason)];
  }
}

bool SetAsideRecords::report(const std::string& program,
                             const std::vector<std::string>& allowed) const {
  const MutexLock lock(mutex_);
  bool has_loss = false;
  for (const auto& [reason, count] : counts_) {
    const bool is_allowed = std::ranges::contains(allowed, reason);
    say("{}: set aside {} with reason {} (see `weir dlq list`){}\n", program,
        count_with_noun(count, "record"), reason,
        is_allowed ? ""
                   : fmt::format("; {}, or accept this with --allow-loss {}",
                                 remedy_for_set_aside(reason), reason));
    has_loss = has_loss || !is_allowed;
  }
  return has_loss;
}

}  // namespace weir::cli
