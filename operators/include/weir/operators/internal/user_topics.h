#pragma once

#include <weir/operators/internal/plan_builder.h>
#include <weir/operators/topology.h>

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace weir::internal {

struct UserTopic {
  std::string key_layout;
  std::string value_layout;
  bool is_table = false;               // an output whose last record for each key is a row
  bool is_global = false;              // the input of a global table
  bool needs_keys = false;             // an input that only tables read
  bool has_payload_time = false;       // an input whose records are ordered by a timestamp function
  RecordProbe probe = {};              // of an input
  bool has_own_time_function = false;  // the probe calls a function of the program
  bool is_untimed = false;             // an input that is read before all others
  ContextSerdes context_serdes = {};
  bool has_timed_tombstones = false;  // the probe also takes a null value
  std::string time_user = {};         // an operator that needs the event times of an input, if any
  RowType row_type = {};              // of an input
  TimestampExtractor row_time = {};   // takes such a row
  bool has_packed_rows = false;
  std::size_t tie_rank = 0;  // of an input; on equal times, the lower one comes first
  // Of an input: whether results can depend on its order with other topics, and between its partitions.
  bool merges_topics = false;
  bool merges_partitions = false;
  bool feeds_lanes = false;  // directly
};

// The topics that a topology names, without its internal ones, and what a run on files must know.
struct UserTopics {
  std::map<std::string, UserTopic> inputs;
  std::map<std::string, UserTopic> outputs;
  // Of the topics that it chooses by record. What its writers disagree on is empty.
  std::optional<UserTopic> chosen_outputs;
  bool has_stores = false;
  // Results depend on the order between input partitions, and any partition count will do.
  bool merges_partitions = false;
  std::set<std::string> time_zones;       // of the calendar windows
  std::vector<std::string> timer_stores;  // those of the program's own timers
  bool has_lanes = false;
  bool reads_own_topics = false;    // a repartition topic or an output
  bool has_indirect_lanes = false;  // some lanes read a topic that the topology writes
  // The results of one record rejoin behind repartition topics. Calls could give another order.
  bool has_rejoining_branches = false;
  bool has_ordered_topics = false;  // it sorts a repartition topic
  // The joins that count their misses, as "'NAME' with topic TOPIC".
  std::vector<std::string> lookup_joins;
};

UserTopics user_topics(const Topology& topology);

// A copy that reads and writes other topics. `names` has them by the names in the program.
// Its functions still see those names. The caller renames the application's dead-letter topic,
// which may be empty, and the `others`.
// Errors: kInvalidArgument if there can be no such topic, or if two topics would get one name.
Result<Topology> with_renamed_topics(const Topology& topology,
                                     const std::map<std::string, std::string>& names,
                                     const std::string& dead_letter_topic,
                                     std::set<std::string> others);

// The inputs that a task reads together with a repartition topic of a given size, and that size.
std::map<std::string, std::int32_t> copartitioned_inputs(const Topology& topology);

}  // namespace weir::internal
