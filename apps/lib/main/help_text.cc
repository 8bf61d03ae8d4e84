#include "apps/lib/main/help_text.h"

#include "apps/lib/input/text/escape.h"
#include "apps/lib/main/own_options.h"

#include <weir/operators/internal/user_topics.h>
#include <weir/state/internal/type_layout.h>

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <sstream>
#include <utility>

namespace weir::main_program {
namespace {

constexpr std::size_t kHelpWidth = 100;
constexpr std::size_t kHelpIndent = 32;

struct HelpGroup {
  std::string_view heading;
  std::string_view options;  // their long names, separated by spaces
};
// An option that is not listed appears in the last group.
constexpr std::array<HelpGroup, 9> kHelpGroups{{
    {kOwnOptionsGroup, ""},
    {"What to run on (default: the data directory, until interrupted)",
     "read load follow replay until-end finish allow-loss explain"},
    {"Reading files",
     "key columns records input-format delimiter quote encoding decimal-mark null-marker "
     "date-format time-zone repeated-hour time-unit row-time comment totals-row round "
     "decompression-mib empty-topic as-written speed"},
    {"Results of --read and --replay",
     "output-format readable csv-text from-time to-time why print-store compare accept-loss "
     "run-lanes"},
    {"The log", "data bootstrap-server command-config from-dir topic partitions resync"},
    {"The application", "application-id threads config state-dir"},
    {"Monitoring", "http console"},
    {"Serving the log",
     "listen server-config allow-unauthenticated cluster-id node-id voters node-address rack"},
    {"Other options", ""},
}};

// Appends the words, and continues at `indent` where a line is full.
void append_wrapped(const std::string& words, std::size_t indent, std::string& text) {
  std::size_t column = text.size() - (text.rfind('\n') + 1);
  std::istringstream stream(words);
  for (std::string word; stream >> word;) {
    if (column > indent && column + 1 + word.size() > kHelpWidth) {
      text += '\n';
      column = 0;
    }
    const std::size_t spaces = column < indent ? indent - column : 1;
    text.append(spaces, ' ').append(word);
    column += spaces + word.size();
  }
  text += '\n';
}

void append_entry(const std::string& label, const std::string& description, std::string& text) {
  text += "  " + label + (label.size() + 4 > kHelpIndent ? "\n" : "");
  append_wrapped(description, kHelpIndent, text);
}

// Empty unless the values are a struct.
std::vector<std::string> members_of(const internal::UserTopic& topic) {
  std::string_view layout = topic.value_layout;
  const state::TypeLayout type = state::take_layout(layout);
  std::vector<std::string> names;
  if (type.is("json", 1) && type.arguments.front().name == "object") {
    const state::TypeLayout& object = type.arguments.front();
    for (const std::size_t member : state::declared_order(object)) {
      names.push_back(cli::escaped(object.arguments.at(member).member_name()));
    }
  }
  return names;
}

std::string file_arguments(std::string_view option, const internal::UserTopics& topics) {
  std::string text;
  for (const auto& [name, topic] : topics.inputs) {
    if (topics.outputs.contains(name)) {
      continue;
    }
    const std::string prefix = topics.inputs.size() > 1 ? name + "=" : "";
    const bool is_text = topic.value_layout == "string";
    const char* const extension = members_of(topic).empty() ? "jsonl" : "csv";
    text += fmt::format(" {} {}{}.{}", option, prefix, name, is_text ? "txt" : extension);
    text += topic.needs_keys ? fmt::format(" --key {}MEMBER", prefix) : "";
  }
  return text;
}

std::string help_examples(const std::string& program, const internal::UserTopics& topics) {
  const bool has_state = topics.has_stores || topics.has_lanes;
  return fmt::format(
      "Examples:\n"
      "  # Print the results of files, and keep nothing\n  {0}{1}\n"
      "  # Add files to the log in ./weir-data, and process what is new\n  {0}{2} --until-end\n"
      "  # {3}\n  {0} --replay{4}{5}\n",
      program, file_arguments("--read", topics), file_arguments("--load", topics),
      has_state ? "Show which stored records changed the state of a key"
                : "Run on the stored records again, and print the results",
      topics.has_lanes ? " --run-lanes" : "", has_state ? " --why KEY" : "");
}

std::string help_topics(const internal::UserTopics& topics) {
  std::string text = "\nTopics:\n";
  for (const auto* side : {&topics.inputs, &topics.outputs}) {
    for (const auto& [name, topic] : *side) {
      const std::vector<std::string> members = members_of(topic);
      append_entry(name,
                   fmt::format("{}{}{}", side == &topics.inputs ? "Input" : "Output",
                               members.empty() ? "" : " with ", fmt::join(members, ", ")),
                   text);
    }
  }
  return text;
}

// The group and the place in it. --console-allow-writes follows --console.
std::pair<std::size_t, std::size_t> help_place(const CLI::Option& option) {
  if (option.get_group() == kOwnOptionsGroup) {
    return {0, 0};
  }
  std::string name = option.get_lnames().empty() ? "" : option.get_lnames().front();
  name = name.starts_with("console-") ? "console" : name;
  for (std::size_t group = 1; group < kHelpGroups.size(); ++group) {
    const std::string names = fmt::format(" {} ", kHelpGroups.at(group).options);
    if (const std::size_t place = names.find(" " + name + " "); place != std::string::npos) {
      return {group, place};
    }
  }
  return {kHelpGroups.size() - 1, 0};
}

std::string help_options(const CLI::App& app) {
  std::vector<const CLI::Option*> options =
      app.get_options([](const CLI::Option* option) { return !option->get_group().empty(); });
  std::ranges::stable_sort(options, {}, [](const CLI::Option* one) { return help_place(*one); });
  std::string text;
  std::size_t group = SIZE_MAX;
  for (const CLI::Option* option : options) {
    if (const std::size_t own = help_place(*option).first; std::exchange(group, own) != own) {
      text += fmt::format("\n{}:\n", kHelpGroups.at(group).heading);
    }
    std::string label = option->get_name(false, true);
    if (option->get_items_expected_max() > 0) {
      label += " " + option->get_type_name();
      label += option->get_default_str().empty() ? "" : "=" + option->get_default_str();
    }
    append_entry(label, option->get_description(), text);
  }
  return text;
}

}  // namespace

void set_help_text(CLI::App& app, const Topology& topology) {
  app.formatter_fn([&topology](const CLI::App* parsed, const std::string& /*name*/,
                               CLI::AppFormatMode /*mode*/) {
    const std::string& program = parsed->get_name();
    std::string text = fmt::format("{}\nUsage: {} [OPTIONS]\n", parsed->get_description(), program);
    if (topology.status().ok()) {
      const internal::UserTopics topics = internal::user_topics(topology);
      text += "\n" + help_examples(program, topics) + help_topics(topics);
    }
    return text + help_options(*parsed);
  });
}

}  // namespace weir::main_program
