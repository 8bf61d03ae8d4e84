#pragma once

#include <weir/operators/input_use.h>
#include <weir/operators/task_time.h>
#include <weir/runtime/file_system.h>
#include <weir/runtime/result.h>
#include <weir/runtime/types.h>
#include <weir/state/store_schema.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// @file
/// Functions with which tools inspect, lock and remove the state directory of an application.
///
/// To read its stores, see `<weir/operators/store_reader.h>`.

namespace weir {

class Backend;

/// The description of its topology that an application recorded when it last started.
struct ApplicationPlan {
  /// A part of the topology, whose tasks divide the partitions of its source topics.
  struct SubTopology {
    /// The topics that it reads, by their names in the log.
    std::vector<std::string> source_topics;
    std::vector<std::string> sink_topics;  ///< The topics that it writes.
    std::vector<std::string> stores;       ///< The names of its stores.
    std::int32_t tasks = 0;  ///< The number of tasks; 0 while an input topic does not exist.
  };
  /// A state store.
  struct Store {
    std::string name;             ///< The name of the store.
    std::string key_serde;        ///< The name of the key's serde.
    std::string value_serde;      ///< The name of the value's serde.
    std::string changelog_topic;  ///< The changelog topic.
    ///@{
    /// The type layout, for `<weir/state/serde_text.h>`. If version 0.1 recorded the plan, it is
    /// the name of the serde.
    std::string key_layout = {};
    std::string value_layout = {};
    ///@}
    state::StoreSchema schema = {};  ///< The kind and the retention of the store.
    /// The event time after which its operator deletes a row, unless `schema` has that. It is
    /// `INT64_MAX` if rows never expire and a tombstone may not reach them, and otherwise 0.
    std::int64_t row_lifetime_ms = 0;
  };
  /// An `in_lanes()` operator, which is a sub-topology with its own consumer group.
  struct Lanes {
    std::string name;              ///< The name of the lanes.
    std::size_t sub_topology = 0;  ///< The index in `sub_topologies`.
    std::string group;             ///< The consumer group.
    /// The name of the state's serde; empty if there is no state and no changelog.
    std::string state_serde;
    std::string changelog_topic;    ///< The changelog topic.
    std::string dead_letter_topic;  ///< The dead-letter topic.
    std::string state_layout = {};  ///< The type layout of the state.
  };
  std::string application_id;               ///< The `application.id`.
  std::vector<SubTopology> sub_topologies;  ///< The sub-topologies.
  std::vector<Store> stores;                ///< The state stores.
  std::vector<std::string> input_topics;    ///< The topics that it reads and other programs write.
  std::vector<Lanes> lanes;                 ///< The lanes.
  /// Internal topics that may or may not exist: lane maps, the topics by which groups assign the
  /// tasks of a grown input, and leftovers of an interrupted upgrade.
  std::vector<std::string> auxiliary_topics = {};
  /// The repartition topics that it currently orders by event time.
  std::vector<std::string> ordered_topics = {};
  /// The number of tasks among which each input topic is divided. The topic may have grown to a
  /// multiple of it.
  std::map<std::string, std::int32_t> input_tasks = {};
  /// What depends on each input topic. It is empty if version 0.5 or earlier recorded the plan.
  std::map<std::string, InputUse> input_uses = {};

  /// Returns the changelog and repartition topics, which only this application uses, sorted by
  /// name.
  std::vector<std::string> internal_topics() const;
  /// Returns the input topics that the lanes `reader` read or, if it is null, that the tasks read.
  std::vector<std::string> inputs_of(const Lanes* reader) const;
  /// Returns the number of the task that reads a partition of a source topic.
  std::int32_t task_of(const TopicPartition& partition) const;
};

/// The committed state of a partition that an application reads.
struct CommittedInput {
  std::string metadata;  ///< The metadata of the committed offset.
  std::int64_t lag = 0;  ///< The lag of the committed offset.
};
/// Returns the event time of every task as of its last commit. A task with unread records in an
/// ordered topic waits for the upstream partition with unread records that is furthest behind.
std::vector<TaskTime> committed_task_times(const ApplicationPlan& plan,
                                           const std::map<TopicPartition, CommittedInput>& inputs);

/// The location of an application's state.
struct ApplicationFolder {
  std::string state_dir;       ///< The same as `AppOptions::state_dir`.
  std::string application_id;  ///< The `application.id`.
};

/// Returns the sorted ids of the applications that have a plan under `state_dir`. The result is
/// empty if the directory does not exist.
///
/// Errors: `kIo`.
Result<std::vector<std::string>> list_applications(FileSystem& files, const std::string& state_dir);
/// Like the other overload, but includes applications whose plan is only in the log.
Result<std::vector<std::string>> list_applications(Backend& log, FileSystem& files,
                                                   const std::string& state_dir);

/// Reads an application's plan from its state directory.
///
/// Errors: `kNotFound`, which lists the existing applications; `kCorrupt` and `kUnsupported`, which
/// name the file; `kIo`.
Result<ApplicationPlan> read_application_plan(FileSystem& files, const ApplicationFolder& folder);

/// Like the other overload, but prefers the copy in the log, which outlives the state directory.
Result<ApplicationPlan> read_application_plan(Backend& log, FileSystem& files,
                                              const ApplicationFolder& folder);
/// Returns the plan of each application that `list_applications()` finds, or the error of reading
/// that plan. It reads the log only once.
Result<std::map<std::string, Result<ApplicationPlan>>> read_application_plans(
    Backend& log, FileSystem& files, const std::string& state_dir);
/// Erases the copy of the plan in the log, as part of a reset.
///
/// Requires: The application is not running.
Status forget_application_plan(Backend& log, FileSystem& files, const ApplicationFolder& folder);

/// Returns the holder of the application's lock, such as "application words in process 42", or
/// `std::nullopt` if it is not locked.
///
/// Errors: `kIo`.
Result<std::optional<std::string>> application_holder(FileSystem& files,
                                                      const ApplicationFolder& folder);

/// Prevents the application from starting while the returned lock exists. `purpose` is reported to
/// others who try to lock it.
///
/// Errors: `kNotFound`; `kLocked`, which names the process, if the application is running; `kIo`.
Result<std::unique_ptr<FileLock>> lock_application(FileSystem& files,
                                                   const ApplicationFolder& folder,
                                                   std::string_view purpose);

/// Removes the application's stores, plan and directory. The plan is removed after the stores, so
/// that an application whose removal was interrupted is still listed.
///
/// Requires: The caller holds the lock from `lock_application()`.
///
/// Errors: `kIo`.
Status remove_application_state(FileSystem& files, const ApplicationFolder& folder);

}  // namespace weir
