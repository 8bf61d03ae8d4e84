#pragma once

#include "apps/lib/main/file_options.h"
#include "apps/lib/main/ordered_run.h"
#include "apps/lib/main/replay_comparison.h"
#include "apps/lib/main/result_form.h"

#include <string>
#include <string_view>
#include <utility>

namespace weir::main_program {

// Prints the results of --read or --replay on stdout, and what they lack on stderr.
class ResultPrinter {
 public:
  // The references outlive it.
  ResultPrinter(std::string program, const AppOptions& settings, const cli::CommonOptions& common,
                const FileOptions& files)
      : program_(std::move(program)), settings_(settings), common_(common), files_(files) {}

  // Both return the exit code.
  Result<int> print(OrderedRun& run, const Topology& topology) const;
  Result<int> print(ReplayComparison& comparison, const Topology& topology) const;

 private:
  ResultForm form_of(const std::string& name, const internal::UserTopic& output,
                     const Topology& topology, const Selection& selection) const;
  // Returns whether something was lost that the user has not accepted.
  Result<bool> report_losses(RunLosses& losses, bool accepts_all) const;
  std::string_view remedy_for_loss(const std::string& reason) const;

  const std::string program_;
  const AppOptions& settings_;
  const cli::CommonOptions& common_;
  const FileOptions& files_;
};

}  // namespace weir::main_program
