#include "apps/lib/main/run_notes.h"

#include "apps/lib/cli/output.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <ranges>

namespace weir::main_program {
namespace {

struct GraceUnit {
  const char* name;
  std::int64_t ms;
};
constexpr std::array<GraceUnit, 5> kGraceUnits{
    {{"d", 86'400'000}, {"h", 3'600'000}, {"min", 60'000}, {"s", 1000}, {"ms", 1}}};

// To the largest unit of which it has at least ten, so by less than a tenth.
std::int64_t rounded_grace(std::int64_t ms) {
  const auto* const unit = std::ranges::find_if(
      kGraceUnits, [ms](const GraceUnit& one) { return ms / 10 >= one.ms || one.ms == 1; });
  std::int64_t step = unit->ms;
  while (ms / step >= 1000 && step >= kGraceUnits.front().ms) {
    step *= 10;
  }
  return ms % step == 0 || ms > INT64_MAX - step ? ms : ms - (ms % step) + step;
}

std::string grace_text(std::int64_t ms) {
  const auto* const unit =
      std::ranges::find_if(kGraceUnits, [ms](const GraceUnit& one) { return ms % one.ms == 0; });
  return fmt::format("{} {}", ms / unit->ms, unit->name);
}

}  // namespace

std::string grace_advice_text(const GraceAdvice& advice) {
  const bool is_same = advice.most_ms == advice.all_ms;
  return fmt::format("a grace period of {} would have kept {}the {} of '{}'{}",
                     grace_text(advice.most_ms), is_same ? "" : "99% of ",
                     cli::count_with_noun(advice.records, "late record"), advice.store,
                     is_same ? "" : fmt::format(", and {} all", grace_text(advice.all_ms)));
}

void RunNotes::dropped(std::string_view reason) {
  const MutexLock lock(mutex_);
  ++drops_[std::string(reason)];
}

void RunNotes::needed_grace(std::string_view store, std::int64_t grace_ms) {
  const MutexLock lock(mutex_);
  ++late_[std::string(store)][rounded_grace(std::max<std::int64_t>(grace_ms, 1))];
}

void RunNotes::blamed(const RecordPlace& record, const Error& error) {
  const MutexLock lock(mutex_);
  if (blamed_.size() == kBlamedMax) {
    blamed_.pop_front();
  }
  blamed_.emplace_back(record, error.message());
}

std::map<std::string, std::uint64_t> RunNotes::drops() const {
  const MutexLock lock(mutex_);
  return drops_;
}

std::vector<GraceAdvice> RunNotes::grace_advice() const {
  const MutexLock lock(mutex_);
  std::vector<GraceAdvice> all;
  for (const auto& [store, periods] : late_) {
    GraceAdvice advice{.store = store, .all_ms = periods.rbegin()->first};
    for (const std::uint64_t records : std::views::values(periods)) {
      advice.records += records;
    }
    std::uint64_t kept = 0;
    for (auto period = periods.begin(); 100 * kept < 99 * advice.records; ++period) {
      kept += period->second;
      advice.most_ms = period->first;
    }
    all.push_back(std::move(advice));
  }
  return all;
}

// Several threads or sessions can fail at once. An error keeps its message when it gets a context.
std::optional<RecordPlace> RunNotes::record_of(const Error& failure) const {
  const MutexLock lock(mutex_);
  const auto found = std::ranges::find_if(
      blamed_, [&failure](const auto& one) { return failure.message().contains(one.second); });
  return found == blamed_.end() ? std::nullopt : std::optional(found->first);
}

}  // namespace weir::main_program
