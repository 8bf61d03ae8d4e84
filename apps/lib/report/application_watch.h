#pragma once

#include "apps/lib/report/background_calls.h"

#include <weir/runtime/thread_annotations.h>
#include <weir/runtime/types.h>

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

namespace weir::report {

// How long an instance may take to answer.
inline constexpr Duration kInstanceTimeout = std::chrono::seconds(2);

// What earlier readings have shown about applications: which addresses do not answer, where each
// instance has answered, and since when committed offsets have not moved.
//
// Threading: thread-safe. The destructor waits for its probes.
// Bounds:    kEntriesMax entries of each kind; above that, it forgets those of that kind.
class ApplicationWatch {
 public:
  // Calls `query`, which sends a request to `address`. After a timeout it fails without the call,
  // and probes the address in the background until it answers or refuses. A refusal is kIo.
  template <class Query>
  auto ask(const std::string& address, const Query& query) -> decltype(query()) {
    WEIR_TRY(check_address(address));
    auto answer = query();
    if (!answer.ok()) {
      return note_failure(address, std::move(answer).error());
    }
    return answer;
  }

  bool has_timed_out(const std::string& address);

  struct Answer {
    std::string address;
    Timestamp at = 0;
  };
  // A member is named by its member ids, which a restart changes.
  void note_answer(const std::set<std::string>& member_ids, const Answer& answer);
  std::optional<Answer> last_answer(const std::set<std::string>& member_ids);

  struct Standstill {
    Timestamp seen_from = 0;
    bool may_be_older = true;  // no recent reading preceded it
  };
  // Since when `reader` has had this `progress`, which is any value that each commit changes.
  Standstill note_progress(const std::string& reader, std::uint64_t progress, Timestamp now);

 private:
  static constexpr std::size_t kEntriesMax = 10'000;
  struct Progress {
    std::uint64_t value = 0;
    Timestamp seen_at = 0;
    Standstill standstill = {};
  };

  Status check_address(const std::string& address);
  Error note_failure(const std::string& address, Error error);

  Mutex mutex_;
  // With the probe that is running, if any. Its value is whether it has timed out too.
  std::map<std::string, std::shared_future<Result<bool>>> skipped_ WEIR_GUARDED_BY(mutex_);
  std::map<std::string, Answer> answers_ WEIR_GUARDED_BY(mutex_);
  std::map<std::string, Progress> progress_ WEIR_GUARDED_BY(mutex_);
  BackgroundCalls probes_;
};

}  // namespace weir::report
