#include "apps/weir/command_line.h"
#include "apps/weir/topic_grow_command.h"

namespace weir::cli {
namespace {

constexpr int kPartitionsMax = 100'000;  // the log has the same limit

CLI::Option* add_topic_name(CLI::App& command, std::string& name) {
  return command.add_option("name,--topic", name, "Topic name")->type_name("TOPIC")->required();
}

void define_topic_create(CommandLine& line, CLI::App& topic) {
  auto [command, options] =
      line.add(topic,
               {"create",
                "Create a topic",
                {"weir topic create orders --partitions 4 --if-not-exists",
                 "weir topic create metrics --config weir.durability=memory"}},
               topic_create);
  command
      .add_option("name,--topic", options.name,
                  "Topic name: 1 to 249 characters from A-Z a-z 0-9 . _ -")
      ->required();
  command.add_option("--partitions", options.partitions, "Number of partitions")
      ->check(CLI::Range(1, kPartitionsMax))
      ->capture_default_str();
  repeatable(command.add_option("--config", options.config, "Topic setting"), "K=V");
  command
      .add_option("--replication-factor", options.replication_factor,
                  "Replicas in a cluster (default: the cluster's)")
      ->check(CLI::Range(1, INT16_MAX));
  command.add_flag("--if-not-exists", options.if_not_exists,
                   "Succeed without changes if the topic exists");
}

void define_topic_describe(CommandLine& line, CLI::App& topic) {
  auto [command, options] =
      line.add(topic,
               {"describe",
                "Show partitions, offsets and settings",
                {"weir topic describe orders",
                 "weir topic describe --under-replicated-partitions --bootstrap-server node1:9092"},
                "In a cluster it also shows each partition's leader, replicas, ISR and ELR."},
               topic_describe);
  add_topic_name(command, options.name)
      ->required(false)
      ->description("Topic name (default: all topics)");
  command.add_flag("--under-replicated-partitions", options.under_replicated,
                   "Only partitions with a replica that is not in sync");
  command.add_flag("--at-min-isr-partitions", options.at_min_isr,
                   "Only partitions with exactly min.insync.replicas in sync");
  command.add_flag("--under-min-isr-partitions", options.under_min_isr,
                   "Only partitions with fewer than min.insync.replicas in sync");
  command.add_flag("--unavailable-partitions", options.unavailable,
                   "Only partitions without a leader");
}

void define_topic_delete(CommandLine& line, CLI::App& topic) {
  auto [command, options] =
      line.add(topic,
               {"delete",
                "Delete a topic, its records and its committed offsets",
                {"weir topic delete orders"},
                "If an application depends on the topic, the command asks for confirmation when\n"
                "typed at a terminal. In a script it deletes the topic and prints a warning."},
               topic_delete);
  add_topic_name(command, options.name);
  command.add_flag("--if-exists", options.if_exists, "Succeed if the topic does not exist");
  command.add_flag("-y,--yes", options.yes, "Do not ask for confirmation");
}

void define_topic_alter(CommandLine& line, CLI::App& topic) {
  auto [command, options] = line.add(
      topic,
      {"alter",
       "Change settings, or add partitions",
       {"weir topic alter orders --config retention.ms=86400000 --delete-config segment.ms",
        "weir topic alter logs --partitions 5"},
       "Keys stay in order if they reveal the partitioner and the number is a multiple."},
      topic_alter);
  add_topic_name(command, options.name);
  command.add_option("--partitions", options.partitions, "New, larger number of partitions")
      ->check(CLI::Range(1, kPartitionsMax));
  command.add_flag(
      "--force", options.force,
      "Add partitions despite weir.ordered=true; weir.key.hash still requires a multiple");
  repeatable(command.add_option("--config", options.config, "Setting to change"), "K=V");
  repeatable(command.add_option("--delete-config", options.delete_config,
                                "Setting to reset to its default"),
             "K");
}

void define_topic_grow(CommandLine& line, CLI::App& topic) {
  auto [command, options] =
      line.add(topic,
               {"grow",
                "Add partitions, and keep every key's order and state",
                {"weir topic grow orders --partitions 8",
                 "weir topic grow orders --partitions 8 --wait 300 --bootstrap-server kafka:9092"},
                "Producers and applications keep running. After an interruption, run it again."},
               topic_grow);
  add_topic_name(command, options.name);
  command.add_option("--partitions", options.partitions, "A multiple of the present number")
      ->check(CLI::Range(1, kPartitionsMax))
      ->required();
  one_of(command.add_option("--key-hash", options.key_hash,
                            "The producers' hash (default: found from the latest keys)"),
         {"murmur2", "crc32"});
  command
      .add_option("--wait", options.wait_seconds,
                  "On Kafka: seconds for which no producer must have used the old number")
      ->check(CLI::Range(0, 3600))
      ->capture_default_str();
  command.add_flag("--force", options.force,
                   "Trust --key-hash over the keys, and accept a name such as *-changelog");
}

void define_topic_delete_records(CommandLine& line, CLI::App& topic) {
  auto [command, options] =
      line.add(topic,
               {"delete-records",
                "Delete a partition's records before an offset",
                {"weir topic delete-records orders --partition 0 --before 1000"}},
               topic_delete_records);
  add_topic_name(command, options.name);
  command.add_option("--partition", options.partition, "Partition")->required();
  command
      .add_option("--before", options.before, "New log start offset, or -1 for the high watermark")
      ->required();
}

}  // namespace

void define_topic_commands(CommandLine& line) {
  CLI::App& topic = line.add_group("topic", "Create, inspect, change and delete topics");
  define_topic_create(line, topic);
  line.add(topic, {"list", "List topics", {"weir topic list -o json"}}, topic_list);
  define_topic_describe(line, topic);
  define_topic_delete(line, topic);
  define_topic_alter(line, topic);
  define_topic_grow(line, topic);
  define_topic_delete_records(line, topic);
  auto [compact_command, compacted] = line.add(
      topic,
      {"compact",
       "Compact a topic now",
       {"weir topic compact profiles"},
       "Requires cleanup.policy=compact. Keeps the latest record of each key in closed segments."},
      topic_compact);
  add_topic_name(compact_command, compacted);
}

}  // namespace weir::cli
