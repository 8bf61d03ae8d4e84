#include "apps/weir/command_line.h"
#include "apps/weir/record_text.h"

namespace weir::cli {
namespace {

void add_offset_target(CLI::App& command, OffsetTargetOptions& target) {
  command.add_flag("--to-earliest", target.to_earliest, "Reset to the earliest record");
  command.add_flag("--to-latest", target.to_latest, "Reset to the end of each partition");
  command.add_option("--to-offset", target.to_offset, "Reset to this offset");
  as_time(command.add_option("--to-time,--to-datetime", target.to_time,
                             "Reset to the first record at or after this time"));
}

void add_execute(CLI::App& command, bool& execute) {
  command.add_flag("--execute", execute, "Apply the changes (default: dry run)");
}

void add_group_id(CLI::App& command, std::string& id) {
  command.add_option("group,--group", id, "Group id")->type_name("GROUP")->required();
}

void add_application_id(CLI::App& command, std::string& id) {
  command.add_option("application", id, "Application id")->type_name("APP")->required();
}

void define_group(CommandLine& line) {
  CLI::App& group = line.add_group("group", "Manage consumer groups and their offsets");
  auto [groups_command, groups] =
      line.add(group,
               {"list",
                "List groups that have members or committed offsets",
                {"weir group list", "weir group list --long",
                 "weir group list -o json    # includes state and generation"}},
               group_list);
  groups_command.add_flag("-l,--long", groups.is_long, "Also show type, state and members");

  auto [describe_command, described] =
      line.add(group,
               {"describe",
                "Show a group's offsets and lag, or its members",
                {"weir group describe audit", "weir group describe audit --members"}},
               group_describe);
  add_group_id(describe_command, described.group);
  describe_command.add_flag("--members", described.members,
                            "Show state, generation and members instead of offsets");

  auto [delete_command, deleted] = line.add(
      group, {"delete", "Delete an empty group and its offsets", {"weir group delete audit"}},
      group_delete);
  add_group_id(delete_command, deleted);

  auto [command, options] = line.add(
      group,
      {"reset",
       "Set a group's offsets, creating the group if necessary",
       {"weir group reset audit --topic orders --to-earliest",
        "weir group reset audit --topic orders --to-time 2026-03-01 --partition 0 --execute"}},
      group_reset);
  add_group_id(command, options.group);
  repeatable(command.add_option("--topic", options.topics, "Topic to reset"), "TOPIC")->required();
  command.add_flag("--share", options.share, "Create the group as a share group if it is missing");
  repeatable(command.add_option("--partition", options.partitions, "Reset only this partition"),
             "INT");
  add_offset_target(command, options.target);
  add_execute(command, options.execute);
}

void define_app(CommandLine& line) {
  CLI::App& app = line.add_group("app", "Inspect and reset stream applications");
  line.add(app, {"list", "List applications with their state and stores", {"weir app list"}},
           app_list);

  auto [describe_command, described] =
      line.add(app,
               {"describe",
                "Show sub-topologies, stores, topics, event time and committed offsets",
                {"weir app describe word-count"}},
               app_describe);
  add_application_id(describe_command, described);

  auto [command, options] = line.add(
      app,
      {"reset",
       "Delete an application's state and internal topics, and reset its offsets",
       {"weir app reset word-count", "weir app reset word-count --to-time 2026-03-01 --execute"},
       "Output topics are not changed. The default target is --to-earliest."},
      app_reset);
  add_application_id(command, options.application);
  add_offset_target(command, options.target);
  command.add_flag("--accept-loss", options.accept_loss,
                   "Reset although input from which the state was computed has been deleted");
  add_execute(command, options.execute);
}

void add_dlq_topic(CLI::App& command, DlqOptions& options) {
  command
      .add_option("topic,--topic", options.topic, "Dead-letter topic; omit it to see the choices")
      ->type_name("TOPIC");
}

// Returns --partition.
CLI::Option* add_dlq_record(CLI::App& command, DlqOptions& options) {
  CLI::Option* const partition =
      command.add_option("--partition", options.partition, "Partition of the record");
  CLI::Option* const offset = command.add_option("--offset", options.offset,
                                                 "Offset of one record in the dead-letter topic");
  offset->needs(partition);
  return partition->needs(offset);
}

void add_dlq_selection(CLI::App& command, DlqOptions& options) {
  add_dlq_topic(command, options);
  command.add_option("--session", options.session, "Only records of this session");
  one_of(command.add_option("--reason", options.reason, "Only records with this reason"),
         {"permanent", "exhausted", "gap_timeout", "quarantined", "crash_loop", "late", "null_key",
          "failed_row"});
  command
      .add_option("--error", options.error,
                  "Only records with this whole error message, or this error class")
      ->type_name("TEXT");
}

void add_dlq_group(CLI::App& command, DlqOptions& options) {
  command.add_option("--group", options.group, "Only records of this group or application")
      ->type_name("GROUP");
}

void add_dlq_target(CLI::App& command, DlqOptions& options) {
  add_dlq_group(command, options);
  command.add_flag("--to-source", options.to_source,
                   "Write to the source topic, for all its consumers");
}

void define_dlq(CommandLine& line) {
  CLI::App& dlq = line.add_group("dlq", "Inspect and redrive dead-letter records");
  auto [list_command, listed] =
      line.add(dlq,
               {"list",
                "List dead-letter records",
                {"weir dlq list chat.dlq",
                 "weir dlq list chat.dlq --session 1-17 --reason permanent -o json"}},
               dlq_list);

  auto [show_command, shown] =
      line.add(dlq,
               {"show",
                "Show the key, value and headers of one dead-letter record",
                {"weir dlq show chat.dlq --partition 0 --offset 12"}},
               dlq_show);
  add_dlq_record(show_command, shown)->required();

  auto [redrive_command, redriven] = line.add(
      dlq,
      {"redrive",
       "Resend dead-letter records to the group that failed, in session order",
       {"weir dlq redrive chat.dlq", "weir dlq redrive chat.dlq --reason exhausted --execute",
        "weir dlq redrive chat.dlq --partition 0 --offset 12 --execute"}},
      dlq_redrive);
  redrive_command
      .add_option("--max-redrives", redriven.redrives_max,
                  "Hold back records that were already redriven this many times")
      ->check(CLI::Range(std::uint32_t{1}, std::uint32_t{1'000}).description(""))
      ->capture_default_str();
  add_execute(redrive_command, redriven.execute);

  auto [discard_command, discarded] =
      line.add(dlq,
               {"discard",
                "Give up selected records, or else all those of quarantined sessions",
                {"weir dlq discard chat.dlq",
                 "weir dlq discard chat.dlq --session 1-17 --first-only --execute",
                 "weir dlq discard chat.dlq --error 'no such city' --execute"}},
               dlq_discard);
  add_dlq_selection(discard_command, discarded);
  add_dlq_record(discard_command, discarded);
  CLI::Option* const first_only =
      discard_command
          .add_flag("--first-only", discarded.first_only,
                    "Give up only the record that failed, and run the later ones")
          ->excludes("--reason", "--error", "--offset");
  discard_command
      .add_flag("--unquarantined", discarded.unquarantined,
                "Give up the dead letters outside a quarantine instead")
      ->excludes(first_only);
  add_execute(discard_command, discarded.execute);

  add_dlq_topic(show_command, shown);
  add_dlq_selection(list_command, listed);
  add_dlq_selection(redrive_command, redriven);
  add_dlq_record(redrive_command, redriven);
  add_dlq_group(list_command, listed);
  add_dlq_target(redrive_command, redriven);
  add_dlq_target(discard_command, discarded);
}

void add_session_source(CLI::App& command, SessionCommandOptions& options) {
  command.add_option("--group", options.group, "Show only this group, or this application's lanes")
      ->type_name("GROUP");
  command.add_option("--http", options.http, "Query the instance at this address (repeatable)")
      ->allow_extra_args(false)
      ->type_name("[HOST:]PORT");
}

void define_session(CommandLine& line) {
  CLI::App& session = line.add_group("session", "Show the progress of session handlers");
  auto [list_command, listed] =
      line.add(session,
               {"list",
                "List partition lag and unfinished records",
                {"weir session list", "weir session list --group travel-bot -o json",
                 "weir session list --http 8080 --http 8081"},
                "Queries programs that run with --http; otherwise shows their last saved status."},
               session_list);
  add_session_source(list_command, listed);

  auto [command, options] =
      line.add(session,
               {"show",
                "Show the unfinished records of one session",
                {"weir session show 1-17", "weir session show 1-17 --http 8080 -o json"}},
               session_list);
  command.add_option("session,--session", options.session, "Session key")->required();
  add_session_source(command, options);
}

void add_store_name(CLI::App& command, StateOptions& options) {
  add_application_id(command, options.application);
  command.add_option("store", options.store, "Store name");
  as_time(command.add_option("--from-time", options.from_time,
                             "Earliest window start, session end or version"));
  as_time(command.add_option("--to-time", options.to_time,
                             "Latest window start, session end or version"));
  one_of(command.add_option("--value-format", options.value_format,
                            "How to decode values (default: by the store's type, or else hex)"),
         field_formats());
  CLI::Option* const subject =
      command
          .add_option("--value-subject", options.value_subject,
                      "Decode Protobuf values with the latest schema of this subject")
          ->type_name("SUBJECT")
          ->excludes("--value-format");
  add_registry_options(command, options.registry);
  command.get_option("--schema-registry")->needs(subject);
  command.get_option("--schema-registry-config")->needs(subject);
}

void define_state(CommandLine& line) {
  CLI::App& state = line.add_group("state", "Read an application's stores, even while it runs");
  auto [get_command, lookup] = line.add(
      state,
      {"get", "Print the committed value of a key", {"weir state get word-count counts the"}},
      state_get);
  add_store_name(get_command, lookup);
  get_command.get_option("store")->required();
  get_command.add_option("key", lookup.key, "Key, in the text form of the store's key type")
      ->required();

  auto [command, options] = line.add(state,
                                     {"scan",
                                      "Print a store's entries, ordered by key",
                                      {"weir state scan word-count counts --from a --to b"}},
                                     state_scan);
  add_store_name(command, options);
  command.add_option("--from", options.from, "Start key (inclusive)");
  command.add_option("--to", options.to, "End key (exclusive)");
}

}  // namespace

void define_application_commands(CommandLine& line) {
  define_group(line);
  define_app(line);
  define_dlq(line);
  define_session(line);
  define_state(line);
}

}  // namespace weir::cli
