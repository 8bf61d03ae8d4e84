#include "log/client/embedded/embedded_log_options.h"

#include "log/directory/setting_tables.h"
#include "log/storage/partition/default_settings.h"

#include <weir/log/settings.h>

#include <array>

namespace weir::log {
namespace {

using LogProperty = Property<EmbeddedLogOptions>;
const std::array kLogProperties{
    LogProperty{.name = "log.cleaner.backoff.ms",
                .member = &EmbeddedLogOptions::cleaner_backoff_ms,
                .min = 0,
                .doc = "Delay before the next compaction check when nothing was due."},
    LogProperty{.name = "log.cleaner.dedupe.buffer.size",
                .member = &EmbeddedLogOptions::cleaner_dedupe_buffer_bytes,
                .min = 4096,
                .max = std::int64_t{32} << 30,
                .doc = "Memory of a compaction for the keys of what it compacts."},
    LogProperty{.name = "log.cleaner.enable",
                .member = &EmbeddedLogOptions::cleaner_enable,
                .doc = "Whether topics with cleanup.policy=compact are compacted."},
    LogProperty{.name = "log.cleaner.io.max.bytes.per.second",
                .member = &EmbeddedLogOptions::cleaner_io_bytes_per_second,
                .min = 1024,
                .doc = "Rate at which compaction reads and writes."},
    LogProperty{.name = "log.initial.task.delay.ms",
                .member = &EmbeddedLogOptions::initial_task_delay_ms,
                .min = 0,
                .max = INT32_MAX,
                .doc = "Delay from startup to the first retention, compaction and scrub checks."},
    LogProperty{.name = "log.retention.check.interval.ms",
                .member = &EmbeddedLogOptions::retention_check_interval_ms,
                .min = 1,
                .doc = "Interval between retention checks."},
    LogProperty{.name = "metadata.log.max.record.bytes.between.snapshots",
                .member = &EmbeddedLogOptions::metadata_snapshot_bytes,
                .min = 1,
                .doc = "How much the log of topics grows before a snapshot of it is written."},
    LogProperty{.name = "producer.id.expiration.ms",
                .member = &EmbeddedLogOptions::producer_id_expiration_ms,
                .min = 1,
                .doc = "How long a partition knows a producer that writes nothing."},
    LogProperty{.name = "transaction.abort.timed.out.transaction.cleanup.interval.ms",
                .member = &EmbeddedLogOptions::transaction_abort_interval_ms,
                .min = 1,
                .doc = "Interval between checks for timed-out transactions."},
    LogProperty{.name = "transaction.max.timeout.ms",
                .member = &EmbeddedLogOptions::transaction_max_timeout_ms,
                .min = 1,
                .max = INT32_MAX,
                .doc = "The longest transaction.timeout.ms that a producer may ask for."},
    LogProperty{.name = "transactional.id.expiration.ms",
                .member = &EmbeddedLogOptions::transactional_id_expiration_ms,
                .min = 1,
                .doc = "How long a transactional id that is not used is known."},
    LogProperty{
        .name = "weir.memory.max.bytes",
        .member = &EmbeddedLogOptions::memory_max_bytes,
        .min = 0,
        .doc = "Memory budget of the process; 0: half of the cgroup's limit or of the machine."},
    LogProperty{.name = "weir.scrub.bytes.per.second",
                .member = &EmbeddedLogOptions::scrub_bytes_per_second,
                .min = 0,
                .max = std::int64_t{1} << 40,
                .doc = "Rate at which durable bytes are read again and checked; 0 turns it off."},
    LogProperty{.name = "weir.scrub.interval.ms",
                .member = &EmbeddedLogOptions::scrub_interval_ms,
                .min = 0,
                .doc = "From the start of one pass over the log to that of the next."},
    LogProperty{.name = "group.initial.rebalance.delay.ms",
                .member = &EmbeddedLogOptions::group_initial_rebalance_delay_ms,
                .min = 0,
                .max = INT32_MAX,
                .doc = "How long the first member of an empty group waits for others."},
    LogProperty{.name = "group.max.size",
                .member = &EmbeddedLogOptions::group_max_size,
                .min = 1,
                .max = INT32_MAX,
                .doc = "Members that a group has at most."},
    LogProperty{.name = "group.min.session.timeout.ms",
                .member = &EmbeddedLogOptions::group_min_session_timeout_ms,
                .min = 1,
                .max = INT32_MAX,
                .doc = "Smallest session.timeout.ms that a member may ask for."},
    LogProperty{.name = "group.max.session.timeout.ms",
                .member = &EmbeddedLogOptions::group_max_session_timeout_ms,
                .min = 1,
                .max = INT32_MAX,
                .doc = "Largest session.timeout.ms that a member may ask for."},
    LogProperty{.name = "offsets.retention.minutes",
                .member = &EmbeddedLogOptions::offsets_retention_minutes,
                .min = 1,
                .max = INT32_MAX,
                .doc = "How long unused committed offsets are retained."},
    LogProperty{.name = "offsets.retention.check.interval.ms",
                .member = &EmbeddedLogOptions::offsets_check_interval_ms,
                .min = 1,
                .max = INT32_MAX,
                .doc = "Interval between checks for expired offsets."},
};

}  // namespace

std::span<const Property<EmbeddedLogOptions>> log_properties() {
  return kLogProperties;
}

Status EmbeddedLogOptions::set(const std::map<std::string, std::string>& settings) {
  EmbeddedLogOptions changed = *this;
  std::map<std::string, std::string> others = further_settings;
  for (const auto& [name, value] : settings) {
    (is_default_setting(name) ? changed.topic_defaults : others)[name] = value;
  }
  std::vector<std::string> problems;
  read_default_settings(changed.topic_defaults, problems);
  LogDirectoryOptions parsed;
  const std::map<std::string, std::string> own = read_table_settings(others, parsed, problems);
  std::erase_if(others, [&own](const auto& entry) { return own.contains(entry.first); });
  changed.further_settings = std::move(others);
  WEIR_TRY_ASSIGN(*this, parse_settings<EmbeddedLogOptions>(
                             "log", kLogProperties, own, std::move(changed), std::move(problems)));
  return Status();
}

std::vector<SettingDescription> log_settings() {
  std::vector<SettingDescription> all = describe_settings<EmbeddedLogOptions>(kLogProperties);
  for (const auto& further : {describe_table_settings(), describe_default_settings()}) {
    all.insert(all.end(), further.begin(), further.end());
  }
  return all;
}

}  // namespace weir::log
