#pragma once

#include "apps/lib/cli/columns.h"
#include "apps/lib/main/file_options.h"
#include "apps/lib/main/ordered_run.h"
#include "apps/lib/main/replay_comparison.h"
#include "apps/lib/main/result_form.h"

#include <string>
#include <string_view>
#include <utility>

namespace weir::main_program {

// Writes the records of one output as lines of text or JSON.
class ResultLines {
 public:
  // `column`: whether a line of text starts with the name.
  enum class Name { kOmitted, kColumn };
  ResultLines(const std::string& name, ResultForm form, cli::Format format, Name column);

  // With its line feed. Valid until the next call.
  const std::string& of(const RecordView& record);
  // The names of the columns of that record's text.
  cli::Columns::Row heading(const RecordView& record) const;

 private:
  ResultForm form_;
  bool is_json_;
  std::string line_;
  std::size_t start_ = 0;  // of what depends on the record
};

// Prints the results of --read or --replay on stdout, and what they lack on stderr.
class ResultPrinter {
 public:
  // The references outlive it.
  ResultPrinter(std::string program, const AppOptions& settings, const cli::CommonOptions& common,
                const FileOptions& files);

  // Both return the exit code.
  Result<int> print(OrderedRun& run, const Topology& topology) const;
  Result<int> print(ReplayComparison& comparison, const Topology& topology) const;

  ResultLines lines_of(const std::string& name, const internal::UserTopic& output,
                       const Topology& topology, ResultLines::Name column) const {
    return {name, form_of(name, output, topology, {}), common_.format, column};
  }
  // Returns whether something was lost that the user has not accepted.
  Result<bool> report_losses(RunLosses& losses, bool accepts_all) const;

 private:
  Result<int> print_why(OrderedRun& run, const Topology& topology) const;
  ResultForm form_of(const std::string& name, const internal::UserTopic& output,
                     const Topology& topology, const Selection& selection) const;
  std::string_view remedy_for_loss(const std::string& reason) const;

  const std::string program_;
  const AppOptions& settings_;
  const cli::CommonOptions& common_;
  const FileOptions& files_;
};

}  // namespace weir::main_program
