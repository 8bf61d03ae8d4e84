#pragma once

#include "apps/lib/cli/bell.h"
#include "apps/lib/export/core/cuts.h"
#include "apps/lib/import/core/import_gate.h"

#include <weir/main/jobs.h>
#include <weir/operators/app.h>

#include <atomic>
#include <map>
#include <set>
#include <span>
#include <stop_token>
#include <string>

namespace weir::main_program {

// Makes each state of an exported table the result for one commit of the source. A step stops the
// imports, waits for the pipeline, and gives the exports a cut (docs/adr/0065-steps.md).
//
// Threading: run() and cut() on one thread at a time, and the others on any.
class Steps {
 public:
  // Warns of each export that cannot run in steps. It borrows the jobs.
  Steps(std::span<const Job> jobs, const Topology& topology, bool follows);

  importing::ImportGate& gate_of(const Job& job) { return gates_.at(&job); }
  // Null if the export does not run in steps.
  exporting::Cuts* cuts_of(const Job& job);
  bool has_exports() const { return !cuts_.empty(); }
  // An import has committed records.
  void note_input();
  // Takes steps until the stop.
  void run(Admin& admin, App& app, const std::stop_token& stop);
  // A run to the end is one step: this follows its imports, and cut() its pipeline.
  Status await_ended_imports(Admin& admin, const std::stop_token& stop);
  // Lets the exports read what their topics hold now. Requires: the pipeline is drained.
  Status cut(Admin& admin);
  void collect_metrics(std::vector<MetricSample>& samples) const;

 private:
  // Why no cut was taken; empty if one was, or if none is needed.
  using Delay = std::string;

  Result<Delay> step(Admin& admin, App& app, const std::stop_token& stop);
  bool has_new_output(Admin& admin);
  Status check_stalls(const importing::ImportGate::Arrival& arrival) const;
  std::string rival(Admin& admin, const App& app);
  Result<bool> drain(Admin& admin, App& app, const std::stop_token& stop);
  Delay suspend(const std::string& reason);
  void report(const Delay& delay, MonotonicTime began);

  std::map<const Job*, importing::ImportGate> gates_;
  std::map<const Job*, exporting::Cuts> cuts_;
  std::set<std::string> inputs_;  // the imported topics that the pipeline or an export reads
  Duration interval_ = std::chrono::days(1);
  cli::Bell bell_;
  std::atomic<bool> has_input_ = true;
  std::atomic<MonotonicTime> current_at_ = system_clock().monotonic();
  std::string suspension_;  // why the exports have left their last cut
  bool had_rival_ = false;
  bool has_warned_of_delay_ = false;
};

}  // namespace weir::main_program
