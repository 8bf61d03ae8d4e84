#pragma once

#include <weir/operators/error_policies.h>
#include <weir/operators/instances.h>
#include <weir/operators/internal/advance_input.h>
#include <weir/operators/internal/passes.h>
#include <weir/operators/read_only_store.h>
#include <weir/operators/read_only_timed_store.h>
#include <weir/operators/task_time.h>
#include <weir/operators/topology.h>
#include <weir/runtime/backend.h>
#include <weir/runtime/clock.h>
#include <weir/runtime/executor.h>
#include <weir/runtime/file_system.h>
#include <weir/runtime/metrics.h>
#include <weir/runtime/result.h>
#include <weir/runtime/settings.h>
#include <weir/state/serde_context.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

/// @file
/// Runs a topology as an application: its settings, life cycle, queries and status.

namespace weir {

struct AppSnapshot;
struct SessionQuery;
struct SessionStatus;

namespace internal {
class SessionCall;
}

/// The settings of an application. Their text names, which `app_properties()` lists, are those of
/// Kafka Streams where it has the setting.
struct AppOptions {
  /// `application.id`: the consumer group, the prefix of internal topics and the state's folder.
  std::string application_id;
  /// `num.stream.threads`: the number of threads that run tasks.
  std::int64_t num_stream_threads = 1;
  /// `commit.interval.ms`: the time between commits while there is work. A backlog stretches the
  /// default.
  std::int64_t commit_interval_ms = 100;
  /// `statestore.cache.max.bytes`: the size of the record caches of all threads together. With 0,
  /// each update is forwarded.
  std::int64_t statestore_cache_max_bytes = 10'485'760;
  /// `state.dir`: the directory in which the application has its folder.
  std::string state_dir;
  /// `buffered.records.per.partition`: a partition with more fetched records is paused.
  std::int64_t buffered_records_per_partition = 1000;
  /// `max.task.idle.ms`: how long a task with several inputs waits for an empty one, in order to
  /// take records by timestamp. With 0 it waits only for stored records, and with -1 not at all.
  std::int64_t max_task_idle_ms = 0;
  /// `poll.ms`: how long an idle thread waits for records.
  std::int64_t poll_ms = 100;
  /// `task.timeout.ms`: how long a commit or a restore is retried before the application fails.
  std::int64_t task_timeout_ms = 300'000;
  /// `repartition.purge.interval.ms`: how often processed repartition records are deleted.
  std::int64_t repartition_purge_interval_ms = 30'000;
  /// `auto.offset.reset`: where to start without a valid offset: `earliest`, `latest` or `none`. If
  /// it is empty, a first start reads from the earliest offset, and missing input is an error.
  std::string auto_offset_reset = {};
  /// `deserialization.exception.handler`: `fail` or `continue`; see `ErrorPolicies`.
  std::string deserialization_exception_handler = "fail";
  /// `processing.exception.handler`: `fail` or `continue`; see `ErrorPolicies`.
  std::string processing_exception_handler = "fail";
  /// `production.exception.handler`: `fail` or `continue`; see `ErrorPolicies`.
  std::string production_exception_handler = "fail";
  /// `default.timestamp.extractor`: what happens to a record with a negative timestamp.
  std::string timestamp_extractor = "FailOnInvalidTimestamp";
  /// `errors.dead.letter.queue.topic.name`: the topic for records that are set aside, which must
  /// exist. Empty means `<application.id>-records.dlq`, which is created at its first use.
  std::string dead_letter_topic;
  /// `weir.store.mode`: `hot`, `direct` or `memory`.
  std::string store_mode = "hot";
  /// `weir.store.hot.max.bytes`: a further limit on the memory of each store partition.
  std::int64_t store_hot_max_bytes = 1LL << 30;
  /// `weir.checkpoint.interval.ms`: the time after which a changed store is checkpointed.
  std::int64_t checkpoint_interval_ms = 30'000;
  /// `weir.checkpoint.changelog.bytes`: the amount of changelog after which a store is checkpointed.
  std::int64_t checkpoint_changelog_bytes = 64LL << 20;
  /// The `weir.durability` of the changelog and repartition topics that the application creates.
  std::string internal_durability = "fsync";
  /// If true, `App::start()` creates no threads, and the caller drives the application with
  /// `App::run_once()`. This is for simulations.
  bool manual_stepping = false;
  /// `weir.upgrade.accept`: the changes to the program that may discard state.
  std::string accepted_changes = {};
  /// `processing.guarantee`: `auto`, `at_least_once` or `exactly_once_v2`. With `auto`, output is
  /// exactly once if the log has transactions, except that of lanes.
  std::string processing_guarantee = "auto";
  /// `isolation.level` of the input topics. `exactly_once_v2` always uses `read_committed`.
  std::string isolation_level = "read_committed";
  /// `transaction.timeout.ms`: the time after which the log aborts an open transaction.
  std::int64_t transaction_timeout_ms = 60'000;
  /// `replication.factor` of internal topics. With -1, the broker's default applies.
  std::int64_t replication_factor = -1;
  /// `num.standby.replicas`: how many other instances keep a copy of each store partition.
  std::int64_t num_standby_replicas = 0;
  /// `group.instance.id`: lets an instance keep its tasks across a restart.
  std::string group_instance_id = {};
  /// `application.server`: the `HOST:PORT` that `App::locate()` returns for this instance.
  std::string application_server = {};
  /// `session.timeout.ms`: the time after which the group removes a silent instance.
  std::int64_t session_timeout_ms = 10'000;
  /// `max.poll.interval.ms`. With 0, it is 5 minutes on Kafka and unlimited on the embedded log.
  std::int64_t max_poll_interval_ms = 0;
  /// `state.cleanup.delay.ms`: how long the state of a task that has moved away stays on disk.
  std::int64_t state_cleanup_delay_ms = 600'000;
  /// `weir.idle.advance.ms`: after this time without input, event time follows the clock. With 0,
  /// it never does.
  std::int64_t idle_advance_ms = 0;
  /// `weir.timestamp.after.max.ms`: how far a record may be ahead of the clock; -1 is unlimited.
  std::int64_t timestamp_after_max_ms = -1;
  /// `weir.timestamp.unit`: with `check`, event times that look like seconds or dates are refused;
  /// `ms` confirms that they are milliseconds.
  std::string timestamp_unit = "check";
  /// `weir.commit.early`: whether a thread that has read its input commits before the interval
  /// ends: `auto`, `always` or `never`. With `immediately`, no share of its time limits that.
  std::string early_commit = "auto";
  /// `weir.repartition.order`: `event_time` or `arrival`.
  std::string repartition_order = "event_time";
  /// `weir.repartition.ahead.max.bytes`: how far a writer may be ahead of an ordered topic's readers.
  std::int64_t repartition_ahead_max_bytes = 32LL << 20;
  /// `weir.repartition.omit.values`: whether records that are only counted get empty values.
  bool repartition_omits_values = true;
  /// The schema registry of the application's `SerdeEnvironment`.
  std::shared_ptr<SchemaRegistry> schema_registry = {};
  /// The settings of that environment, such as `auto.register.schemas`. `parse()` fills them.
  std::map<std::string, std::string> serde_settings = {};
  /// `weir.memory.max.bytes`: the `MemoryBudget` of the whole process while the application exists.
  /// With 0, it is half of the memory that the process may use.
  std::int64_t memory_max_bytes = 0;
  /// Settings such as `session.workers.max`, which override the options of every `in_lanes()`.
  /// `parse()` fills them. A topology without lanes refuses them.
  std::map<std::string, std::string> session_settings = {};
  /// `weir.state.disk.bytes`: the space that `state_dir` may take, if its file system does not report
  /// that limit. Stores are compacted sooner as they approach it. With 0, there is none.
  std::int64_t state_disk_bytes = 0;
  /// @cond INTERNAL
  internal::PassSet passes = {};
  /// @endcond

  /// Reads settings that are given by their text names.
  ///
  /// Errors: `kInvalidConfig`, which lists every unknown key and invalid value.
  static Result<AppOptions> parse(const std::map<std::string, std::string>& given);
};

/// Returns the name, type and description of each setting in `AppOptions`.
std::span<const Property<AppOptions>> app_properties();

/// Returns the error policies that the settings select.
ErrorPolicies error_policies_of(const AppOptions& options);

/// The ports on which an application runs. Those that you implement must outlive it.
struct Environment {
  Clock& clock;        ///< The source of wall-clock and monotonic time.
  FileSystem& files;   ///< The file system of the state directory.
  Executor& executor;  ///< The executor that builds checkpoints.
  /// If set, a stream thread calls it before each commit, for example to flush what the topology's
  /// functions have buffered. An error prevents the commit; `kClosed` also stops the application.
  std::function<Status()> before_commit = {};
  /// Set it to false if the state directory is discarded after the run. The stores of tasks are
  /// then written to it only to free memory.
  bool keeps_state = true;
  /// Set it to false if the caller reports the dead letters of lanes. No warning is then logged.
  bool logs_dead_letters = true;
};

/// The states of an application, which are those of Kafka Streams.
enum class AppState {
  kCreated,          ///< It has not been started.
  kRebalancing,      ///< It waits for its tasks or an input topic, or restores its stores.
  kRunning,          ///< All its tasks are running.
  kPendingShutdown,  ///< It is stopping.
  kNotRunning,       ///< It has stopped.
  kError,            ///< It has failed; see `App::error()`.
};

/// Returns the name that Kafka Streams gives a state, such as `RUNNING`.
std::string_view app_state_name(AppState state);

/// Tells when everything that was in the input topics at some moment has been processed and
/// committed by all stages. A watch must not outlive its `App`.
///
/// Threading: thread-safe.
class DrainWatch {
 public:
  /// Ends the watch.
  virtual ~DrainWatch() = default;
  /// Returns whether the input is drained. It asks the log at most once for each stage, so it can be
  /// called in a loop.
  virtual Result<bool> done() = 0;
};

/// A running application: the tasks of a topology, spread over threads, on a log.
///
/// State is exact after any crash. So is the output, within the limits of `processing.guarantee`
/// (`docs/reference/guarantees.md`). The application's files are in `<state.dir>/<application.id>/`.
///
/// Errors: the application enters `AppState::kError` if a function throws or bytes cannot be decoded
/// (unless the `ErrorPolicies` say otherwise), or if the log fails for longer than `task.timeout.ms`.
/// `error()` then names the topic, partition and offset. Nothing of the failed commit interval is
/// committed, and the process keeps running.
///
/// Threading: call `start()` and `run_once()` from one thread at a time. All other functions are
/// thread-safe. `docs/reference/embedding.md` covers calls from the topology's own functions.
class App {
 public:
  /// Creates an application without starting it. The backend must outlive it.
  App(Topology topology, AppOptions options, Backend& backend, Environment environment);
  /// Ends the application without a commit, as a crash does. Uncommitted records are processed again
  /// after the next start. Call `stop()` first for a clean shutdown.
  ~App();
  App(const App&) = delete;
  App& operator=(const App&) = delete;

  /// Locks the state directory, creates the internal topics, opens the stores and starts the
  /// threads, which then restore the stores. Output topics must exist; input topics need not.
  ///
  /// Errors: those of the topology and the options; `kLocked`, which names the holder;
  /// `kUnknownTopic` for an output topic; `kInvalidConfig` for partition counts that do not match;
  /// `kIo`; `kCorrupt`; and that of a serde's `prepare_output()`, unless it is retriable.
  Status start();
  /// Runs one step of every thread on the caller's thread, and waits up to `timeout` for records if
  /// there is nothing to do. It requires `AppOptions::manual_stepping`.
  ///
  /// Errors: that of `error()`.
  Status run_once(Duration timeout);
  /// Returns the current state.
  AppState state() const;
  /// Returns why the application is in `AppState::kError`, or success.
  Status error() const;
  /// Returns the settings with which the application runs.
  const AppOptions& options() const;

  /// Stops reading, commits what was processed, writes final checkpoints and joins the threads.
  /// Work that is unfinished at the deadline is dropped, and is repeated after the next start.
  /// If other instances are running, its tasks first continue until those have restored their
  /// state. Half of the deadline, and at most 30 seconds, is kept for the rest.
  ///
  /// Errors: `kTimedOut`, or that of the last commit.
  Status stop(Duration deadline);
  /// Returns a deadline for `stop()` that allows the handlers of lanes
  /// `session.rebalance.drain.max.ms`, and other instances five minutes to restore the state of this
  /// one's tasks. It is zero if there are neither.
  Duration hand_over_max() const;
  /// Returns why a rolling deployment should not stop the next instance yet, such as a task whose
  /// state this instance is still restoring. It is empty once the instance runs its share of tasks.
  std::vector<std::string> readiness_problems() const;

  /// Returns a watch for the records that are in the input topics now. It leaves out the records
  /// behind another producer's open transaction, with a warning.
  ///
  /// Errors: those of `Admin::offsets()`.
  Result<std::unique_ptr<DrainWatch>> watch_drain();
  /// Does the same as `watch_drain()`, and also closes the windows and joins that are still open. If
  /// there are such operators, it first waits for open transactions in the input. It makes progress
  /// while `DrainWatch::done()` is polled.
  ///
  /// Errors: also `kUnsupported` while other instances are running.
  Result<std::unique_ptr<DrainWatch>> finish_input();
  /// Returns the committed offset of each input partition, which is the next offset to process.
  std::map<TopicPartition, Offset> committed_offsets() const;
  /// Returns the application's metrics. A program may register its own there.
  MetricsRegistry& metrics();
  /// Returns the event time of this instance's running tasks, and what they wait for.
  std::vector<TaskTime> task_times() const;
  /// Returns the graph, counters, lag and event time of this instance. Include
  /// `<weir/operators/app_snapshot.h>` to use the result.
  ///
  /// Stream threads publish their data about four times a second, and the call never waits for them
  /// or for the log. It waits up to 100 ms for each `in_lanes()` operator. The end offsets of the
  /// inputs are refreshed in the background for five minutes after each call or scrape, so the first
  /// result may understate the lag of a blocked thread.
  AppSnapshot snapshot() const;
  /// Returns a line for each task, global table or partition of lanes that waits out a serde outage.
  std::vector<std::string> serde_outages() const;

  /// Returns a handle for queries on the committed contents of a store, from any thread. A query
  /// waits up to `timeout` for a store that is being restored.
  template <class K, class V>
  ReadOnlyStore<K, V> store(KvStore<K, V> handle,
                            Duration timeout = std::chrono::seconds(30)) const {
    return ReadOnlyStore<K, V>(store_bytes(handle.name, timeout));
  }
  /// Returns a handle for queries on a window, session or versioned store.
  template <class Handle>
  typename Handle::ReadOnly store(Handle handle,
                                  Duration timeout = std::chrono::seconds(30)) const {
    return typename Handle::ReadOnly(store_bytes(handle.name, timeout));
  }
  /// Returns a handle for queries on the serialized keys and values of any store.
  ReadOnlyByteStore store_bytes(std::string_view name, Duration timeout) const;
  /// Describes the stores that can be queried.
  std::vector<StoreDescription> stores() const;

  /// Returns the instance that holds the state of the record key `key`.
  ///
  /// Errors: `kNotFound` if there is no such store; `kTimedOut` while the group is rebalancing;
  /// `kUnavailable` if several instances can have the key; those of the log.
  template <class K, class V>
  Result<KeyLocation> locate(KvStore<K, V> handle, const std::type_identity_t<K>& key) const {
    std::string bytes;
    Serde<K>::write(key, bytes);
    return locate_bytes(handle.name, bytes);
  }
  /// Does the same as `locate()` for a serialized record key and any kind of store.
  Result<KeyLocation> locate_bytes(std::string_view store, ByteView key) const;
  /// Returns the store partitions of this instance that are being restored or are standby replicas.
  std::vector<RestoreProgress> restore_progress() const;
  /// Returns `SessionProcessor::status()` of each `in_lanes()` operator. Lanes that are not running
  /// are reported as closed.
  std::vector<SessionStatus> session_status(const SessionQuery& query) const;

 private:
  friend Result<std::unique_ptr<DrainWatch>> internal::advance_input(App& app, Timestamp time);
  friend class internal::SessionCall;

  class Impl;
  std::unique_ptr<Impl> impl_;
};

/// Runs an application as a program of its own, on the system's clock and files with one background
/// thread, until `SIGINT`, `SIGTERM` or an error.
///
/// It allows 10 seconds for stopping, or `App::hand_over_max()` if that is longer, and then waits for
/// running handlers. A second signal ends the process at once.
///
/// Errors: those of `App::start()`, `App::error()` and `App::stop()`.
///
/// Threading: it takes over both signals while it runs. A signal ends all concurrent calls.
Status run_until_signal(Topology topology, AppOptions options, Backend& backend);

/// Starts something that accompanies a running application, such as an HTTP endpoint. The returned
/// object is destroyed before the application.
using AppCompanion = std::function<Result<std::shared_ptr<void>>(App&)>;

/// Does the same as the other overload, and calls `start_companion` after `App::start()`.
///
/// Errors: also that of `start_companion`, which stops the application.
Status run_until_signal(Topology topology, AppOptions options, Backend& backend,
                        const AppCompanion& start_companion);

}  // namespace weir
