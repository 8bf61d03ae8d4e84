#include "apps/weir/cluster_commands.h"
#include "apps/weir/command_line.h"

namespace weir::cli {
namespace {

void define_cluster_status(CommandLine& line, CLI::App& cluster) {
  auto [command, options] =
      line.add(cluster,
               {"status",
                "Show the nodes, the controller and the state of replication",
                {"weir cluster status --bootstrap-server node1:9092",
                 "weir cluster status --data DIR --wait"},
                "A cluster is healthy if it has a controller, every node "
                "answers, is active and can use its disk and\n"
                "the bucket, and no partition is offline, under-replicated or being reassigned."},
               cluster_status);
  command.add_flag("--check", options.check, "Exit with 1 if the cluster is not healthy");
  CLI::Option* wait = command.add_flag("--wait", options.wait,
                                       "Wait until the cluster is healthy, except for the bucket");
  command
      .add_option("--timeout", options.timeout_seconds, "Seconds after which --wait exits with 4")
      ->capture_default_str()
      ->needs(wait);
  repeatable(command.add_option("--exclude", options.excluded_nodes,
                                "Node that may be down because it is being removed"),
             "NODE");
}

void define_cluster_elect(CommandLine& line, CLI::App& cluster) {
  auto [command, options] = line.add(
      cluster,
      {"elect",
       "Move leaderships to the preferred replicas",
       {"weir cluster elect", "weir cluster elect --topic orders --partition 3 --unclean"}},
      cluster_elect);
  CLI::Option* topic =
      command.add_option("--topic", options.topic, "Only this topic")->type_name("TOPIC");
  command.add_option("--partition", options.partition, "Only this partition")->needs(topic);
  command.add_flag("--unclean", options.unclean,
                   "Give offline partitions a leader that is not in sync; this can lose records");
}

void define_cluster_reassign(CommandLine& line, CLI::App& cluster) {
  auto [command, options] =
      line.add(cluster,
               {"reassign",
                "Move one partition to other nodes",
                {"weir cluster reassign orders --partition 0 --replicas 2,3,4",
                 "weir cluster reassign orders --partition 0 --cancel"}},
               cluster_reassign);
  command.add_option("name,--topic", options.topic, "Topic name")->type_name("TOPIC")->required();
  command.add_option("--partition", options.partition, "Partition")->required();
  CLI::Option* replicas = command
                              .add_option("--replicas", options.replicas,
                                          "New replicas; the first is the preferred leader")
                              ->type_name("NODE,...")
                              ->delimiter(',')
                              ->allow_extra_args(false);
  command.add_flag("--cancel", options.cancel, "Cancel the reassignment in progress")
      ->excludes(replicas);
}

void define_cluster_rebalance(CommandLine& line, CLI::App& cluster) {
  auto [command, options] = line.add(cluster,
                                     {"rebalance",
                                      "Spread replicas evenly over nodes and racks",
                                      {"weir cluster rebalance --replication-factor 3 --execute",
                                       "weir cluster rebalance --exclude 4"},
                                      "Prints the plan, and starts it only with --execute."},
                                     cluster_rebalance);
  command.add_option("--topic", options.topic, "Only this topic")->type_name("TOPIC");
  command
      .add_option("--replication-factor", options.plan.replication_factor,
                  "New number of replicas (default: unchanged)")
      ->check(CLI::Range(1, INT16_MAX));
  repeatable(command.add_option("--exclude", options.plan.excluded_nodes, "Node to drain"), "NODE");
  command.add_flag("--execute", options.execute, "Start the reassignments");
}

void define_cluster_recover(CommandLine& line, CLI::App& cluster) {
  auto [command, options] = line.add(
      cluster,
      {"recover",
       "Make a cluster from the directory of one stopped node",
       {"weir cluster recover node1", "weir cluster recover node1 --execute"},
       "For when a majority of the voters' disks is lost. Records that only other nodes had are "
       "lost too.\nShows what the directory has, and changes the cluster only with --execute."},
      cluster_recover);
  command.add_option("dir", options.directory, "Data directory (default: --data)");
  command.add_flag("--execute", options.execute, "Make this node the only voter");
}

}  // namespace

void define_cluster_commands(CommandLine& line) {
  CLI::App& cluster =
      line.add_group("cluster", "Inspect a cluster, and move its leaders and replicas");
  define_cluster_status(line, cluster);
  define_cluster_elect(line, cluster);
  define_cluster_reassign(line, cluster);
  define_cluster_rebalance(line, cluster);
  define_cluster_recover(line, cluster);
  auto [command, node] = line.add(
      cluster,
      {"remove-node",
       "Forget a stopped node that has no replicas",
       {"weir cluster remove-node 4"},
       "First drain it with `weir cluster rebalance --exclude ID --execute`, and stop it."},
      cluster_remove_node);
  command.add_option("id", node, "Node ID")->required();
}

}  // namespace weir::cli
