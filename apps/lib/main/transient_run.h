#pragma once

#include "apps/lib/main/cause_records.h"
#include "apps/lib/main/file_letters.h"
#include "apps/lib/main/run_notes.h"
#include "apps/lib/main/transient_log.h"

#include <weir/operators/app.h>
#include <weir/operators/internal/user_topics.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace weir::main_program {

// What a run has not turned into results.
struct RunLosses {
  std::map<std::string, std::uint64_t> dropped;  // by reason
  std::vector<GraceAdvice> grace_advice;
  std::map<std::string, std::uint64_t> unfired_timers;
  std::uint64_t join_misses = 0;
  std::vector<std::string> joins;  // those that can have missed; tasks do not count by join
  FileLetters dead_letters;
};

// A topology and its settings for a run that keeps nothing (docs/adr/0050).
struct Trial {
  // Its state is in `directory`. Errors: the topology's.
  static Result<Trial> prepare(const std::string& directory, const Topology& topology,
                               AppOptions options, const Selection& selection);

  SerdeEnvironment serdes() const { return {options.schema_registry, options.serde_settings}; }

  Topology topology;
  AppOptions options;
  internal::UserTopics topics;               // the outputs include the dead-letter topic
  std::shared_ptr<KeyHistory> history = {};  // of the topology; null without Selection::why
};

// Runs a Trial as an application whose own topics are in a TransientLog.
//
// Threading: confined to its owner, which keeps the logs alive.
class TransientRun {
 public:
  struct Hooks {
    // Where a dead letter comes from: a number by which the letters are sorted, and its text.
    std::function<Result<std::pair<std::int64_t, std::string>>(const StoredDeadLetter&)> trace;
    std::function<void(const App&)> on_wait = {};
    bool removes_schema_ids = false;  // see PlainRecords
    CauseRecords::Origin origin = {};
  };
  // `is_late`: the record was written after mark_outputs().
  using Visitor = std::function<Status(const RecordView&, bool is_late)>;

  // `log` is `own`, or adds input topics to it.
  TransientRun(Trial trial, Backend& log, TransientLog& own, Hooks hooks);

  const Trial& trial() const { return trial_; }
  const App& app() const { return app_; }

  Status start();
  // Processes the records that the inputs have now.
  Status drain();
  // The same, and advances event time to `time`.
  Status advance(Timestamp time);
  // The same, and closes all windows.
  Status finish();
  Status mark_outputs();
  Result<RunLosses> stop();
  // See KeyHistory::close(). Requires: the trial has one.
  Status close_history();
  std::optional<RecordPlace> record_of(const Error& failure) const {
    return notes_->record_of(failure);
  }

  // Those of the topology, and those that it has chosen by record.
  std::map<std::string, internal::UserTopic> outputs() const;
  Status read_output(const std::string& name, const internal::UserTopic& topic,
                     const Visitor& visit);
  // The partitions of an output, unless read_output() would convert their records. They outlive the
  // log, and may be read once this run no longer exists.
  std::optional<std::vector<Spool>> plain_output(const std::string& name,
                                                 const internal::UserTopic& topic) const;

 private:
  Status await(Result<std::unique_ptr<DrainWatch>> watch);
  void count_drops(RunLosses& losses);
  Status count_timers(RunLosses& losses) const;
  Status collect_dead_letters(RunLosses& losses);

  const Trial trial_;
  Backend& log_;
  TransientLog& own_;
  const Hooks hooks_;
  const std::shared_ptr<RunNotes> notes_ = std::make_shared<RunNotes>();  // the plan has it too
  const std::unique_ptr<Executor> executor_;
  App app_;
  std::map<TopicPartition, Offset> marked_ends_;  // of the outputs
  bool has_mark_ = false;
  bool has_finished_ = false;
};

}  // namespace weir::main_program
