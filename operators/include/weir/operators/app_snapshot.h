#pragma once

#include <weir/operators/instances.h>
#include <weir/operators/task_time.h>
#include <weir/runtime/result.h>
#include <weir/runtime/types.h>
#include <weir/state/store_schema.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// @file
/// The graph, counters, lag and event time of one instance of an application, as `App::snapshot()`
/// returns them.
///
/// An unknown time is `kNoTimestamp`, an unknown offset is `kNoOffset`, and any other unknown
/// quantity is -1. Topics have the names that they have on the log.

namespace weir {

/// One node of the topology, with counters that are summed over the tasks of this instance.
///
/// The counters include tasks that have since been closed, and records that were processed again
/// after a rollback. Those of lanes start at zero when the lanes are reopened.
struct OperatorSnapshot {
  std::string name = {};                   ///< The name in `Topology::describe()`.
  std::string kind = {};                   ///< `source`, `processor`, `sink`, `lanes` or `global`.
  std::int32_t sub_topology = -1;          ///< The sub-topology, or -1 for a global table.
  std::vector<std::string> children = {};  ///< The nodes that receive its results.
  std::vector<std::string> topics = {};    ///< The topics that it reads or writes.
  std::vector<std::string> stores = {};    ///< The stores that it writes.
  std::vector<std::string> read_stores = {};  ///< The stores of other nodes that it reads.
  std::int64_t records_in = -1;               ///< The records that it has received.
  std::int64_t records_out = -1;              ///< The records that it has forwarded or written.
  /// The records that it has dropped, by reason, such as `late` or `null_key`.
  std::map<std::string, std::int64_t> dropped = {};
};

/// The progress of a task or of lanes in one input partition.
struct InputSnapshot {
  TopicPartition partition = {};  ///< The input partition.
  Offset position = kNoOffset;    ///< The offset of the first record that is not processed.
  Offset end = kNoOffset;         ///< The end of the records that the application may read.
  std::int64_t lag_records = -1;  ///< The number of offsets from `position` to `end`.
  /// The age of the record at `position` by its timestamp, or 0 without lag. If that record has not
  /// been fetched, this is an estimate.
  std::int64_t lag_ms = -1;
  /// Whether the task holds records of other inputs until this one has a record.
  bool is_awaited = false;
};

/// The time of a window, join or suppress operator in one task, and its oldest open window.
struct OperatorTimeSnapshot {
  std::string name = {};          ///< The name of the operator.
  std::string kind = {};          ///< `window`, `join` or `suppress`.
  Timestamp time = kNoTimestamp;  ///< The operator's time. After a restart it is a lower bound.
  /// The operator time at which the window closes, or `kNoTimestamp` if no window is open.
  Timestamp closes_at = kNoTimestamp;
  std::string close_rule = {};  ///< How `closes_at` is computed, such as `end plus grace`.
  Timestamp window_start = kNoTimestamp;  ///< The start of the window, if the operator knows it.
  Timestamp window_end = kNoTimestamp;    ///< The end of the window, if the operator knows it.
  std::int64_t grace_ms = 0;              ///< The grace period or time limit.
  bool withholds_results = false;         ///< Whether results wait for the window to close.
  bool is_processing_time = false;        ///< Whether the clock closes the window.
  /// Whether this is the newest window, because the operator does not track its oldest one. That
  /// applies to session and sliding windows that emit each update.
  bool is_newest = false;
  std::int64_t late_records = 0;     ///< The late records since the task was created.
  std::int64_t lateness_max_ms = 0;  ///< How far the latest of them was behind the operator's time.
};

/// Identifies an input record.
struct RecordPlace {
  TopicPartition partition = {};       ///< Its partition.
  Offset offset = kNoOffset;           ///< Its offset.
  Timestamp timestamp = kNoTimestamp;  ///< Its event time.
};

/// A task that runs in this instance.
struct TaskSnapshot {
  std::string id = {};            ///< The sub-topology and the partition, such as `1_2`.
  std::int32_t sub_topology = 0;  ///< The sub-topology.
  std::int32_t thread = -1;       ///< The stream thread that runs it.
  std::int64_t processed = -1;    ///< The records that it has processed since it was created.
  std::int64_t busy_us = -1;      ///< The time that it has spent on them, in microseconds.
  /// The share of the last 5 to 10 seconds in which it was busy, from 0 to 1.
  double busy_share = -1;
  std::int64_t idle_ms = -1;            ///< The time since it last processed a record or started.
  Timestamp event_time = kNoTimestamp;  ///< Its event time.
  /// The record that last raised its event time. `weir.idle.advance.ms` may have raised it since.
  std::optional<RecordPlace> advanced_by = {};
  std::optional<TaskWait> wait = {};  ///< The upstream partition that it waits for.
  std::int64_t waiting_ms = -1;       ///< The time since the task or `wait` last made progress.
  std::int64_t held_records = -1;     ///< The records that it holds to order them by time.
  std::string outage = {};            ///< The serde outage that it waits out, if any.
  std::vector<InputSnapshot> inputs = {};        ///< Its input partitions.
  std::vector<OperatorTimeSnapshot> times = {};  ///< Its operators that have a time of their own.
};

/// A stream thread.
struct ThreadSnapshot {
  /// The time since it last finished a round of polling and processing. Its tasks' data is that old.
  std::int64_t silence_ms = 0;
  /// Whether the silence exceeds both 10 seconds and twice `poll.ms` while the application runs.
  bool is_blocked = false;
  std::string task = {};  ///< The task that it is processing, if any.
  /// Why its work has made no progress for 20 seconds or more; empty if there is no such work.
  std::string stall = {};
  std::int64_t stalled_ms = 0;  ///< For how long that work has made no progress.
};

/// A store, with the sizes of the partitions that are active in this instance.
struct StoreSnapshot {
  std::string name = {};             ///< The name of the store, or of lanes with state.
  std::string kind = {};             ///< `keyValue`, `window`, `session` or `versioned`.
  std::string key_type = {};         ///< The layout of its keys.
  std::string value_type = {};       ///< The layout of its values.
  std::string changelog_topic = {};  ///< Its changelog. A global store has none.
  std::int32_t partitions = 0;       ///< Its partitions in all instances, or 0 if unknown.
  bool is_ready = false;             ///< Whether all its local partitions serve queries.
  std::int64_t retention_ms = -1;    ///< How long it keeps windows or versions.
  std::int64_t entries = -1;         ///< The entries of its hot tier.
  std::int64_t memory_bytes = -1;    ///< The size of its hot tier.
  /// The partitions that are being restored or are standby replicas.
  std::vector<RestoreProgress> restoring = {};
};

/// An `in_lanes()` operator. `App::session_status()` has its sessions.
struct LanesSnapshot {
  std::string name = {};                   ///< The name of the operator.
  std::string group = {};                  ///< Its consumer group.
  std::int32_t sub_topology = 0;           ///< Its sub-topology.
  std::string dead_letter_topic = {};      ///< Its dead-letter topic, if known.
  std::int32_t workers = 0;                ///< The size of its worker pool.
  std::int32_t workers_busy = 0;           ///< The workers that are running a handler.
  std::vector<InputSnapshot> inputs = {};  ///< The partitions that this instance reads.
};

/// One instance of an application.
struct AppSnapshot {
  std::string application_id = {};  ///< The `application.id`.
  std::string instance_id = {};     ///< As `InstanceInfo::id`. It is empty before `App::start()`.
  std::string state = {};           ///< As `app_state_name()` returns it.
  std::string error = {};           ///< Why the state is `ERROR`.
  /// When the counters were read. With several stream threads, it is the latest of their times.
  Timestamp sampled_at = kNoTimestamp;
  std::int64_t idle_advance_ms = 0;  ///< The setting `weir.idle.advance.ms`.
  std::int64_t rebalances = -1;  ///< How often the state has gone from `RUNNING` to `REBALANCING`.
  std::int64_t producer_errors = -1;  ///< The sends and commits of stream threads that failed.
  /// The number of tasks of each sub-topology in all instances. It is 0 while an input is missing.
  std::vector<std::int32_t> task_counts = {};
  std::vector<std::string> repartition_topics = {};  ///< The topics between sub-topologies.
  std::vector<OperatorSnapshot> operators = {};      ///< The nodes of the topology.
  std::vector<TaskSnapshot> tasks = {};              ///< The running tasks.
  std::vector<ThreadSnapshot> threads = {};          ///< The stream threads.
  std::vector<StoreSnapshot> stores = {};            ///< The stores.
  std::vector<LanesSnapshot> lanes = {};             ///< The `in_lanes()` operators.
  /// The parts of the topology that probably give wrong results, as logged at the start.
  std::vector<std::string> warnings = {};
  std::int64_t memory_max_bytes = -1;  ///< The `MemoryBudget` of the instance's process.
  /// The bytes that each use takes of it, by `memory_use_name()`.
  std::map<std::string, std::int64_t> memory_used_bytes = {};
};

/// Returns the value of `StoreSnapshot::kind` for a kind of store.
std::string_view store_snapshot_kind(state::StoreKind kind);

/// Returns the JSON object that the page `/snapshot` serves. Members with default values are omitted.
std::string app_snapshot_json(const AppSnapshot& snapshot);

/// Reads the text that `app_snapshot_json()` wrote. Unknown members are ignored.
///
/// Errors: `kCorrupt` if the text is not a snapshot. The message does not quote the text.
Result<AppSnapshot> parse_app_snapshot(std::string_view json);

/// Returns the instance that a member of one of the application's consumer groups belongs to, or
/// `std::nullopt` if `client_id` is that of another program. The member chooses its client id, so do
/// not trust the result.
std::optional<InstanceInfo> instance_of_client(std::string_view application_id,
                                               std::string_view client_id);

}  // namespace weir
