#include "operators/task/operator_times.h"

#include "operators/task/input_progress.h"

#include <weir/runtime/commit_metadata.h>
#include <weir/runtime/internal/text.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {
namespace {

constexpr std::string_view kPausedPrefix = "weir:paused:";
constexpr const char* kFinishedMark = "weir:finished#";
constexpr const char* kSpanEnd = "weir:end#";
constexpr const char* kSpanUntil = "weir:closed#";

OperatorTimes::Values::const_iterator find_paused(const OperatorTimes::Values& values) {
  const auto found = values.lower_bound(std::string(kPausedPrefix));
  return found != values.end() && found->first.starts_with(kPausedPrefix) ? found : values.end();
}

}  // namespace

Timestamp& OperatorTimes::declare(std::string_view name) {
  committed_.emplace(name, kNoTimestamp);
  return values_.emplace(name, kNoTimestamp).first->second;
}

Status OperatorTimes::check_size(std::size_t order_bytes) const {
  const std::size_t bytes =
      encode_commit_metadata({.processors = values_, .order = std::string(order_bytes, '\0')})
          .size();
  if (bytes <= kCommitMetadataBytesMax) {
    return {};
  }
  return Error(
      Errc::kInvalidConfig,
      fmt::format("the times of '{}' and {} other operators need {} bytes of offset "
                  "metadata, but the limit is {}; shorten the store names or split the "
                  "sub-topology with repartition()",
                  values_.begin()->first, values_.size() - 1, bytes, kCommitMetadataBytesMax));
}

void OperatorTimes::restore(const Values& stored) {
  for (auto& [name, time] : values_) {
    if (const auto found = stored.find(name); found != stored.end()) {
      time = std::max(time, found->second);
    }
  }
  if (const auto paused = find_paused(stored); paused != stored.end() && !has_paused()) {
    values_.insert(*paused);
  }
  if (has_finished(stored)) {
    set_finished(true);
  }
  if (stored.contains(kSpanEnd) && stored.contains(kSpanUntil) &&
      stored.at(kSpanUntil) > closing_span_.until) {
    set_closing_span({stored.at(kSpanEnd), stored.at(kSpanUntil)});
  }
  committed();
}

bool OperatorTimes::has_finished(const Values& values) {
  return values.contains(kFinishedMark);
}

void OperatorTimes::set_finished(bool is_finished) {
  if (is_finished) {
    values_.emplace(kFinishedMark, 0);
  }
  if (!is_finished || !check_size(kInputProgressBytesMax).ok()) {
    values_.erase(kFinishedMark);
  }
}

void OperatorTimes::extend_closing_span(Timestamp stamp_time) {
  set_closing_span({closing_span_.event_time(stamp_time - 1), stamp_time});
}

void OperatorTimes::set_closing_span(ClosingSpan span) {
  closing_span_ = span;
  values_[kSpanEnd] = span.end;
  values_[kSpanUntil] = span.until;
  if (!check_size(kInputProgressBytesMax + kProgressOriginsBytesMax).ok()) {
    values_.erase(kSpanEnd);
    values_.erase(kSpanUntil);
  }
}

bool OperatorTimes::has_paused(const Values& values) {
  return find_paused(values) != values.end();
}

std::string OperatorTimes::paused() const {
  return from_base64(find_paused(values_)->first.substr(kPausedPrefix.size())).value_or("");
}

bool OperatorTimes::has_room_for_paused(std::string_view bytes) const {
  OperatorTimes times = *this;
  times.set_paused(bytes);
  return times.check_size(kInputProgressBytesMax + kProgressOriginsBytesMax).ok();
}

void OperatorTimes::set_paused(std::string_view bytes) {
  if (const auto before = find_paused(values_); before != values_.end()) {
    values_.erase(before);
  }
  if (!bytes.empty()) {
    values_.emplace(std::string(kPausedPrefix) + to_base64(bytes), 0);
  }
}

}  // namespace weir::internal
