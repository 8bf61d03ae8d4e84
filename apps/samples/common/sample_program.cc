#include "apps/samples/common/sample_program.h"

#include "apps/lib/cli/terminal.h"
#include "apps/lib/cli/window_text.h"
#include "apps/samples/common/output_topic.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

namespace weir::cli {
namespace {

constexpr std::size_t kRowsOnTerminal = 20;

class TableDisplay final : public ResultDisplay {
 public:
  TableDisplay(std::string program, SampleResults results, const StreamOptions& options)
      : program_(std::move(program)), results_(std::move(results)), options_(options) {}

  Status check(Backend& backend, const ApplicationFolder& application,
               const std::vector<std::string>& inputs) override {
    WEIR_TRY(check_output(backend.admin(), application, inputs, options_.output));
    return check_closed_windows(backend, application);
  }

  Status open(Backend& log, const ApplicationFolder& application) override {
    WEIR_TRY(make_topic(log.admin(), program_, options_, options_.output, results_.output_config));
    if (!results_.table) {
      return {};
    }
    results_.table->select(rows(), options_.common.format);
    view_.emplace(
        log,
        StoreReader::Options{application.state_dir, application.application_id, results_.store},
        options_.output, *results_.table, results_.window_end);
    const bool is_live = stdout_is_terminal() && options_.common.format == Format::kText;
    return is_live ? view_->follow() : Status();
  }

  Status update() override {
    if (!view_) {
      return {};
    }
    WEIR_TRY_ASSIGN(const bool changed, view_->update());
    if (changed) {
      show_picture(results_.table->top_text());
    }
    return {};
  }

  Status load() override { return view_ ? view_->load() : Status(); }

  Status print() override {
    if (!view_) {
      return {};
    }
    if (stdout_is_terminal()) {
      show_picture({});
    }
    Output out;
    return results_.table->print(out);
  }

 private:
  // The results of closed windows are only in the output topic.
  Status check_closed_windows(Backend& backend, const ApplicationFolder& application) const {
    const Result<ApplicationPlan> plan =
        read_application_plan(backend, posix_file_system(), application);
    const auto closes_windows = [this](const ApplicationPlan::Store& store) {
      return store.name == results_.store && store.schema.is_timed() &&
             store.schema.retention_ms < kUnlimitedGrace.count();
    };
    if (!plan.ok() || !results_.table || std::ranges::none_of(plan->stores, closes_windows)) {
      return {};
    }
    const Result<TopicDescription> output = backend.admin().describe_topic(options_.output);
    const bool is_missing = !output.ok() && output.error().code() == Errc::kUnknownTopic;
    if (!is_missing && results_.table->outlives_store()) {
      return {};
    }
    return Error(
        Errc::kInvalidArgument,
        fmt::format("the table would lack the windows that application {} has closed, because {}; "
                    "to compute them again, choose a new --application-id",
                    application.application_id,
                    is_missing ? fmt::format("output topic {} does not exist", options_.output)
                               : "it ran with --grace, which is now omitted"));
  }

  std::optional<std::size_t> rows() const {
    return options_.top || !stdout_is_terminal() ? options_.top : std::optional(kRowsOnTerminal);
  }

  const std::string program_;
  const SampleResults results_;
  const StreamOptions& options_;
  std::optional<ResultView> view_;
};

}  // namespace

void add_stream_options(CLI::App& app, StreamOptions& options, const std::string& rows) {
  add_application_options(app, options);
  app.add_option("--input", options.input, "Input topic")->capture_default_str();
  app.add_option("--from-dir", options.from_dir,
                 "Read the input topic from a Kafka or Weir log directory, or from a bucket of "
                 "tiered topics, without modifying it")
      ->type_name("FOLDER|URL");
  app.add_option("--output", options.output, "Output topic")->capture_default_str();
  app.add_option("--top", options.top,
                 fmt::format("Maximum number of {} to show (default: 20 on a terminal)", rows));
}

int run_sample(StreamProgram program, SampleResults results, StreamOptions options) {
  if (results.table != nullptr && options.input.empty()) {  // the log refuses that name
    options.other_inputs.insert(options.other_inputs.begin(), options.input);
  }
  if (results.table != nullptr || !options.output.empty()) {
    program.display = std::make_unique<TableDisplay>(program.name, std::move(results), options);
  }
  return run_stream_program(std::move(program), options);
}

}  // namespace weir::cli
