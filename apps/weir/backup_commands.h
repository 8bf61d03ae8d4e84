#pragma once

#include "apps/lib/cli/options.h"

#include <cstdint>
#include <optional>
#include <string>

namespace weir::cli {

class CommandLine;

// Of `weir backup`, its subcommands and `weir restore`.
struct BackupArguments {
  std::string url;
  std::string remote_url;
  std::optional<std::uint64_t> id;
  std::uint64_t keep = 0;
  std::uint64_t every_seconds = 0;  // 0: once
  bool full = false;
  std::uint32_t timeout_seconds = 60;
};

int backup_take(const CommonOptions& common, const BackupArguments& arguments);
int backup_list(const CommonOptions& common, const BackupArguments& arguments);
int backup_verify(const CommonOptions& common, const BackupArguments& arguments);
int backup_restore(const CommonOptions& common, const BackupArguments& arguments);

void define_backup_commands(CommandLine& line);  // backup, restore

}  // namespace weir::cli
