#pragma once

#include "apps/lib/cli/log_handle.h"
#include "apps/lib/cli/log_wait.h"
#include "apps/lib/cli/options.h"
#include "apps/weir/offset_target.h"
#include "apps/weir/record_text.h"
#include "apps/weir/schema_input.h"

#include <weir/main/file_format.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

// One function a command; each returns the exit code. Flags are defined in define_*.cc.

namespace weir::cli {

struct TopicCreateOptions {
  std::string name;
  std::int32_t partitions = 1;
  std::vector<std::string> config;  // "k=v"
  bool if_not_exists = false;
  std::int32_t replication_factor = -1;
};
int topic_create(const CommonOptions& common, const TopicCreateOptions& options);
int topic_list(const CommonOptions& common);

struct TopicDescribeOptions {
  std::string name;  // empty: all topics
  // If any is set, only the partitions that match one of them are shown.
  bool under_replicated = false;
  bool at_min_isr = false;
  bool under_min_isr = false;
  bool unavailable = false;
};
int topic_describe(const CommonOptions& common, const TopicDescribeOptions& options);

struct TopicDeleteOptions {
  std::string name;
  bool if_exists = false;
  bool yes = false;
};
int topic_delete(const CommonOptions& common, const TopicDeleteOptions& options);

struct TopicAlterOptions {
  std::string name;
  std::optional<std::int32_t> partitions;
  bool force = false;
  std::vector<std::string> config;         // "k=v"
  std::vector<std::string> delete_config;  // "k"
};
int topic_alter(const CommonOptions& common, const TopicAlterOptions& options);

struct DeleteRecordsOptions {
  std::string name;
  std::int32_t partition = 0;
  std::int64_t before = -1;  // -1: up to the high watermark
};
int topic_delete_records(const CommonOptions& common, const DeleteRecordsOptions& options);
int topic_compact(const CommonOptions& common, const std::string& name);

struct ProduceOptions {
  std::string topic;
  bool parse_key = false;
  bool parse_partition = false;
  std::optional<std::string> key_separator;
  std::optional<std::string> null_marker;
  std::vector<std::string> headers;  // "name=value", of every record
  std::optional<std::int32_t> partition;
  std::optional<std::string> acks;
  std::optional<std::string> compression;
  std::vector<std::string> config;  // producer settings, "k=v"
  std::string file = "-";
  std::string input_format;  // empty: text, or CSV if the file and the options suggest it
  std::optional<std::string> timestamp;
  SchemaInputOptions schemas;
  std::vector<std::string> key_fields;
  std::optional<std::string> timestamp_field;
  std::string key_format;  // a type layout; empty: the key's text
  bool keeps_order = false;
  FileFormat format;  // without input_format and null_markers

  // The fields of the key, then that of the timestamp.
  std::vector<std::string> named_fields() const {
    std::vector<std::string> names = key_fields;
    if (timestamp_field) {
      names.push_back(*timestamp_field);
    }
    return names;
  }
};
int produce(const CommonOptions& common, const ProduceOptions& options);

struct ConsumeOptions {
  std::string topic;
  std::optional<std::int32_t> partition;
  std::optional<std::int64_t> offset;
  std::optional<std::string> time;
  bool latest = false;
  std::string group;  // empty: none, nothing is committed
  std::optional<std::uint64_t> max_messages;
  bool follow = false;
  std::optional<std::string> isolation_level;
  RecordFormat format;
  bool from_beginning = false;
  std::optional<std::uint64_t> last;
  std::vector<std::string> config;  // consumer settings, "k=v"
  RegistryOptions registry;
  SchemaInputOptions::Field bare_key;  // a file
  SchemaInputOptions::Field bare_value;
  std::optional<std::string> key;
  bool prints_csv = false;
};
int consume(const CommonOptions& common, const ConsumeOptions& options);

struct ReplayOptions {
  std::string from_dir;
  std::string topic;  // empty: the only one
  std::string to;     // empty: printed
  std::optional<std::int32_t> partition;
  std::optional<std::string> from_time;
  bool uncommitted = false;
  RecordFormat format;
};
int replay(const CommonOptions& common, const ReplayOptions& options);

struct MirrorOptions {
  std::vector<std::string> topics;  // names or shell patterns
  LogLocation from;                 // a side that is not set uses the common options
  LogLocation to;
  std::string to_topic;  // empty: the source's name
  std::string id = "default";
  std::optional<std::int32_t> partitions;
  std::vector<std::string> config;  // of new topics, "k=v"
  std::optional<std::string> compression;
  std::optional<std::string> from_time;
  bool follow = false;
  bool append = false;
  bool accept_loss = false;
  std::string partition_by;  // "key" or "partition"; empty: as saved, or by the partition counts
  std::string key_delimiter;
};
int mirror(const CommonOptions& common, const MirrorOptions& options);

struct GroupListOptions {
  bool is_long = false;  // a table instead of the ids
};
int group_list(const CommonOptions& common, const GroupListOptions& options);
struct GroupDescribeOptions {
  std::string group;
  bool members = false;  // state and members instead of offsets
};
int group_describe(const CommonOptions& common, const GroupDescribeOptions& options);
int group_delete(const CommonOptions& common, const std::string& group);
struct GroupResetOptions {
  std::string group;
  std::vector<std::string> topics;
  std::vector<std::int32_t> partitions;  // empty: all
  OffsetTargetOptions target;
  bool execute = false;
  bool share = false;  // a missing group is created as a share group
};
int group_reset(const CommonOptions& common, const GroupResetOptions& options);

int app_list(const CommonOptions& common);
int app_describe(const CommonOptions& common, const std::string& application);
struct AppResetOptions {
  std::string application;
  OffsetTargetOptions target;  // of the input topics; to the earliest without one
  bool execute = false;
  bool accept_loss = false;
};
int app_reset(const CommonOptions& common, const AppResetOptions& options);

struct DlqOptions {
  std::string topic;  // of dead letters
  std::optional<std::string> session;
  std::optional<std::string> reason;
  std::optional<std::string> error;
  std::optional<std::int32_t> partition;  // with `offset`, one record
  std::optional<std::int64_t> offset;
  std::uint32_t redrives_max = 3;  // redrive
  bool execute = false;            // redrive
  bool first_only = false;         // discard
  std::optional<std::string> group;
  bool to_source = false;      // redrive, discard
  bool unquarantined = false;  // discard
};
int dlq_list(const CommonOptions& common, const DlqOptions& options);
int dlq_show(const CommonOptions& common, const DlqOptions& options);
int dlq_redrive(const CommonOptions& common, const DlqOptions& options);
int dlq_discard(const CommonOptions& common, const DlqOptions& options);

struct SessionCommandOptions {
  std::vector<std::string> http;  // [HOST:]PORT of instances; none: search the state directory
  std::string group;              // empty: all
  std::string session;            // empty: all
};
int session_list(const CommonOptions& common, const SessionCommandOptions& options);

// Settings of every kind when `kind` is empty.
int config_list(const CommonOptions& common, const std::string& kind);

struct StateOptions {
  std::string application;
  std::string store;
  std::optional<std::string> key;   // get
  std::optional<std::string> from;  // scan
  std::optional<std::string> to;
  std::optional<std::string> from_time;
  std::optional<std::string> to_time;
  std::string value_format;   // empty: the store's recorded type
  std::string value_subject;  // whose latest schema names the fields of Protobuf values
  RegistryOptions registry;
};
int state_get(const CommonOptions& common, const StateOptions& options);
int state_scan(const CommonOptions& common, const StateOptions& options);

struct LogDumpOptions {
  std::string path;
  bool skip_records = false;
  // At most one; else by the folder's topic.
  bool offsets_decoder = false;
  bool transaction_log_decoder = false;
  bool share_group_state_decoder = false;
  bool cluster_metadata_decoder = false;
  bool no_decoder = false;
};
int log_dump(const CommonOptions& common, const LogDumpOptions& options);
int log_verify(const CommonOptions& common, const std::vector<std::string>& paths);
// Of --data when `directory` is empty.
int log_seal(const CommonOptions& common, const std::string& directory);
int log_recover(const CommonOptions& common, const std::string& directory);
int version(const CommonOptions& common);

// Opens the log, runs `command` and closes the log. Reports any error and returns the exit code.
int with_log(const CommonOptions& common, Access access,
             const std::function<Status(LogHandle&)>& command);
// The same for a command that transfers records. It keeps all bootstrap servers, because it may
// outlive the one that with_log() would choose.
int with_log_for_transfer(const CommonOptions& common, Access access,
                          const std::function<Status(LogHandle&)>& command,
                          AtOutage at_outage = AtOutage::kFail);

inline constexpr const char* kProgram = "weir";

}  // namespace weir::cli
