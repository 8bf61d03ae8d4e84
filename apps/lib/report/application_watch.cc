#include "apps/lib/report/application_watch.h"

#include <weir/runtime/http_endpoint.h>

#include <fmt/format.h>

#include <cerrno>
#include <system_error>

namespace weir::report {
namespace {

// Enough for an instance that has recovered, so that the same reading includes it.
constexpr Duration kProbeWait = std::chrono::milliseconds(100);
constexpr std::int64_t kRecentReadingMs = 10'000;

template <class Map>
void clear_if_full(Map& entries, std::size_t size_max) {
  if (entries.size() >= size_max) {
    entries.clear();
  }
}

// http_get() gives a refused connection the code of a timeout, so that handlers retry it.
bool is_refused_connection(const Error& error) {
  return error.message().find(std::system_category().message(ECONNREFUSED)) != std::string::npos;
}

Result<bool> does_time_out(const std::string& address) {
  const Result<HttpAnswer> answer = http_get(address, "/", kInstanceTimeout);
  return !answer.ok() && answer.error().code() == Errc::kTimedOut &&
         !is_refused_connection(answer.error());
}

bool has_probe_ended(const std::shared_future<Result<bool>>& probe, Duration wait) {
  return probe.wait_for(wait) == std::future_status::ready;
}

}  // namespace

Status ApplicationWatch::check_address(const std::string& address) {
  std::shared_future<Result<bool>> probe;
  const auto is_back = [&probe](Duration wait) {
    return has_probe_ended(probe, wait) && probe.get().ok() && !*probe.get();
  };
  {
    const MutexLock lock(mutex_);
    const auto found = skipped_.find(address);
    if (found == skipped_.end()) {
      return {};
    }
    probe = found->second;
    if (!probe.valid() ||
        (has_probe_ended(probe, Duration::zero()) && !is_back(Duration::zero()))) {
      probe = probes_.start<bool>([address] { return does_time_out(address); }).share();
      found->second = probe;
    }
  }
  if (!is_back(kProbeWait)) {
    return Error(Errc::kTimedOut, fmt::format("http://{} did not answer in time", address));
  }
  const MutexLock lock(mutex_);
  skipped_.erase(address);
  return {};
}

Error ApplicationWatch::note_failure(const std::string& address, Error error) {
  if (error.code() != Errc::kTimedOut) {
    return error;
  }
  if (is_refused_connection(error)) {
    return {Errc::kIo, error.message()};
  }
  const MutexLock lock(mutex_);
  clear_if_full(skipped_, kEntriesMax);
  skipped_.try_emplace(address);
  return error;
}

bool ApplicationWatch::has_timed_out(const std::string& address) {
  const MutexLock lock(mutex_);
  return skipped_.contains(address);
}

void ApplicationWatch::note_answer(const std::set<std::string>& member_ids, const Answer& answer) {
  const MutexLock lock(mutex_);
  clear_if_full(answers_, kEntriesMax);
  for (const std::string& id : member_ids) {
    answers_[id] = answer;
  }
}

std::optional<ApplicationWatch::Answer> ApplicationWatch::last_answer(
    const std::set<std::string>& member_ids) {
  const MutexLock lock(mutex_);
  std::optional<Answer> last;
  for (const std::string& id : member_ids) {
    if (const auto found = answers_.find(id);
        found != answers_.end() && (!last.has_value() || found->second.at > last->at)) {
      last = found->second;
    }
  }
  return last;
}

ApplicationWatch::Standstill ApplicationWatch::note_progress(const std::string& reader,
                                                             std::uint64_t progress,
                                                             Timestamp now) {
  const MutexLock lock(mutex_);
  clear_if_full(progress_, kEntriesMax);
  const auto [entry, is_new] = progress_.try_emplace(reader);
  Progress& known = entry->second;
  if (is_new || known.value != progress) {
    known.standstill = {now, is_new || now - known.seen_at > kRecentReadingMs};
    known.value = progress;
  }
  known.seen_at = now;
  return known.standstill;
}

}  // namespace weir::report
