#pragma once

#include "apps/lib/cli/output.h"

#include <weir/log/cluster_options.h>
#include <weir/runtime/result.h>

#include <map>
#include <string>
#include <vector>

namespace CLI {
class App;
class Validator;
}  // namespace CLI

namespace weir::cli {

// Selects a log: a Kafka cluster if bootstrap_server is set, otherwise a data directory.
struct LogLocation {
  std::string data;
  std::string bootstrap_server = {};
  std::string command_config = {};  // file of Kafka client properties
  std::string state_dir = {};       // empty: the log's default
  std::string listen = {};          // serves the data directory to Kafka clients
  std::string server_config = {};   // file of server settings
  bool allow_unauthenticated = false;
  log::ClusterOptions node = {};  // makes this process a node of a Weir cluster

  bool is_cluster() const { return !bootstrap_server.empty(); }
  // Empty if no log is selected.
  const std::string& name() const { return is_cluster() ? bootstrap_server : data; }
};

// What every program and command takes, anywhere on the line.
struct CommonOptions : LogLocation {
  Format format = Format::kText;
  bool verbose = false;
  bool quiet = false;
};

// Accepts these values of an option, and names them in its error.
CLI::Validator one_of_values(std::vector<std::string> values);

// $WEIR_DATA, else ./weir-data.
std::string default_data_directory();
// Adds `prefix`data, `prefix`bootstrap-server and `prefix`command-config. `role` ends their help.
void add_location_options(CLI::App& app, LogLocation& location, const std::string& prefix,
                          const std::string& role);
// Adds --data, --bootstrap-server, --command-config, --state-dir, -o, -v and -q.
void add_common_options(CLI::App& app, CommonOptions& options);
// Adds --cluster-id, --node-id, --voters, --node-address and --rack.
void add_node_options(CLI::App& app, log::ClusterOptions& node);
// Adds those and --listen, --server-config and --allow-unauthenticated. Call it after
// add_common_options().
void add_listen_options(CLI::App& app, LogLocation& location);
// Parses; true to go on, else *exit_code is what the program returns (help 0, mistakes 2).
bool parse(CLI::App& app, int argc, char** argv, CommonOptions& options, int* exit_code);

// "k=v" pairs as a map. Errors: kInvalidArgument names the one without '='.
Result<std::map<std::string, std::string>> parse_pairs(const std::vector<std::string>& pairs);

}  // namespace weir::cli
