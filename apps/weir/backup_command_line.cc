#include "apps/weir/backup_commands.h"
#include "apps/weir/command_line.h"

#include <map>
#include <memory>

namespace weir::cli {
namespace {

void add_backup_timeout(CLI::App& command, BackupArguments& arguments) {
  command
      .add_option("--timeout", arguments.timeout_seconds,
                  "Seconds of an outage after which the command exits with 4; unless it is given, "
                  "default.api.timeout.ms applies to the log's servers")
      ->capture_default_str();
}

void add_backup_origin(CLI::App& command, BackupArguments& arguments) {
  command.add_option("--from", arguments.url, "Where the backups are")
      ->type_name("URL")
      ->required();
  add_backup_timeout(command, arguments);
}

void add_backup_id(CLI::App& command, BackupArguments& arguments) {
  command.add_option("--backup", arguments.id, "Backup ID (default: the newest)")->type_name("ID");
}

void add_backup_options(CLI::App& command, BackupArguments& arguments) {
  const std::map<std::string, std::uint64_t> units{{"s", 1}, {"m", 60}, {"h", 3600}, {"d", 86'400}};
  constexpr std::uint64_t kYear = 365ULL * 86'400;
  command.add_option("--to", arguments.url, "s3://BUCKET/PREFIX, file://PATH or a path")
      ->type_name("URL");
  command
      .add_option("--keep", arguments.keep,
                  "Remove all but the N newest backups (default: keep all)")
      ->type_name("N")
      ->check(CLI::Range(1, INT32_MAX).description(""));
  command
      .add_option("--every", arguments.every_seconds,
                  "Repeat at this interval, such as 90s, 15m, 6h or 1d, until interrupted")
      ->type_name("INTERVAL")
      ->transform(
          CLI::AsNumberWithUnit(units, CLI::AsNumberWithUnit::UNIT_REQUIRED).description(""))
      ->check(CLI::Range(std::uint64_t{1}, kYear).description(""));
  command.add_flag("--full", arguments.full, "Copy everything again instead of sharing objects");
  add_backup_timeout(command, arguments);
}

}  // namespace

void define_backup_commands(CommandLine& line) {
  // The action of a command replaces that of its subcommand, so it has to dispatch.
  const auto arguments = std::make_shared<BackupArguments>();
  const auto dispatch = [&line, arguments](const CommonOptions& common) {
    const CLI::App& parsed = *find_command(line.root(), "backup");
    const auto action = parsed.got_subcommand("list")     ? backup_list
                        : parsed.got_subcommand("verify") ? backup_verify
                                                          : backup_take;
    return action(common, *arguments);
  };
  CLI::App& backup = line.add(
      line.root(),
      {"backup",
       "Take an online, incremental backup of a data directory or a cluster",
       {"weir backup --to /mnt/backups/shop",
        "weir backup --bootstrap-server node1:9092 --to s3://backups/shop --every 15m --keep 96"},
       "A backup has all topics, offsets, transactions and settings as of one instant."},
      dispatch);
  backup.require_subcommand(0, 1);
  add_backup_options(backup, *arguments);
  add_backup_origin(
      line.add(backup, {"list", "List the backups", {"weir backup list --from s3://backups/shop"}},
               dispatch),
      *arguments);
  CLI::App& verify = line.add(backup,
                              {"verify",
                               "Read and check a backup without restoring it",
                               {"weir backup verify --from s3://backups/shop"},
                               "The exit code is 6 if an object is missing or damaged."},
                              dispatch);
  add_backup_origin(verify, *arguments);
  add_backup_id(verify, *arguments);

  auto [restore, restored] =
      line.add(line.root(),
               {"restore",
                "Make a new data directory from a backup",
                {"weir restore --from s3://backups/shop --data shop",
                 "weir restore --from /mnt/backups/shop --backup 41 --data yesterday"},
                "Topics keep their ids and offsets, and applications resume where they were."},
               backup_restore);
  add_backup_origin(restore, restored);
  add_backup_id(restore, restored);
  restore
      .add_option("--remote-url", restored.remote_url,
                  "New weir.remote.url, to which tiered topics are restored instead of the disk")
      ->type_name("URL");
}

}  // namespace weir::cli
