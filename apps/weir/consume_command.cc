#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/cli/stop_signal.h"
#include "apps/lib/report/group_reset.h"
#include "apps/lib/report/output_type_cache.h"
#include "apps/weir/commands.h"
#include "apps/weir/consume_output.h"
#include "apps/weir/consume_plan.h"
#include "apps/weir/recorded_types.h"
#include "apps/weir/report_access.h"
#include "apps/weir/schema_printer.h"

#include <weir/log/consumer.h>
#include <weir/runtime/clock.h>
#include <weir/runtime/internal/pause.h>
#include <weir/runtime/internal/split_key_watch.h>

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <chrono>

namespace weir::cli {
namespace {

// How often an idle follower checks its topic and its output.
constexpr Duration kFollowInterval = std::chrono::milliseconds(200);
constexpr Duration kFetchWait = std::chrono::milliseconds(10);
// How often a follower asks a cluster about the topic. Keys that have moved wait that long.
constexpr Duration kClusterFollowInterval = std::chrono::milliseconds(500);
// How often a reader that receives nothing does, and how long a retry waits.
constexpr Duration kClusterCheckInterval = std::chrono::seconds(2);

// Naming a registry implies that the values have schemas.
RecordFormat record_format_of(const ConsumeOptions& options) {
  RecordFormat format = options.format;
  if ((!options.registry.url.empty() || !options.registry.config_file.empty()) &&
      format.value_format == "string" && format.key_format != kSchemaFormat) {
    format.value_format = kSchemaFormat;
  }
  format.key_format = options.bare_key.schema.empty() ? format.key_format : kSchemaFormat;
  format.value_format = options.bare_value.schema.empty() ? format.value_format : kSchemaFormat;
  return format;
}

ConsumeOutput::Form form_of(const CommonOptions& common, const ConsumeOptions& options) {
  if (options.prints_csv) {
    return ConsumeOutput::Form::kCsv;
  }
  return common.format == Format::kJson ? ConsumeOutput::Form::kJson : ConsumeOutput::Form::kText;
}

bool may_be_binary(const RecordView& record) {
  const auto is_unusual = [](unsigned char byte) { return byte < '\t' || byte > '~'; };
  return std::ranges::any_of(record.key.view_or_empty(), is_unusual) ||
         std::ranges::any_of(record.value.view_or_empty(), is_unusual);
}

// Prints the records of a plan and commits what reached stdout.
// Threading: confined to its owner; the signal thread only sets stop_.
class ConsumeRun final : private GroupListener {
 public:
  ConsumeRun(const CommonOptions& common, const ConsumeOptions& options,
             const log::ConsumerOptions& settings, LogHandle& log)
      : common_(common),
        options_(options),
        settings_(settings),
        log_(log),
        may_hint_(form_of(common, options) == ConsumeOutput::Form::kText && !common.quiet) {}

  Status execute() {
    if (format_.key_format == kSchemaFormat || format_.value_format == kSchemaFormat) {
      WEIR_TRY_ASSIGN(const auto serdes, open_registry(options_.registry, log_.backend()));
      use_schemas(serdes.schema_registry);
      WEIR_TRY(schemas_->use_file(RecordPart::kKey, options_.bare_key.schema,
                                  options_.bare_key.message));
      WEIR_TRY(schemas_->use_file(RecordPart::kValue, options_.bare_value.schema,
                                  options_.bare_value.message));
    }
    WEIR_TRY_ASSIGN(plan_, plan_consume(log_.backend(), options_, settings_));
    WEIR_TRY(waits_out(plan_.failure) ? plan_.failure : Status());
    note_failure(plan_.failure);
    lacks_type_ = !format_.is_chosen && !schemas_;
    if (lacks_type_) {
      find_type();
    }
    split_keys_.emplace(log_.backend(), options_.topic, plan_.topic.partitions);
    if (!settings_.group_id.empty()) {
      WEIR_TRY(report::check_group_may_move(access_of(log_, common_), settings_.group_id));
    }
    log::ConsumerOptions manual = settings_;
    manual.auto_commit = false;
    WEIR_TRY_ASSIGN(consumer_, log::Consumer::open(log_.backend(), manual));
    const StopSignal signal([this] {
      stop_ = true;
      consumer_->wakeup();
    });
    WEIR_TRY(start());
    has_started_ = true;
    note_failure(read_all());
    note_failure(output_.finish());
    note_failure(commit());
    note_failure(consumer_->close());
    note_failure(schemas_ ? schemas_->summary() : Status());
    return failure_;
  }

  // Whether execute() failed because of an outage before it read anything, and can be repeated.
  bool may_repeat(const Status& status) const {
    return waits_out(status) && !has_started_ && !stop_;
  }

 private:
  bool commits() const { return !settings_.group_id.empty() && settings_.auto_commit; }
  Duration check_interval() const {
    return options_.follow ? kClusterFollowInterval : kClusterCheckInterval;
  }
  bool has_enough() const {
    return cannot_decode_ || (options_.max_messages && printed_ >= *options_.max_messages);
  }
  // A follower waits for an unavailable cluster; any other reader fails.
  bool waits_out(const Status& status) const {
    return options_.follow && !log_.bootstrap_servers().empty() && !status.ok() &&
           is_retriable(status.error().code());
  }
  void note_failure(const Status& status) {
    if (failure_.ok()) {
      failure_ = status;
    }
  }

  // A key that is shown or compared is decoded even without --print-key.
  void use_schemas(std::shared_ptr<SchemaRegistry> registry) {
    RecordFormat decoded = format_;
    decoded.print_key = format_.print_key || options_.key.has_value() || output_.may_be_table();
    schemas_.emplace(std::move(registry), options_.topic, decoded,
                     options_.prints_csv ? Format::kJson : common_.format);
  }

  // A table or CSV is of no use with bytes, so it follows the schema ids of the first record.
  void find_schemas(const RecordView& first) {
    const auto names_schema = [&](const std::string& format, NullableBytes bytes, RecordPart part) {
      return format == "string" && has_schema_id(bytes.view_or_empty(), first.headers, part);
    };
    if (!names_schema(format_.value_format, first.value, RecordPart::kValue)) {
      return;
    }
    const auto serdes = open_registry(options_.registry, log_.backend());
    const auto decodes = [&](NullableBytes bytes, RecordPart part) {
      std::string json;
      return RecordDecoder(*serdes->schema_registry, part, options_.topic)
          .to_json(bytes.view_or_empty(), first.headers, json)
          .ok();
    };
    if (!serdes.ok() || !decodes(first.value, RecordPart::kValue)) {
      return;
    }
    format_.value_format = kSchemaFormat;
    if (!format_.windowed_keys && names_schema(format_.key_format, first.key, RecordPart::kKey) &&
        decodes(first.key, RecordPart::kKey)) {
      format_.key_format = kSchemaFormat;
    }
    format_.readable_keys = format_.readable_values = std::nullopt;
    lacks_type_ = false;
    use_schemas(serdes->schema_registry);
    output_.set_type(std::nullopt);
  }

  Status start() {
    is_member_ =
        options_.follow && !settings_.group_id.empty() && !options_.partition && failure_.ok();
    if (!settings_.group_id.empty()) {
      WEIR_TRY(check_group());
    }
    if (commits() && !plan_.initial_commit.empty()) {
      WEIR_TRY(consumer_->commit(plan_.initial_commit));
    }
    if (is_member_) {
      return consumer_->subscribe({options_.topic}, this);
    }
    return assign_planned();
  }

  // Fails before records are printed whose commit would be rejected. The consumer reports other
  // errors.
  Status check_group() {
    Result<report::GroupLookup> groups = report::GroupLookup::open(access_of(log_, common_));
    const auto found = groups.ok() ? groups->find(settings_.group_id) : groups.error();
    if (!found.ok() || !found->has_value()) {
      return {};
    }
    if ((*found)->is_share()) {
      return Error(
          Errc::kInvalidArgument,
          fmt::format(
              "group {} is a share group, which `weir consume` cannot use; choose another group",
              settings_.group_id));
    }
    // Older librdkafka reports a running group with group.protocol=consumer as "Unknown".
    const GroupDescription& group = (*found)->description;
    const bool is_active = !group.members.empty() || group.state == "Unknown";
    if (!is_active || !commits() || is_member_ || log_.embedded() != nullptr) {
      return {};
    }
    return Error(Errc::kFenced,
                 fmt::format("cannot commit the offsets of group {}: it has active members; stop "
                             "them first (a member that crashed counts until its session times "
                             "out), or join them with --follow",
                             settings_.group_id));
  }

  Status assign_planned() {
    std::vector<TopicPartition> partitions;
    partitions.reserve(plan_.ranges.size());
    for (const auto& [partition, range] : plan_.ranges) {
      partitions.push_back(partition);
    }
    WEIR_TRY(consumer_->assign(partitions));
    on_assigned(partitions);
    return {};
  }

  void on_assigned(std::span<const TopicPartition> partitions) override {
    for (const TopicPartition& partition : partitions) {
      if (const auto offset = std::exchange(plan_.ranges[partition].start, std::nullopt)) {
        note_failure(consumer_->seek(partition, *offset));
      }
      // A failure to find the position is reported by poll().
      if (const Result<Offset> position = consumer_->position(partition); position.ok()) {
        settled_.try_emplace(partition, *position);
      }
    }
  }
  void on_revoked(std::span<const TopicPartition> /*partitions*/) override {
    commit().ignore("the next owner repeats what was not committed");
  }
  void on_lost(std::span<const TopicPartition> /*partitions*/) override {}

  // Damage in one partition does not stop the others: reading ends when polls only fail.
  Status read_all() {
    std::size_t failed_polls = 0;
    while (!stop_ && !out_.broken() && !has_enough() && failed_polls <= plan_.ranges.size()) {
      WEIR_TRY_ASSIGN(const bool done, reached_end());
      if (done) {
        break;
      }
      const auto records = consumer_->poll(options_.follow ? kFollowInterval : kFetchWait);
      if (waits_out(records.status())) {
        continue;
      }
      if (records.ok()) {
        failed_polls = 0;
        WEIR_TRY(print(*records));
      } else {
        ++failed_polls;
      }
      WEIR_TRY(check_topic());
      note_failure(records.status());
    }
    return {};
  }

  Result<bool> reached_end() {
    if (options_.follow) {
      return false;
    }
    for (const auto& [partition, range] : plan_.ranges) {
      WEIR_TRY_ASSIGN(const Offset position, consumer_->position(partition));
      if (position < range.end) {
        return false;
      }
    }
    return true;
  }

  Status check_topic() {
    if (log_.embedded() != nullptr) {
      return options_.follow ? follow_topic() : Status();
    }
    if (system_clock().monotonic() < next_check_) {
      return {};
    }
    const Status checked = options_.follow ? follow_topic() : check_partitions();
    next_check_ = system_clock().monotonic() + check_interval();
    return waits_out(checked) ? Status() : checked;
  }

  Status check_partitions() {
    if (std::exchange(printed_at_check_, printed_) == printed_) {
      for (const auto& [partition, range] : plan_.ranges) {
        WEIR_TRY(log_.admin().offsets(partition).status());
      }
    }
    return {};
  }

  // Fails if the topic is gone, and starts reading partitions that were added.
  Status follow_topic() {
    const Result<TopicDescription> now = log_.admin().describe_topic(options_.topic);
    if (!now.ok() && now.error().code() != Errc::kUnknownTopic) {
      return now.status();
    }
    if (!now.ok() || now->id != plan_.topic.id) {
      return Error(
          Errc::kUnknownTopic,
          fmt::format("topic {} was deleted {}", options_.topic,
                      now.ok() ? "and recreated; run the command again to read the new topic"
                               : "while it was being read"));
    }
    if (options_.partition || now->partitions <= plan_.topic.partitions) {
      return {};
    }
    for (std::int32_t i = plan_.topic.partitions; i < now->partitions; ++i) {
      plan_.ranges.try_emplace({options_.topic, PartitionId(i)}, ConsumePlan::Range{Offset(0), {}});
    }
    plan_.topic = *now;
    if (!common_.quiet) {
      say("{}: topic {} now has {} partitions; reading all of them\n", kProgram, options_.topic,
          now->partitions);
    }
    return is_member_ ? Status() : assign_planned();
  }

  void find_type() {
    const auto type = report::recorded_output_type(access_of(log_, common_), options_.topic);
    if (type.ok() && !(type->key_layout.empty() && type->value_layout.empty())) {
      apply_recorded_type(*type, format_);
      output_.set_type(*type);
      lacks_type_ = false;
    }
  }

  // An application records its types before its first result. Most topics never get any, so the
  // search takes only a small share of the time.
  void follow_type() {
    constexpr int kPauseFactor = 50;
    const MonotonicTime start = system_clock().monotonic();
    if (start >= next_type_search_) {
      find_type();
      next_type_search_ = start + (kPauseFactor * (system_clock().monotonic() - start));
    }
  }

  Status print(const log::ConsumerRecords& records) {
    for (const log::ConsumerBatch& batch : records.batches()) {
      split_keys_->observe(batch.partition->partition, batch.records);
      if (lacks_type_ && options_.follow &&
          (printed_ == 0 || std::ranges::any_of(batch.records, may_be_binary))) {
        follow_type();
      }
      if (!batch.records.empty() && std::exchange(seeks_schemas_, false) && !schemas_) {
        find_schemas(batch.records.front());
      }
      print_batch(batch);
    }
    if (options_.follow) {
      output_.flush();  // otherwise a table measures more rows first
    }
    out_.flush();
    if (options_.follow && records.empty()) {
      out_.check_reader();
    }
    return system_clock().monotonic() >= next_commit_ ? commit_periodically() : Status();
  }

  // After a rebalance or an outage, the next commit includes the records of a failed one.
  Status commit_periodically() {
    Status committed = commit();
    if (committed.ok()) {
      return {};
    }
    const Errc code = committed.error().code();
    if (code == Errc::kUnavailable && waits_out(committed) && !common_.quiet) {
      say("{}: warning: retrying: {}\n", kProgram, committed.error().message());
    }
    const bool is_rebalancing = is_member_ && (code == Errc::kTimedOut || code == Errc::kFenced);
    return is_rebalancing || waits_out(committed) ? Status() : committed;
  }

  void print_batch(const log::ConsumerBatch& batch) {
    const Offset end = options_.follow ? Offset(INT64_MAX) : plan_.ranges[*batch.partition].end;
    for (const RecordView& record : batch.records) {
      if (record.offset >= end || has_enough() || !print_if_selected(*batch.partition, record)) {
        unprinted_.try_emplace(*batch.partition,
                               CommittedOffset{record.offset, batch.leader_epoch, {}});
        return;
      }
    }
  }

  // Returns false if reading must stop before the record.
  bool print_if_selected(const TopicPartition& partition, const RecordView& record) {
    const auto is_other = [&](const DecodedFields& decoded) {
      return options_.key.has_value() && !has_key(format_, record, decoded, *options_.key);
    };
    if (format_.key_format != kSchemaFormat && is_other({})) {
      return true;
    }
    const std::optional<DecodedFields> decoded = decode(partition, record);
    if (!decoded || (format_.key_format == kSchemaFormat && is_other(*decoded))) {
      return decoded.has_value();
    }
    if (may_hint_) {
      constexpr std::uint64_t kRecordsInspected = 100;
      may_hint_ = !hint_if_binary(format_, record) && printed_ < kRecordsInspected;
    }
    const Status printed = output_.print(partition, record, *decoded);
    note_failure(printed);
    cannot_decode_ = !printed.ok();
    ++printed_;
    return printed.ok();
  }

  // A follower waits for an unavailable registry. Any other reader stops before the record.
  std::optional<DecodedFields> decode(const TopicPartition& partition, const RecordView& record) {
    while (schemas_) {
      Result<DecodedFields> decoded = schemas_->decode(partition, record);
      if (decoded.ok()) {
        return *std::move(decoded);
      }
      if (!options_.follow || !is_retriable(decoded.error().code()) || stop_) {
        note_failure(stop_ ? Status() : decoded.status());
        cannot_decode_ = true;
        return std::nullopt;
      }
      output_.flush();
      say("{}: {}; trying again\n", kProgram, decoded.error().message());
      weir::internal::pause_for(kClusterCheckInterval);
    }
    return DecodedFields();
  }

  // Commits positions rather than printed offsets, to move past trailing markers and gaps. After a
  // broken pipe it is unknown what the reader saw, so nothing more is committed.
  Status commit() {
    next_commit_ = system_clock().monotonic() + settings_.auto_commit_interval;
    if (!commits()) {
      return {};
    }
    output_.flush();
    if (out_.broken()) {
      return {};
    }
    WEIR_TRY_ASSIGN(log::ConsumerOffsets offsets, consumer_->positions());
    for (const auto& [partition, first] : unprinted_) {
      offsets[partition] = first;
    }
    std::erase_if(offsets, [this](const auto& entry) {
      const auto known = settled_.find(entry.first);
      return known != settled_.end() && known->second == entry.second.offset;
    });
    if (!offsets.empty()) {
      WEIR_TRY(consumer_->commit(offsets));
    }
    for (const auto& [partition, committed] : offsets) {
      settled_[partition] = committed.offset;
    }
    return {};
  }

  const CommonOptions& common_;
  const ConsumeOptions& options_;
  const log::ConsumerOptions& settings_;
  LogHandle& log_;
  RecordFormat format_ = record_format_of(options_);
  std::optional<SchemaPrinter> schemas_;
  bool cannot_decode_ = false;
  bool lacks_type_ = false;
  MonotonicTime next_type_search_{};
  bool may_hint_;
  bool is_member_ = false;
  ConsumePlan plan_;
  std::optional<internal::SplitKeyWatch> split_keys_;
  Status failure_;  // the first one
  std::unique_ptr<log::Consumer> consumer_;
  ConsumeOutput output_{form_of(common_, options_), format_};
  Output& out_ = output_.stream();
  bool seeks_schemas_ = !format_.is_chosen && (options_.prints_csv || output_.may_be_table());
  std::uint64_t printed_ = 0;
  log::ConsumerOffsets unprinted_;            // the first record that was polled but not printed
  std::map<TopicPartition, Offset> settled_;  // the start position, then the last commit
  MonotonicTime next_commit_ = system_clock().monotonic() + settings_.auto_commit_interval;
  MonotonicTime next_check_ = system_clock().monotonic() + check_interval();
  std::uint64_t printed_at_check_ = 0;
  bool has_started_ = false;
  std::atomic<bool> stop_{false};
};

// A follower waits for an unavailable cluster at its start as it does later.
Status follow_cluster(const CommonOptions& common, const ConsumeOptions& options,
                      const log::ConsumerOptions& settings, Access access) {
  for (;;) {
    const auto log = LogHandle::open(common, access);
    Status status = log.status();
    if (log.ok()) {
      ConsumeRun run(common, options, settings, **log);
      status = run.execute();
      if (!run.may_repeat(status)) {
        return status;
      }
    } else if (!is_retriable(status.error().code())) {
      return status;
    }
    say("{}: {}; trying again\n", kProgram, status.error().message());
    weir::internal::pause_for(kClusterCheckInterval);
  }
}

}  // namespace

int consume(const CommonOptions& common, const ConsumeOptions& options) {
  const Result<log::ConsumerOptions> settings = consumer_options_of(options);
  if (!settings.ok()) {
    return report(kProgram, settings.error());
  }
  if (options.prints_csv && (options.follow || !settings->group_id.empty())) {
    return report(kProgram, Error(Errc::kInvalidArgument,
                                  "-o csv knows its columns only after the last record, so it "
                                  "cannot follow a topic or commit to a group; use `weir export`"));
  }
  const Access access = settings->group_id.empty() ? Access::kRead : Access::kWrite;
  if (options.follow && common.is_cluster()) {
    const Status followed = follow_cluster(common, options, *settings, access);
    return followed.ok() ? kOk : report(kProgram, followed.error());
  }
  return with_log_for_transfer(common, access, [&](LogHandle& log) {
    return ConsumeRun(common, options, *settings, log).execute();
  });
}

}  // namespace weir::cli
