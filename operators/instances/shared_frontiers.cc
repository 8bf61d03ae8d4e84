#include "operators/instances/shared_frontiers.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::internal {
namespace {

// About the time in which a first pass is made and reaches the others.
constexpr Duration kFrontierTurn = std::chrono::milliseconds(25);
// A round that does not advance is reported this often, and counts as abandoned after the next one.
constexpr Duration kFrontierRepeat = std::chrono::milliseconds(100);
constexpr Duration kFrontierSilenceMax = std::chrono::milliseconds(300);
// The last author waits for at most so many others, because it may be the only one with records.
constexpr std::uint32_t kTurnsBeforeAuthorMax = 4;

}  // namespace

void SharedFrontiers::set_ranks(std::map<std::size_t, std::uint32_t> ranks, std::uint32_t members) {
  ranks_ = std::move(ranks);
  members_ = members;
}

bool SharedFrontiers::publish(std::size_t thread, FrontierReport report, MonotonicTime now) {
  const auto rank = ranks_.find(thread);
  if (rank == ranks_.end()) {
    return false;
  }
  report.author = rank->second;
  if (const auto found = latest_.find(report.sub_topology); found != latest_.end()) {
    const auto& [last, heard_at] = found->second;
    if (report.frontier <= last.frontier && report.wait.has_value() == last.wait.has_value() &&
        now - heard_at < kFrontierRepeat) {
      return false;
    }
  }
  latest_[report.sub_topology] = {.report = report, .at = now};
  unsent_[report.sub_topology] = std::move(report);
  return true;
}

std::vector<FrontierReport> SharedFrontiers::take_unsent() {
  std::vector<FrontierReport> reports;
  for (auto& [sub_topology, report] : std::exchange(unsent_, {})) {
    reports.push_back(std::move(report));
  }
  return reports;
}

bool SharedFrontiers::receive(const FrontierReport& report, MonotonicTime now) {
  if (std::ranges::any_of(ranks_, [&](const auto& own) { return own.second == report.author; })) {
    return false;
  }
  latest_[report.sub_topology] = {.report = report, .at = now};
  return true;
}

std::optional<SharedFrontiers::Heard> SharedFrontiers::latest(std::size_t sub_topology) const {
  const auto found = latest_.find(sub_topology);
  return found == latest_.end() ? std::nullopt : std::optional(found->second);
}

MonotonicTime SharedFrontiers::turn_of(std::size_t thread, std::size_t sub_topology) const {
  const auto rank = ranks_.find(thread);
  const auto last = latest_.find(sub_topology);
  if (rank == ranks_.end() || last == latest_.end()) {
    return {};
  }
  const auto& [report, heard_at] = last->second;
  std::uint32_t before = (rank->second + members_ - 1 - (report.author % members_)) % members_;
  if (rank->second == report.author) {
    before = std::min(before, kTurnsBeforeAuthorMax);
  }
  return heard_at + before * kFrontierTurn +
         (report.wait.has_value() ? kFrontierSilenceMax : Duration::zero());
}

}  // namespace weir::internal
