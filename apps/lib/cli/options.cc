#include "apps/lib/cli/options.h"

#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/cli/repeated_options.h"
#include "apps/lib/cli/unsigned_options.h"
#include "apps/lib/input/text/escape.h"

#include <weir/runtime/logger.h>
#include <weir/runtime/settings.h>

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <span>
#include <string>
#include <vector>

namespace weir::cli {
namespace {

CLI::Validator not_empty(const char* message) {
  return {[message](const std::string& text) { return std::string(text.empty() ? message : ""); },
          ""};
}

std::string refused_value(const std::string& text, std::span<const std::string> values) {
  return fmt::format("'{}' is not possible here; use {}{}{}", text,
                     fmt::join(values.first(values.size() - 1), ", "),
                     values.size() > 1 ? " or " : "", values.back());
}

// A command that has further formats lists them in the option's type, and turns them into these.
// Released programs also accept the numbers of the formats.
void add_format_option(CLI::App& app, Format& format) {
  const auto choose = [&format](const std::string& name) {
    format = name == "json" || name == "1" ? Format::kJson : Format::kText;
  };
  CLI::Option* const option = app.add_option_function<std::string>(
      "-o,--output-format", choose, "Output format; json prints one object per line");
  option->type_name("text|json")->check([option](const std::string& name) {
    const bool is_known = name == "text" || name == "json" || name == "0" || name == "1";
    return is_known ? "" : refused_value(name, CLI::detail::split(option->get_type_name(), '|'));
  });
}

}  // namespace

CLI::Validator one_of_values(std::vector<std::string> values) {
  return {[choices = std::move(values)](const std::string& text) {
            return std::ranges::count(choices, text) > 0 ? "" : refused_value(text, choices);
          },
          ""};
}

std::string default_data_directory() {
  const char* from_environment = std::getenv("WEIR_DATA");
  return from_environment != nullptr && *from_environment != '\0' ? from_environment
                                                                  : "./weir-data";
}

void add_location_options(CLI::App& app, LogLocation& location, const std::string& prefix,
                          const std::string& role) {
  CLI::Option* data = app.add_option(prefix + "data", location.data, "Data directory" + role)
                          ->type_name("DIR")
                          ->check(not_empty("the path is empty; specify a directory"));
  CLI::Option* servers = app.add_option(prefix + "bootstrap-server", location.bootstrap_server,
                                        "Comma-separated Kafka brokers" + role)
                             ->type_name("HOST:PORT")
                             ->check(not_empty("the address is empty; specify HOST:PORT"))
                             ->excludes(data);
  CLI::Option* config =
      app.add_option(prefix + "command-config", location.command_config,
                     "File of Kafka client properties, such as TLS and SASL settings")
          ->type_name("FILE")
          ->check(not_empty("the path is empty; specify a file"));
  if (prefix != "--") {  // --data can name a running node, which LogHandle finds out
    config->needs(servers);
  }
}

void add_common_options(CLI::App& app, CommonOptions& options) {
  options.data = default_data_directory();
  add_location_options(app, options, "--", " to use");
  app.get_option("--data")->description("Data directory (default $WEIR_DATA, else ./weir-data)");
  app.add_option("--state-dir", options.state_dir,
                 "Local application state (default: DATA/state, or ./weir-state/CLUSTER_ID)")
      ->type_name("DIR")
      ->check(not_empty("the path is empty; specify a directory"));
  add_format_option(app, options.format);
  app.add_flag("-v,--verbose", options.verbose, "Also print informational and debug log messages");
  app.add_flag("-q,--quiet", options.quiet, "Print only errors on stderr");
  app.fallthrough();
}

void add_node_options(CLI::App& app, log::ClusterOptions& node) {
  CLI::Option* cluster = app.add_option("--cluster-id", node.cluster_id,
                                        "Run as a node of the replicated cluster with this name")
                             ->type_name("NAME")
                             ->check(not_empty("the name is empty; specify the cluster's name"));
  app.add_option("--node-id", node.node_id, "This node's unique number")
      ->type_name("N")
      ->needs(cluster);
  app.add_option("--voters", node.voters,
                 "The nodes of the metadata quorum, at the addresses that nodes use")
      ->type_name("ID@HOST:PORT,...")
      ->needs(cluster);
  app.add_option("--node-address", node.node_address,
                 "Address for the other nodes (default: this node's entry in --voters)")
      ->type_name("HOST:PORT")
      ->needs(cluster);
  app.add_option("--rack", node.rack, "This node's rack or zone, for the placement of replicas")
      ->type_name("NAME")
      ->needs(cluster);
}

void add_listen_options(CLI::App& app, LogLocation& location) {
  app.add_option("--listen", location.listen, "Also serve the data directory to Kafka clients")
      ->type_name("[HOST:]PORT")
      ->check(not_empty("the address is empty; specify HOST:PORT"))
      ->excludes("--bootstrap-server");
  app.add_option("--server-config", location.server_config,
                 "File of server settings, such as listeners, TLS and SASL")
      ->type_name("FILE")
      ->check(not_empty("the path is empty; specify a file"))
      ->excludes("--bootstrap-server");
  app.add_flag("--allow-unauthenticated", location.allow_unauthenticated,
               "Allow a listener without authentication on an address other than loopback");
  add_node_options(app, location.node);
  app.get_option("--cluster-id")->excludes("--bootstrap-server");
}

namespace {

std::string full_name(const CLI::App& app) {
  const CLI::App* parent = app.get_parent();
  return parent == nullptr ? app.get_name() : full_name(*parent) + " " + app.get_name();
}

std::vector<CLI::App*> subcommands_of(CLI::App& app) {
  return app.get_subcommands([](CLI::App*) { return true; });
}

// Returns ", did you mean topic?" for an argument that is no subcommand of `command`, or nothing.
std::string command_suggestion(CLI::App& command, std::string_view argument) {
  std::vector<std::string_view> names;
  for (const CLI::App* subcommand : subcommands_of(command)) {
    names.emplace_back(subcommand->get_name());
  }
  if (const std::string nearest = nearest_name(argument, names); !nearest.empty()) {
    return fmt::format(", did you mean {}?", nearest);
  }
  if (command.get_option_no_throw("--to") != nullptr) {  // weir backup DIRECTORY
    return fmt::format(", did you mean --to {}?", escaped(argument));
  }
  return {};
}

// "unknown command 'topik', did you mean topic?" where the line names a command that does not
// exist: CLI11 only says that one is required. Empty where it names none.
std::string unknown_command_message(CLI::App& app, int argc, char** argv) {
  CLI::App* at = &app;
  for (int i = 1; i < argc; ++i) {
    const std::string_view argument = argv[i];
    if (argument.starts_with('-')) {
      const CLI::Option* option = at->get_option_no_throw(argv[i]);
      option = option != nullptr ? option : app.get_option_no_throw(argv[i]);
      if (option != nullptr && option->get_items_expected_min() > 0) {
        ++i;  // skip its value
      }
      continue;
    }
    const std::vector<CLI::App*> commands = subcommands_of(*at);
    const auto named = std::ranges::find(commands, argument, &CLI::App::get_name);
    if (named != commands.end()) {
      at = *named;
      continue;
    }
    if (commands.empty()) {
      return {};
    }
    return fmt::format("{}: unknown command '{}'{}; see {} --help\n", app.get_name(),
                       escaped(argument), command_suggestion(*at, argument), full_name(*at));
  }
  return {};
}

// Returns ", did you mean --partitions?" if `command` was given an unknown option like that one.
std::string option_suggestion(const CLI::App& command) {
  std::vector<std::string_view> names;
  const CLI::App* root = &command;
  for (const CLI::App* at = &command; at != nullptr; at = at->get_parent()) {
    root = at;
    for (const CLI::Option* option : at->get_options()) {
      names.insert(names.end(), option->get_lnames().begin(), option->get_lnames().end());
    }
  }
  for (const std::string& extra : root->remaining(true)) {
    if (!extra.starts_with("--")) {
      continue;
    }
    const std::string name = extra.substr(2, extra.find('=') - 2);
    if (const std::string nearest = nearest_name(name, names); !nearest.empty()) {
      return fmt::format(", did you mean --{}?", nearest);
    }
  }
  return {};
}

// CLI11 says only that it could not convert the value of an option.
std::string conversion_message(const CLI::App& command, const std::string& message) {
  for (const CLI::App* at = &command; at != nullptr; at = at->get_parent()) {
    for (const CLI::Option* option : at->get_options()) {
      const std::string type = option->get_type_name();
      const bool is_whole = type.starts_with("INT") || type.starts_with("UINT");
      if (option->count() == 1 && (is_whole || type.starts_with("FLOAT")) &&
          message == CLI::ConversionError(option->get_name(), option->results()).what()) {
        return fmt::format("{}: '{}' is not a {}number, or is too large", option->get_name(),
                           option->results().front(), is_whole ? "whole " : "");
      }
    }
  }
  return message;
}

// "weir: --topic is required; see weir topic create --help".
std::string failure_message(const CLI::App* app, const CLI::Error& error) {
  const CLI::App* at = app;
  while (!at->get_subcommands().empty()) {
    at = at->get_subcommands().front();
  }
  return fmt::format(
      "{}: {}{}; see {} --help\n", app->get_name(), escaped(conversion_message(*at, error.what())),
      dynamic_cast<const CLI::ExtrasError*>(&error) != nullptr ? option_suggestion(*at) : "",
      full_name(*at));
}

}  // namespace

bool parse(CLI::App& app, int argc, char** argv, CommonOptions& options, int* exit_code) {
  app.failure_message(failure_message);
  std::signal(SIGXFSZ, SIG_IGN);  // a write behind the limit of a file's size fails, and says so
  try {
    refuse_negatives(app);
    std::vector<std::string> arguments = end_option_lists(app, argc, argv);
    std::ranges::reverse(arguments);
    app.parse(std::move(arguments));
  } catch (const CLI::ParseError& error) {
    const std::string unknown =
        error.get_exit_code() == 0 ? std::string() : unknown_command_message(app, argc, argv);
    if (!unknown.empty()) {
      say("{}", unknown);
      *exit_code = kUsage;
      return false;
    }
    *exit_code = app.exit(error) == 0 ? kOk : kUsage;
    return false;
  }
  set_log_level(options.verbose ? LogLevel::kDebug
                : options.quiet ? LogLevel::kError
                                : LogLevel::kWarn);
  return true;
}

Result<std::map<std::string, std::string>> parse_pairs(const std::vector<std::string>& pairs) {
  std::map<std::string, std::string> result;
  std::string malformed;
  for (const std::string& pair : pairs) {
    const std::size_t equals = pair.find('=');
    if (equals == std::string::npos || equals == 0) {
      malformed += fmt::format("{}'{}'", malformed.empty() ? "" : ", ", pair);
    } else {
      result[pair.substr(0, equals)] = pair.substr(equals + 1);
    }
  }
  if (!malformed.empty()) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("{}: write a setting as name=value", malformed));
  }
  return result;
}

}  // namespace weir::cli
