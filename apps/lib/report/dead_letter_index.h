#pragma once

#include "apps/lib/report/dead_letters.h"
#include "apps/lib/report/finding.h"
#include "apps/lib/report/scan_environment.h"

#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

namespace weir::report {

struct DeadLetterTopic {
  std::string topic;
  DeadLetterCounts counts = {};
  Status failure = {};  // if not ok, the counts are lower bounds
  Timestamp sampled_at = 0;
};

Json dead_letter_counts_json(const DeadLetterTopic& topic);
// nullopt if nothing is pending.
std::optional<Finding> dead_letter_finding(const DeadLetterTopic& topic);

// Finds the dead-letter topics of a log and counts their records. It works only on request, on a
// thread of its own, and reads a topic again only if it has changed.
//
// Bounds:    a refresh inspects 500 new topics, and counts each dead-letter topic for five seconds.
// Threading: thread-safe.
class DeadLetterIndex {
 public:
  struct Demand {
    Duration wait_max;
    // A refresh starts only after a pause of this many times the duration of the last one.
    int pause_factor = 0;
  };

  // `log` outlives the index. `survey` may be null.
  DeadLetterIndex(Backend& log, std::unique_ptr<log::LogSurvey> survey);
  ~DeadLetterIndex();
  DeadLetterIndex(const DeadLetterIndex&) = delete;
  DeadLetterIndex& operator=(const DeadLetterIndex&) = delete;

  // By name; the previous result if the refresh takes longer than the caller waits.
  // Errors: kTimedOut (there is no result yet), the log's.
  Result<std::vector<DeadLetterTopic>> topics(const Demand& demand);
  // Makes the next call refresh without a pause.
  void invalidate();

 private:
  struct Counted {
    DeadLetterTopic topic;
    std::string version;  // the ids and offsets of the topic and of its marks
    MonotonicTime counted_at = {};
  };
  using Topics = std::map<std::string, TopicDescription>;

  void run_refresh();
  Result<std::vector<DeadLetterTopic>> refresh();
  Status inspect_new_topics(const Topics& all);
  Status inspect_first_records(const Topics& all, const std::vector<OffsetRange>& ranges);
  Result<std::string> version_of(const Topics& all, const std::string& topic) const;
  const DeadLetterTopic& count(const Topics& all, const std::string& topic);

  const std::unique_ptr<log::LogSurvey> survey_;
  std::atomic<bool> is_closing_ = false;
  const ScanEnvironment environment_;

  // These belong to the refresh.
  std::map<std::string, std::pair<Uuid, bool>> has_letters_;  // by the topic's first record
  std::string last_inspected_;
  std::map<std::string, Counted> counted_;

  Mutex mutex_;
  CondVar refreshed_;
  std::thread thread_ WEIR_GUARDED_BY(mutex_);
  bool is_refreshing_ WEIR_GUARDED_BY(mutex_) = false;
  bool is_invalid_ WEIR_GUARDED_BY(mutex_) = true;
  MonotonicTime refresh_end_ WEIR_GUARDED_BY(mutex_) = {};
  Duration refresh_time_ WEIR_GUARDED_BY(mutex_) = {};
  Result<std::vector<DeadLetterTopic>> result_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::report
