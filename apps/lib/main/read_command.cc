#include "apps/lib/main/read_command.h"

#include "apps/cli/escape.h"
#include "apps/cli/exit_codes.h"
#include "apps/cli/stop_signal.h"
#include "apps/lib/main/record_order.h"
#include "apps/lib/main/run_files.h"

#include <weir/runtime/json_text.h>
#include <weir/state/json_document.h>
#include <weir/state/serde_text.h>

#include <fmt/core.h>
#include <fmt/ranges.h>

#include <ranges>
#include <utility>

namespace weir::main_program {
namespace {

using TopicAndText = std::pair<std::string, std::string>;

// "TOPIC=TEXT", or just the text if the topology has one input.
Result<TopicAndText> split_topic(const std::string& argument, const internal::UserTopics& topics) {
  const std::size_t equals = argument.find('=');
  if (equals != std::string::npos && topics.inputs.contains(argument.substr(0, equals))) {
    return TopicAndText(argument.substr(0, equals), argument.substr(equals + 1));
  }
  if (topics.inputs.size() == 1) {
    return TopicAndText(topics.inputs.begin()->first, argument);
  }
  return Error(Errc::kInvalidArgument,
               fmt::format("'{}' must start with an input topic and '='; the topics are {}",
                           argument, fmt::join(std::views::keys(topics.inputs), ", ")));
}

FileInput::KeyFunction key_from_member(const std::string& member, const std::string& layout) {
  return [member, layout](ByteView value) -> Result<std::optional<std::string>> {
    WEIR_TRY_ASSIGN(const nlohmann::json document, internal::parse_json_document(value));
    const auto found = document.find(member);
    if (found == document.end()) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("the record has no member '{}' for --key", member));
    }
    if (found->is_null()) {
      return std::optional<std::string>();
    }
    if (layout.starts_with("json")) {
      return std::optional(found->dump());
    }
    WEIR_TRY_ASSIGN(
        std::string key,
        state::value_bytes(layout, found->is_string() ? found->get<std::string>() : found->dump()));
    return std::optional(std::move(key));
  };
}

Result<std::vector<FileInput>> file_inputs(const ReadOptions& read,
                                           const internal::UserTopics& topics) {
  std::map<std::string, FileInput::KeyFunction> keys;
  for (const std::string& argument : read.keys) {
    WEIR_TRY_ASSIGN(const TopicAndText key, split_topic(argument, topics));
    keys[key.first] = key_from_member(key.second, topics.inputs.at(key.first).key_layout);
  }
  std::vector<FileInput> inputs;
  for (const std::string& argument : read.files) {
    WEIR_TRY_ASSIGN(const TopicAndText file, split_topic(argument, topics));
    inputs.emplace_back(file.first, file.second, keys[file.first]);
  }
  return inputs;
}

// Strings have no quotes, and the elements of an array are columns.
std::string columns_of(const std::string& json) {
  const Result<nlohmann::json> parsed = internal::parse_json_document(json);
  if (!parsed.ok() || !(parsed->is_string() || parsed->is_array())) {
    return cli::escaped(json);
  }
  if (parsed->is_string()) {
    return cli::escaped(parsed->get<std::string>());
  }
  std::vector<std::string> columns;
  for (const nlohmann::json& element : *parsed) {
    columns.push_back(
        cli::escaped(element.is_string() ? element.get<std::string>() : element.dump()));
  }
  return fmt::format("{}", fmt::join(columns, "\t"));
}

Status print_results(OrderedRun& run, const internal::UserTopics& topics, cli::Format format) {
  cli::Output out;
  for (auto& entry : run.outputs) {
    const std::string& name = entry.first;
    const auto found = topics.outputs.find(name);
    const internal::UserTopic topic =
        found == topics.outputs.end() ? internal::UserTopic{"string", "string"} : found->second;
    WEIR_TRY(entry.second.drain([&](const FileRun::Output& record) {
      const std::string key = output_json(topic.key_layout, record.key);
      const std::string value = output_json(topic.value_layout, record.value);
      if (format == cli::Format::kJson) {
        out.line(fmt::format(R"({{"topic":{},"key":{},"value":{},"timestamp":{}}})",
                             json_string(name), key, value, record.timestamp));
      } else {
        out.line((run.outputs.size() > 1 ? name + "\t" : "") + columns_of(key) + "\t" +
                 columns_of(value));
      }
      return !out.broken();
    }));
  }
  return {};
}

Result<OrderedRun> run_on_files(const Topology& topology, AppOptions defaults,
                                const cli::StreamOptions& options, const ReadOptions& read) {
  std::atomic<bool> stop{false};
  const cli::StopSignal signal([&stop] { stop = true; });
  defaults.num_stream_threads = options.threads;
  WEIR_TRY_ASSIGN(const auto settings, cli::parse_pairs(options.config));
  WEIR_TRY_ASSIGN(AppOptions overridden, cli::override_settings(std::move(defaults), settings));
  WEIR_TRY_ASSIGN(const auto inputs, file_inputs(read, internal::user_topics(topology)));
  return run_files_until(topology, inputs, std::move(overridden), stop);
}

}  // namespace

int run_read_command(const std::string& program, const Topology& topology, AppOptions defaults,
                     const cli::StreamOptions& options, const ReadOptions& read) {
  Result<OrderedRun> run = run_on_files(topology, std::move(defaults), options, read);
  if (!run.ok()) {
    // An invalid line is rejected input, not damage to stored data.
    const Errc code =
        run.error().code() == Errc::kCorrupt ? Errc::kInvalidRecord : run.error().code();
    return cli::report(program.c_str(), Error(code, cli::escaped(run.error().message())));
  }
  if (const Status printed =
          print_results(*run, internal::user_topics(topology), options.common.format);
      !printed.ok()) {
    return cli::report(program.c_str(), printed.error());
  }
  for (const auto& [reason, count] : run->dropped) {
    cli::say("{}: dropped {} with reason {}{}\n", program, cli::count_with_noun(count, "record"),
             reason, reason == "null_key" ? "; pass --key MEMBER to give the records keys" : "");
  }
  return cli::kOk;
}

}  // namespace weir::main_program
