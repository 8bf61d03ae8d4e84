#pragma once

#include "apps/lib/main/history_log.h"

#include <weir/operators/application_state.h>

#include <map>
#include <set>
#include <string>

namespace weir::main_program {

// How far the application with which a replay is compared has come. It only reads.
//
// Threading: confined to its owner, which keeps the log alive.
class LiveApplication {
 public:
  // Errors: kNotFound if it has never run on this log; the log's.
  static Result<LiveApplication> find(Backend& log, const ApplicationFolder& folder);

  bool is_running() const { return is_running_; }
  bool writes(const std::string& topic) const;
  // The topics that it writes and does not read.
  std::set<std::string> outputs() const;
  bool has_lanes() const { return !plan_.lanes.empty(); }

  // Whether its tasks have closed their windows at the end of the input, and processed nothing since.
  Result<bool> has_finished() const;
  // Up to where all its readers have committed each input. An input that it does not read has no end.
  Result<HistoryLog::EndOf> committed_ends() const;
  // The same for the input whose results may be stored by now. At-least-once output precedes its commit.
  Result<HistoryLog::EndOf> begun_ends(bool is_at_least_once) const;
  // Waits until the later stages have processed what the earlier ones have committed, but only
  // while it runs. Returns a partition that is still behind, or an empty text.
  Result<std::string> await_later_stages(Duration wait_max) const;

 private:
  // By partition and group.
  using Commits = std::map<TopicPartition, std::map<std::string, Offset>>;

  LiveApplication(Backend& log, ApplicationPlan plan);
  Result<Commits> read_commits() const;
  Offset lowest(const Commits& commits, const TopicPartition& partition) const;
  Result<std::map<TopicPartition, Offset>> read_stage_ends() const;
  Result<std::string> await_commits(const std::map<TopicPartition, Offset>& ends,
                                    MonotonicTime deadline) const;

  Backend* log_;
  ApplicationPlan plan_;
  std::map<std::string, std::set<std::string>> readers_;  // the groups of each source topic
  std::set<std::string> later_topics_;                    // those that it writes itself
  bool is_running_ = false;
};

}  // namespace weir::main_program
