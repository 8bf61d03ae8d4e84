#include "runtime/lane/crash_watch.h"

#include <weir/runtime/internal/session_claim.h>

#include <algorithm>
#include <utility>

namespace weir::internal {
namespace {

std::optional<std::int64_t> watch_entry(const CommitMetadata& metadata, const char* name) {
  const auto found = metadata.processors.find(name);
  return found == metadata.processors.end() ? std::nullopt : std::optional(found->second);
}

// Leaves room for a window above it.
Offset window_end(Offset from) {
  return Offset(std::min(from.value(), INT64_MAX - CrashWatch::kWindow) + CrashWatch::kWindow);
}

}  // namespace

CrashWatch::CrashWatch(const Options& options, const CommitMetadata& stored, Offset committed,
                       Offset log_end, std::map<Offset, std::uint8_t>& crashes)
    : owner_(options.owner),
      last_chance_(static_cast<std::uint8_t>(std::min(options.crashes_max, 255U) - 1)),
      end_(log_end == kNoOffset ? Offset(INT64_MAX) : log_end) {
  if (const Offset to(watch_entry(stored, kWindowToEntry).value_or(0)); to > committed) {
    first_ = {Offset(watch_entry(stored, kWindowFromEntry).value_or(0)), std::min(to, end_),
              static_cast<std::uint8_t>(std::clamp<std::int64_t>(
                  watch_entry(stored, kWindowCrashesEntry).value_or(0), 0, last_chance_))};
  }
  if (const std::optional<std::int64_t> previous = watch_entry(stored, kOwnerEntry)) {
    is_own_crash_ = owner_ != 0 && *previous == owner_;
    if (!is_own_crash_) {
      count_crash(stored, committed, crashes);
    }
  }
  window_ = first_;
  if (first_.crashes == last_chance_) {
    gate_ = first_.to;
  }
}

std::uint8_t CrashWatch::one_more(std::uint8_t crashes) const {
  return crashes < last_chance_ ? static_cast<std::uint8_t>(crashes + 1) : crashes;
}

void CrashWatch::count_crash(const CommitMetadata& stored, Offset committed,
                             std::map<Offset, std::uint8_t>& crashes) {
  if (const Offset last(watch_entry(stored, kLastAttemptEntry).value_or(-1));
      last >= committed && last < end_) {
    crashes[last] = static_cast<std::uint8_t>(last_chance_ + 1);
    first_ = {};
    return;
  }
  for (auto& [offset, count] : crashes) {
    count = one_more(count);
  }
  if (first_.from >= first_.to) {
    first_ = {committed, std::min(window_end(committed), end_), 0};
  }
  first_.crashes = first_.from < first_.to ? one_more(first_.crashes) : std::uint8_t{0};
}

std::uint8_t CrashWatch::with_presumed(Offset offset, std::uint8_t crashes) const {
  return is_own_crash_ && first_.contains(offset) ? std::max(crashes, one_more(first_.crashes))
                                                  : crashes;
}

bool CrashWatch::stops(Offset offset) {
  if (offset >= end_ || steps_ == kStepsMax) {
    gate_ = Offset(INT64_MAX);
  }
  return offset >= gate_;
}

void CrashWatch::step(Offset offset) {
  ++steps_;
  window_ = {offset, std::min(window_end(offset), end_),
             static_cast<std::uint8_t>(last_chance_ - 1)};
  unfinished_ = 0;
  gate_ = window_.to;
}

std::uint8_t CrashWatch::admit(Offset offset, std::uint64_t session_hash) {
  // A handler may run for long before it crashes, while other sessions make progress.
  if (first_.crashes > 0 && offset < end_ && sessions_.size() < kSessionsMax &&
      sessions_.insert(session_hash).second) {
    named_[offset] = first_.crashes;
  }
  unfinished_ += window_.contains(offset) ? 1U : 0U;
  return first_.contains(offset) && first_.crashes == last_chance_ ? last_chance_ : std::uint8_t{0};
}

void CrashWatch::note_finished(Offset offset) {
  has_progress_ = true;
  unfinished_ -= unfinished_ > 0 && window_.contains(offset) ? 1U : 0U;
  named_.erase(offset);
}

bool CrashWatch::set_last_attempt(std::optional<Offset> offset) {
  return std::exchange(last_attempt_, offset) != offset;
}

void CrashWatch::write(CommitMetadata& metadata, Offset fetch_next, bool is_last) const {
  for (const auto& [offset, count] : named_) {
    metadata.crashes[offset] = std::max(metadata.crashes[offset], count);
  }
  const bool is_step_open = steps_ > 0 && (unfinished_ > 0 || fetch_next <= window_.from);
  if (window_.from < window_.to && (!has_progress_ || is_step_open)) {
    metadata.processors[kWindowFromEntry] = window_.from.value();
    metadata.processors[kWindowToEntry] = window_.to.value();
    metadata.processors[kWindowCrashesEntry] = window_.crashes;
  }
  if (is_last) {
    return;
  }
  metadata.processors[kOwnerEntry] = owner_;
  if (last_attempt_.has_value()) {
    metadata.processors[kLastAttemptEntry] = last_attempt_->value();
  }
}

}  // namespace weir::internal
