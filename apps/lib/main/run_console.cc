#include "apps/lib/main/run_console.h"

#include "apps/lib/cli/bell.h"
#include "apps/lib/cli/console_server.h"
#include "apps/lib/cli/stop_signal.h"
#include "apps/lib/main/program_end.h"

#include <weir/state/internal/type_layout.h>
#include <weir/state/schemas/compiled_schema.h>
#include <weir/state/serde_text.h>

#include <chrono>
#include <utility>

namespace weir::main_program {
namespace {

// The copy is text, because only this process can decode the program's types.
internal::OutputType type_as_text(const internal::OutputType& type) {
  const auto windowed = state::WindowedLayout::of(type.key_layout);
  if (!windowed) {
    return {};
  }
  return {windowed->is_session ? "session_windowed<string>" : "windowed<string>", "", type.windows};
}

std::string key_as_text(std::string_view layout, ByteView bytes) {
  const auto windowed = state::WindowedLayout::of(layout);
  const auto parts = windowed ? windowed->split(bytes) : std::nullopt;
  if (!parts) {
    return state::value_text(layout, bytes);
  }
  std::string text = windowed->key == "no_key" ? "" : state::value_text(windowed->key, parts->key);
  return text.append(bytes.substr(parts->key.size()));
}

}  // namespace

RunConsole::RunConsole(std::string program, const Topology& topology, cli::ConsoleSettings settings)
    : program_(std::move(program)), topology_(topology), settings_(std::move(settings)) {}

Result<std::unique_ptr<RunConsole>> RunConsole::prepare(const std::string& program,
                                                        const Topology& topology,
                                                        const cli::StreamOptions& options) {
  // A setting alone is meant for the service, and must not keep a batch job from ending.
  if (!options.console.contains(cli::kConsoleListen)) {
    return std::unique_ptr<RunConsole>(new RunConsole(program, topology, {}));
  }
  WEIR_TRY_ASSIGN(auto given, cli::parse_pairs(options.config));
  WEIR_TRY_ASSIGN(cli::ConsoleSettings settings,
                  cli::take_console_settings(given, options.console));
  settings.erase("weir.console.allow.writes");
  internal::enable_message_text();
  std::unique_ptr<RunConsole> made(new RunConsole(program, topology, std::move(settings)));
  WEIR_TRY_ASSIGN(made->sink_, made->log_.make_sink({}));
  return made;
}

Result<RunConsole::Target> RunConsole::open_topic(const std::string& topic,
                                                  const std::string& output,
                                                  const internal::OutputType& type) {
  results_.outputs[output].type = type_as_text(type);
  log_.admin().add(topic, 1);
  WEIR_TRY_ASSIGN(const SinkTopicInfo opened, sink_->open_topic(topic));
  return Target{opened.handle, type};
}

Status RunConsole::write(const Target& target, const RecordView& record) {
  std::string key;
  std::string value;
  RecordRef copied{.key = {}, .value = {}, .timestamp = record.timestamp, .headers = {}};
  if (!record.key.is_null()) {
    copied.key = ByteView(key = key_as_text(target.type.key_layout, record.key.view()));
  }
  if (!record.value.is_null()) {
    copied.value =
        ByteView(value = state::value_text(target.type.value_layout, record.value.view()));
  }
  return sink_->send(target.handle, PartitionId(0), {&copied, 1});
}

Status RunConsole::copy(OrderedRun& run) {
  if (settings_.empty()) {
    return {};
  }
  for (auto& [name, output] : run.outputs) {
    const internal::UserTopic& topic = output.topic();
    const internal::OutputType type{topic.key_layout, topic.value_layout,
                                    run.selection.store.empty()
                                        ? internal::shown_topic_windows(topology_, name)
                                        : internal::shown_store_windows(topology_, name)};
    WEIR_TRY_ASSIGN(const Target target, open_topic(name, name, type));
    OrderedOutput refilled(topic);
    Status copied;
    WEIR_TRY(output.drain([&](const RecordView& record) {
      copied = write(target, record);
      copied = copied.ok() ? refilled.add(record) : copied;
      return copied.ok();
    }));
    WEIR_TRY(std::move(copied));
    output = std::move(refilled);
  }
  return {};
}

ComparisonTap RunConsole::comparison_tap() {
  if (settings_.empty()) {
    return {};
  }
  return [this](const std::string& name, const ReplayComparison::Output& output,
                const RecordView& record, OutputComparison::Side side) -> Status {
    // No topic can have a space in its name.
    const std::string stored = name + " (stored)";
    if (!targets_.contains(name)) {
      const internal::UserTopic& topic = output.records.topic();
      const internal::OutputType type{topic.key_layout, topic.value_layout,
                                      internal::shown_topic_windows(topology_, name)};
      WEIR_TRY_ASSIGN(targets_[name], open_topic(name, name, type));
      WEIR_TRY_ASSIGN(targets_[stored], open_topic(stored, name, type));
      results_.outputs[name].stored_topic = stored;
    }
    const bool is_shown =
        side != OutputComparison::Side::kUncached && output.rules.times.contains(record.timestamp);
    return is_shown
               ? write(targets_.at(side == OutputComparison::Side::kStored ? stored : name), record)
               : Status();
  };
}

Result<int> RunConsole::serve(Result<int> exit_code) {
  if (settings_.empty() || !exit_code.ok()) {
    return exit_code;
  }
  flush_stdout().ignore("run_program() reports it");
  cli::Bell bell;
  const cli::StopSignal signal([&bell] { bell.ring(); });
  WEIR_TRY_ASSIGN(const auto web, cli::ConsoleServer::open(
                                      settings_, log_, {.program = program_, .run = &results_}));
  cli::say("{0}: console on {1}\n{0}: press Ctrl-C to exit\n", program_, web->url());
  while (!cli::StopSignal::first_signal_time()) {
    bell.wait(std::chrono::hours(1));
  }
  return exit_code;
}

}  // namespace weir::main_program
