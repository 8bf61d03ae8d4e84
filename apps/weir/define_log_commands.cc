#include "apps/weir/command_line.h"
#include "apps/weir/log_commands.h"

namespace weir::cli {
namespace {

void define_log_dump(CommandLine& line, CLI::App& parent) {
  auto [command, options] = line.add(parent,
                                     {"dump",
                                      "Print the contents of log files",
                                      {"weir log dump weir-data/log/lines-0 -o json",
                                       "weir log dump copy-of-offsets --offsets-decoder"},
                                      "By default the topic name selects the decoder."},
                                     log_dump);
  command
      .add_option("path", options.path,
                  "A partition directory, a file in it, or a log directory (for its checkpoints)")
      ->required();
  command.add_flag("--skip-records", options.skip_records, "Print batch headers only");
  command.add_flag("--offsets-decoder", options.offsets_decoder,
                   "Decode records as __consumer_offsets");
  command.add_flag("--transaction-log-decoder", options.transaction_log_decoder,
                   "Decode records as __transaction_state");
  command.add_flag("--share-group-state-decoder", options.share_group_state_decoder,
                   "Decode records as __share_group_state");
  command.add_flag("--cluster-metadata-decoder", options.cluster_metadata_decoder,
                   "Decode records as __cluster_metadata");
  command.add_flag("--no-decoder", options.no_decoder, "Print records as bytes");
}

struct SealArguments {
  std::string directory;
  bool erase_deleted = false;
};

int run_seal(const CommonOptions& common, const SealArguments& arguments) {
  return arguments.erase_deleted ? log_seal_erasing(common, arguments.directory)
                                 : log_seal(common, arguments.directory);
}

void define_log_seal(CommandLine& line, CLI::App& parent) {
  auto [command, options] =
      line.add(parent,
               {"seal",
                "Recover and close the log so that log/ can be copied without wal/",
                {"weir log seal weir-data", "weir log seal --erase-deleted"}},
               run_seal);
  command.add_option("dir", options.directory, "Data directory (default: --data)");
  command.add_flag("--erase-deleted", options.erase_deleted,
                   "Also remove the bytes of deleted records, and the checkpoints of stores");
}

struct RecoverArguments {
  std::string directory;
  bool accept_loss = false;
};

int run_recover(const CommonOptions& common, const RecoverArguments& arguments) {
  return arguments.accept_loss ? log_recover_accepting_loss(common, arguments.directory)
                               : log_recover(common, arguments.directory);
}

}  // namespace

void define_log_commands(CommandLine& line) {
  CLI::App& parent = line.add_group("log", "Inspect, verify and recover log files");
  parent.callback([&root = line.root()] {
    if (root.count("--bootstrap-server") > 0) {
      throw CLI::ValidationError("--bootstrap-server",
                                 "this command reads local files; specify a path");
    }
  });
  define_log_dump(line, parent);

  auto [verify_command, paths] =
      line.add(parent,
               {"verify",
                "Check batches, indexes, snapshots and checkpoints",
                {"weir log verify", "weir log verify copy/lines-0 copy/lines-1 -o json"},
                "The exit code is 6 if damage is found."},
               log_verify);
  verify_command.add_option("path", paths,
                            "Data, log or partition directories, or .log files (default: --data)");

  define_log_seal(line, parent);

  auto [recover_command, recovered] =
      line.add(parent,
               {"recover",
                "Recover after a crash, repair what can be rebuilt and report the rest",
                {"weir log recover weir-data"},
                "Reads all data. Copy damaged or lost .log files back from a backup first. The "
                "exit code is 6 if damage remains."},
               run_recover);
  recover_command.add_option("dir", recovered.directory, "Data directory (default: --data)");
  recover_command.add_flag("--accept-loss", recovered.accept_loss,
                           "Mark missing offsets as permanently lost so that readers skip them");

  auto [take_over_command, taking] =
      line.add(parent,
               {"take-over",
                "Make a copy of a data directory the owner of its tiered records",
                {"weir log take-over weir-data"},
                "Use it only if the copy replaces the original, which can then no longer upload or "
                "delete tiered records. An older copy continues after the tiered records."},
               log_take_over);
  take_over_command.add_option("dir", taking.directory, "Data directory (default: --data)");
  take_over_command.add_option("--remote-url", taking.remote_url,
                               "The bucket (default: the one that the directory has recorded)");
  take_over_command.add_flag("--accept-loss", taking.accept_loss,
                             "Proceed although the bucket has other records than the directory");
}

}  // namespace weir::cli
