#pragma once

#include "apps/lib/cli/options.h"
#include "apps/weir/registry_options.h"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace weir::cli {

class CommandLine;

struct ExportCommandOptions {
  std::string topic;
  std::vector<std::string> misplaced;  // further positional arguments
  bool follow = false;
  std::string key_format = "auto";
  std::string value_format = "auto";
  RegistryOptions registry;
  std::string on_error;  // empty: dead-letter if that topic is named, and otherwise fail
  std::string dead_letter_topic;
  bool accept_loss = false;
  bool accept_new_topic = false;
  bool allow_renamed_fields = false;
  std::string metadata_prefix = "_";
  // Zero selects the default of each.
  std::chrono::milliseconds commit_interval{};
  std::chrono::milliseconds outage_max{};
  std::chrono::milliseconds timeout{};

  std::optional<std::string> directory;
  std::string format = "jsonl";
  std::string folders = "day";
  std::optional<std::uint64_t> roll_bytes;

  std::optional<std::string> postgres;
  std::string table;
  std::string mode;  // empty: upsert for change events, and otherwise append
  std::string new_members = "add";
  bool allow_rounding = false;
  bool allow_partial_key = false;
  bool allow_discards = false;
};
int export_topic(const CommonOptions& common, const ExportCommandOptions& options);

void define_export_command(CommandLine& line);

}  // namespace weir::cli
