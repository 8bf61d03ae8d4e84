#pragma once

#include "apps/lib/input/notices.h"
#include "apps/lib/main/history_log.h"
#include "apps/lib/main/ordered_run.h"

#include <weir/operators/internal/replay_plan.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace weir::main_program {

struct ReplayRequest {
  Selection selection = {};
  bool runs_lanes = false;
  HistoryLog::Extent extent = HistoryLog::Extent::kComplete;
  // Receives how many offsets of the input are processed, and how many there are.
  std::function<void(std::int64_t done, std::int64_t total)> on_progress = {};
  bool accepts_loss = false;  // of all inputs; the options can accept that of single ones
};

// A Trial whose inputs are the committed history in another log (docs/adr/0060).
//
// Threading: confined to its owner, which keeps the references alive.
class Replay {
 public:
  // Reads nothing yet. Errors: as Trial::prepare() and check_selection(); kInvalidArgument for lanes
  // that the request does not allow.
  static Result<std::unique_ptr<Replay>> prepare(const std::string& directory,
                                                 const Topology& topology, AppOptions options,
                                                 ReplayRequest request);

  // The same replay, not yet open, whose tables forward every update.
  std::unique_ptr<Replay> without_cache() const;

  const Trial& trial() const { return trial_; }
  const internal::ReplayPlan& plan() const { return plan_; }
  const Selection& selection() const { return request_.selection; }

  // Fixes the history at what `stored` has now, and warns of what it lacks.
  // Errors: those of check_history(); the log's.
  Status open(Backend& stored, const cli::Notices& notices);

  // These require open().
  HistoryLog& history() { return *history_; }
  TransientRun& run() { return *run_; }
  Result<OrderedRun> show_selection(const cli::Notices& notices);

 private:
  Replay(Trial trial, internal::ReplayPlan plan, ReplayRequest request);
  Trial direct_trial() const;
  Status skip_unneeded_input(Backend& stored);
  Status create_outputs(Backend& stored);
  void report_progress(const App& app);

  const Trial trial_;
  const internal::ReplayPlan plan_;
  const ReplayRequest request_;
  TransientLog own_;
  std::unique_ptr<HistoryLog> history_;
  std::unique_ptr<Backend> log_;  // both of them
  std::unique_ptr<TransientRun> run_;
  MonotonicTime next_progress_{};
};

// The inputs that a replay reads from the other log, because the topology does not write them.
std::vector<std::string> stored_inputs(const internal::UserTopics& topics);

}  // namespace weir::main_program
