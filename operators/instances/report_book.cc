#include "operators/instances/report_book.h"

#include <algorithm>
#include <utility>

namespace weir::internal {

void ReportBook::restart(Offset from) {
  read_from_ = read_to_ = from;
  reports_.clear();
}

// A write that timed out can be stored after its successor.
void ReportBook::add(InstanceReport report) {
  const auto shared = std::make_shared<const InstanceReport>(std::move(report));
  for (const auto& [member_id, inputs] : shared->content.claims) {
    std::shared_ptr<const InstanceReport>& known = reports_[member_id];
    if (known == nullptr || known->sequence < shared->sequence) {
      known = shared;
    }
  }
}

void ReportBook::retain(const GroupView& view) {
  std::erase_if(reports_, [&](const auto& entry) { return view.member(entry.first) == nullptr; });
}

// A report that was composed before the reader started may have a successor below `read_from_`.
const InstanceReport* ReportBook::find(const std::string& member_id) const {
  const auto found = reports_.find(member_id);
  return found != reports_.end() && found->second->read_to > read_from_ ? found->second.get()
                                                                        : nullptr;
}

bool ReportBook::has_member_beyond(const GroupView& view) const {
  return std::ranges::any_of(
      reports_, [&](const auto& entry) { return view.member(entry.first) == nullptr; });
}

bool ReportBook::reaches_all(Offset read_to) const {
  return std::ranges::all_of(reports_,
                             [&](const auto& entry) { return read_to > entry.second->read_from; });
}

}  // namespace weir::internal
