#include "apps/lib/import/postgres/problems.h"

#include <weir/runtime/logger.h>

#include <algorithm>

namespace weir::importing {

void SourceProblems::set(Kind kind, const std::string& topic, const Error& error) {
  const auto found = known_.find({kind, topic});
  if (found == known_.end() || found->second.error.message() != error.message()) {
    WEIR_WARN("{}", error.message());
  }
  known_.insert_or_assign({kind, topic}, Known{error, system_clock().monotonic()});
}

void SourceProblems::keep_only(Kind kind, const std::string& topic) {
  std::erase_if(known_, [&](const auto& one) {
    return one.first.first != kind && one.first.second == topic;
  });
  retries_.erase(topic);
}

void SourceProblems::expire(Kind kind, MonotonicTime time) {
  std::erase_if(
      known_, [&](const auto& one) { return one.first.first == kind && one.second.set_at < time; });
}

void SourceProblems::on_read_failure(const std::string& topic, const Error& error,
                                     Duration wasted) {
  constexpr int kFailuresReported = 3;
  constexpr int kFailuresCounted = 20;
  const MonotonicTime now = system_clock().monotonic();
  Retry& retry = retries_.try_emplace(topic, Retry{.since = now}).first->second;
  retry.failures = std::min(retry.failures + 1, kFailuresCounted);
  retry.due = now + retry.failures * std::max<Duration>(std::chrono::milliseconds(250), wasted);
  // Each retry would write the rows before the large one again.
  if (error.code() == Errc::kRecordTooLarge) {
    retry.due = MonotonicTime::max();
    set(Kind::kUnreadable, topic, error);
    return;
  }
  const bool has_lasted = retry.failures > 1 && now - retry.since >= patience_;
  if (retry.failures >= kFailuresReported || has_lasted) {
    const bool may_pass = is_retriable(error.code());
    set(may_pass && !has_lasted ? Kind::kDelayed : Kind::kUnreadable, topic,
        Error(may_pass ? Errc::kInvalidConfig : error.code(),
              error.message() + "; correct that, or remove the table from the publication"));
  }
}

void SourceProblems::on_read_success(const std::string& topic) {
  retries_.erase(topic);
  clear(Kind::kDelayed, topic);
  clear(Kind::kUnreadable, topic);
}

bool SourceProblems::may_read(const std::string& topic, MonotonicTime now) const {
  const auto found = retries_.find(topic);
  return found == retries_.end() || now >= found->second.due;
}

std::vector<std::string> SourceProblems::stalled_topics() const {
  std::vector<std::string> topics;
  for (const auto& [subject, known] : known_) {
    if (subject.first <= Kind::kGone) {
      topics.push_back(subject.second);
    }
  }
  return topics;
}

std::vector<std::string> SourceProblems::texts() const {
  std::vector<std::string> all;
  all.reserve(known_.size());
  for (const auto& [subject, known] : known_) {
    all.push_back(known.error.message());
  }
  return all;
}

Status SourceProblems::check_complete() const {
  const auto worst = known_.begin();
  return worst != known_.end() && worst->first.first < Kind::kGone ? worst->second.error : Status();
}

}  // namespace weir::importing
