#include "apps/weir/topic_mirror.h"

#include "apps/lib/import/core/history_config.h"
#include "apps/weir/mirror_growth.h"
#include "apps/weir/mirror_placement.h"
#include "apps/weir/mirror_target.h"

#include <weir/operators/internal/gaps.h>
#include <weir/runtime/internal/current_metadata.h>
#include <weir/runtime/internal/topic_adoption.h>
#include <weir/runtime/murmur2.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::cli {
namespace {

constexpr Duration kMirrorCommitInterval = std::chrono::milliseconds(200);
constexpr const char* kFutureLimit = "message.timestamp.after.max.ms";

// Retention and timestamp settings are not inherited, because they could delete, reject or restamp
// copied records. Replication and storage settings belong to the target.
Result<TopicConfig> config_of_copy(const MirrorContext& context, const TopicDescription& source) {
  TopicConfig config = context.config;
  config.merge(history_config());
  config.emplace("message.timestamp.type", "CreateTime");
  config.emplace(kFutureLimit, std::to_string(INT64_MAX));
  for (const char* name :
       {"compression.type", "delete.retention.ms", "min.compaction.lag.ms", "weir.ordered"}) {
    if (const auto found = source.config.find(name); found != source.config.end()) {
      config.insert(*found);
    }
  }
  // These two matter even if they come from a broker's defaults.
  const auto settings = context.source.admin().topic_settings(source.name);
  if (!settings.ok() && settings.error().code() == Errc::kUnauthorized) {
    if (!context.quiet) {
      say("{}: warning: the copy of {} does not inherit its settings, which need the "
          "DescribeConfigs permission; set them with `weir topic alter`\n",
          kProgram, source.name);
    }
    return config;
  }
  WEIR_TRY(settings.status());
  for (const TopicSetting& setting : *settings) {
    if (setting.name == "cleanup.policy" || setting.name == "max.message.bytes") {
      config.emplace(setting.name, setting.value);
    }
  }
  return config;
}

Result<TopicDescription> create_copy(const MirrorContext& context, const TopicDescription& source) {
  TopicSpec spec{
      context.target_name(source.name), context.options.partitions.value_or(source.partitions), {}};
  WEIR_TRY_ASSIGN(spec.config, config_of_copy(context, source));
  Result<TopicDescription> created = context.target.admin().create_topic(spec);
  if (!created.ok() && created.error().code() == Errc::kInvalidConfig &&
      !context.config.contains(kFutureLimit)) {
    spec.config.erase(kFutureLimit);  // unknown before Kafka 3.6
    return context.target.admin().create_topic(spec);
  }
  return created;
}

Result<std::vector<PartitionOffsets>> offsets_of_topic(Admin& admin,
                                                       const TopicDescription& topic) {
  std::vector<TopicPartition> partitions;
  partitions.reserve(static_cast<std::size_t>(topic.partitions));
  for (std::int32_t i = 0; i < topic.partitions; ++i) {
    partitions.push_back({topic.name, PartitionId(i)});
  }
  return admin.list_partition_offsets(partitions);
}

// An upper bound on the number of records that were ever written to the topic.
Result<std::int64_t> sum_of_end_offsets(Admin& admin, const TopicDescription& topic) {
  std::int64_t sum = 0;
  WEIR_TRY_ASSIGN(const auto all, offsets_of_topic(admin, topic));
  for (const PartitionOffsets& at : all) {
    sum += at.high_watermark.value();
  }
  return sum;
}

// A topic that has records may be in use as it is.
Status adopt_copy(const MirrorContext& context, const TopicDescription& source,
                  const TopicDescription& target) {
  MirrorContext silent = context;
  silent.quiet = true;
  WEIR_TRY_ASSIGN(const TopicConfig config, config_of_copy(silent, source));
  WEIR_TRY_ASSIGN(const std::int64_t offsets, sum_of_end_offsets(context.target.admin(), target));
  return internal::adopt_topic(
      context.target.admin(), target.name, config,
      offsets == 0 ? internal::Adoption::kCorrect : internal::Adoption::kWarn);
}

// Records that were placed by the count of `target` must be copied again if they may have missed
// the cuts of a later growth.
Status check_not_sealed(Admin& admin, const TopicDescription& target) {
  const internal::CurrentMetadata required;
  Result<TopicDescription> now = admin.describe_topic(target.name);
  const auto growth =
      internal::TopicGrowth::parse(now.ok() ? now->config[internal::kGrowthSetting] : "");
  const auto is_sealed_since = [&target](const internal::GrowthStep& step) {
    return step.to > target.partitions && step.phase != internal::GrowthPhase::kAnnounced;
  };
  if (growth.ok() && std::ranges::any_of(growth->steps, is_sealed_since)) {
    return Error(Errc::kUnavailable, fmt::format("target topic {} is growing", target.name));
  }
  return {};
}

}  // namespace

Result<std::unique_ptr<TopicMirror>> TopicMirror::open(const MirrorContext& context,
                                                       const std::string& topic) {
  std::unique_ptr<TopicMirror> self(new TopicMirror(context));
  WEIR_TRY_ASSIGN(self->source_, context.source.admin().describe_topic(topic));
  WEIR_TRY(self->prepare_target());
  self->origins_ = std::make_unique<MirrorOrigins>(
      context.source, TopicIdentity{context.source_cluster_id, topic, self->source_.id});
  WEIR_TRY(self->check_origins());
  self->may_compress_ = !context.options.compression.has_value();
  WEIR_TRY(self->open_writer(context.compression));
  WEIR_TRY(self->choose_position());
  WEIR_TRY(self->check_target());
  MirrorPosition& position = self->position_;
  self->checks_partitioner_ = position.key_partitions > 1 && !position.uses_modulo &&
                              position.key_delimiter.empty() && self->source_.partitions > 1 &&
                              context.options.partition_by.empty();
  WEIR_TRY_ASSIGN(self->tombstones_,
                  TombstoneGuard::open(context.source.admin(), self->source_, position.tombstones));
  WEIR_TRY(self->start_reading(position.partitions.empty() ? context.from_time : std::nullopt));
  position.origins = self->origins_->all();
  position.is_clean = false;
  WEIR_TRY(self->commit());
  // Of two opposite mirrors that start together, at least one sees the other's position now.
  WEIR_TRY(self->check_origins());
  return self;
}

Status TopicMirror::check_origins() {
  WEIR_TRY(origins_->update());
  return origins_->check_no_cycle({context_.target_cluster_id, target_.name, target_.id},
                                  context_.target, target_);
}

Status TopicMirror::open_writer(Compression compression) {
  WEIR_TRY_ASSIGN(writer_,
                  MirrorWriter::open(context_.target, target_.name, position_key(), compression));
  return {};
}

Status TopicMirror::prepare_target() {
  Result<TopicDescription> found =
      context_.target.admin().describe_topic(context_.target_name(source_.name));
  if (!found.ok() && found.error().code() == Errc::kUnknownTopic) {
    found = create_copy(context_, source_);
  } else if (found.ok()) {
    WEIR_TRY(adopt_copy(context_, source_, *found));
  }
  WEIR_TRY_ASSIGN(target_, std::move(found));
  if (context_.options.partitions.value_or(target_.partitions) != target_.partitions) {
    warn(
        fmt::format("the topic exists and keeps its partition count of {}; --partitions applies "
                    "only to new topics",
                    target_.partitions));
  }
  if (target_.config["message.timestamp.type"] == "LogAppendTime") {
    warn("message.timestamp.type=LogAppendTime replaces the timestamps of copied records");
  }
  return {};
}

Status TopicMirror::choose_position() {
  WEIR_TRY_ASSIGN(
      auto saved,
      load_mirror_position(context_.target, target_.name + kMirrorPositionSuffix, position_key()));
  WEIR_TRY_ASSIGN(const std::int64_t offsets, sum_of_end_offsets(context_.target.admin(), target_));
  WEIR_TRY_ASSIGN(const auto history, internal::history_of(context_.source.admin(), source_.name));
  // A position outlives a deleted target, and does not apply to its successor.
  if (saved && offsets > 0 &&
      (saved->target_id == target_.id || saved->target_id.is_zero() || target_.id.is_zero())) {
    position_ = *std::move(saved);
    return check_resumed_position(offsets, history);
  }
  if (offsets > 0 && !context_.options.append) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("target topic {} has records that this mirror did not write; choose "
                             "another --to-topic, or add --append to copy after them",
                             target_.name));
  }
  position_.source_id = source_.id;
  position_.history = history;
  position_.target_id = target_.id;
  choose_placement(context_.options, source_.partitions, target_.partitions, position_);
  return {};
}

Status TopicMirror::check_resumed_position(std::int64_t target_offsets,
                                           std::optional<internal::HistoryId> history) {
  if (target_offsets < position_.records || target_.partitions < position_.key_partitions) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("target topic {} was recreated or truncated after {} records were "
                             "copied; delete it to start over",
                             target_.name, position_.records));
  }
  WEIR_TRY(check_source(history));
  WEIR_TRY(check_placement(context_.options, position_));
  if (!position_.is_clean) {
    warn(
        "the previous run was interrupted and may have left aborted records; read the topic with "
        "isolation.level=read_committed to skip them");
  }
  return {};
}

Status TopicMirror::check_source(std::optional<internal::HistoryId> history) {
  WEIR_TRY_ASSIGN(const auto found, compare_with_source(position_, context_.source, source_));
  if (found == internal::Continuity::kDiverged) {
    return Error(
        Errc::kInvalidArgument,
        fmt::format(
            "the source was recreated or truncated, or is in another log than before; delete "
            "target topic {} to start over, or add to it with --append and a new --mirror-id",
            target_.name));
  }
  if (found == internal::Continuity::kUnknown && history &&
      *history != position_.history.value_or(internal::kFirstHistory)) {
    const std::string doubt =
        "the source may have used offsets again after a restore or an unclean election, and the "
        "last copied record is not available for comparison";
    // Without a stored history, the position may well be newer than the restore.
    if (position_.history && !context_.options.accept_loss) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("{}; delete target topic {} to start over, or add --accept-loss",
                               doubt, target_.name));
    }
    warn(doubt);
  }
  position_.history = history ? history : position_.history;
  return {};
}

// After a refusal, close() must still save the state that the next run refuses too.
Status TopicMirror::check_target() {
  MirrorPosition examined = position_;
  WEIR_TRY_ASSIGN(const TargetDoubt doubt,
                  reexamine_target(context_.target.admin(), target_, examined));
  if (doubt.kind != TargetDoubt::Kind::kNone) {
    const std::string problem = doubt.cause + ", so the copy may lack records or repeat some";
    if (doubt.kind == TargetDoubt::Kind::kLoss && !context_.options.accept_loss) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("{}; delete target topic {} to start over, or add --accept-loss",
                               problem, target_.name));
    }
    warn(problem);
  }
  position_ = std::move(examined);
  return {};
}

Status TopicMirror::start_reading(std::optional<Timestamp> from_time) {
  WEIR_TRY_ASSIGN(internal::GrownTopic grown,
                  internal::describe_growth(context_.source, source_.name));
  grown.partitions = source_.partitions;
  WEIR_TRY(adapt_to_growth(grown, context_.target, target_.name, position_,
                           [this](const std::string& message) { warn(message); }));
  WEIR_TRY_ASSIGN(target_, context_.target.admin().describe_topic(target_.name));
  WEIR_TRY(writer_->refresh_topic());
  const std::int32_t first_added =
      std::min(grown.growth.steps.empty() ? source_.partitions : grown.growth.steps.front().from,
               position_.grown_from > 0 ? position_.grown_from : source_.partitions);
  checks_partitioner_ =
      checks_partitioner_ && !position_.key_hash && first_added == source_.partitions;
  WEIR_TRY_ASSIGN(std::vector<Offset> ends, start_partitions(from_time));
  const MirrorReader::Options options{
      .merges = position_.key_partitions > 0,
      .follows = context_.options.follow,
      .known_partitions = position_.grown_from,
      .first_added = first_added,
      .check_gap = [this](PartitionId partition, Offset gap) { return check_gap(partition, gap); }};
  WEIR_TRY_ASSIGN(reader_, MirrorReader::open(context_.source, source_.name, position_.partitions,
                                              std::move(ends), options));
  return {};
}

// Gives every partition of the source a position, and returns their ends.
Result<std::vector<Offset>> TopicMirror::start_partitions(std::optional<Timestamp> from_time) {
  Admin& admin = context_.source.admin();
  const Timestamp now = system_clock().now();
  WEIR_TRY_ASSIGN(const auto all, offsets_of_topic(admin, source_));
  while (!position_.partitions.empty() && position_.partitions.size() < all.size()) {
    position_.partitions.push_back({Offset(0)});
    tombstones_->add_later_partition();
  }
  std::vector<Offset> ends;
  for (std::int32_t i = 0; i < source_.partitions; ++i) {
    const TopicPartition partition{source_.name, PartitionId(i)};
    const PartitionOffsets& at = all[ends.size()];
    ends.push_back(at.last_stable);
    if (i < std::ssize(position_.partitions)) {
      WEIR_TRY(skip_deleted(partition, at.log_start));
      continue;
    }
    WEIR_TRY(tombstones_->add_partition(at.last_stable, now));
    if (from_time) {
      WEIR_TRY_ASSIGN(const auto found, admin.offset_for_time(partition, *from_time));
      position_.partitions.push_back({found.value_or(at.last_stable)});
    } else {
      position_.partitions.push_back({at.log_start});
    }
  }
  tombstones_->note_ends(ends, now);
  return ends;
}

Status TopicMirror::skip_deleted(const TopicPartition& partition, Offset log_start) {
  Offset& next = position_.partitions[static_cast<std::size_t>(partition.partition.value())].next;
  if (next >= log_start) {
    return {};
  }
  const std::string loss =
      internal::deleted_offsets(partition, next, log_start) + " before they were copied";
  if (!context_.options.accept_loss) {
    return Error(Errc::kOffsetOutOfRange, loss + "; add --accept-loss to continue after them");
  }
  warn(loss);
  next = log_start;
  return {};
}

Status TopicMirror::check_gap(PartitionId partition, Offset gap) {
  WEIR_TRY_ASSIGN(const auto finding, tombstones_->check(partition, gap));
  if (!finding) {
    return {};
  }
  if (finding->stops && !context_.options.accept_loss) {
    missed_tombstones_ = true;
    return Error(Errc::kOffsetOutOfRange,
                 fmt::format("{}; delete target topic {} to start over, or add --accept-loss",
                             finding->message, target_.name));
  }
  if (!std::exchange(warned_of_tombstones_, true)) {
    warn(finding->message + "; raise delete.retention.ms of the source to prevent this");
  }
  return context_.options.accept_loss ? tombstones_->accept(partition) : Status();
}

Status TopicMirror::note_source_ends() {
  const Timestamp now = system_clock().now();
  WEIR_TRY_ASSIGN(const auto all, offsets_of_topic(context_.source.admin(), source_));
  std::vector<Offset> ends(all.size());
  std::ranges::transform(all, ends.begin(), &PartitionOffsets::last_stable);
  tombstones_->note_ends(ends, now);
  return {};
}

Status TopicMirror::refresh() {
  WEIR_TRY_ASSIGN(const TopicDescription now, context_.source.admin().describe_topic(source_.name));
  if (now.id != source_.id) {
    return Error(Errc::kUnknownTopic,
                 "the source was deleted and recreated; delete the target topic to start over");
  }
  WEIR_TRY(check_origins());
  WEIR_TRY(check_target());
  tombstones_->update_settings(now.config);
  if (tombstones_->may_compact()) {
    WEIR_TRY(note_source_ends());
  }
  if (auto origins = origins_->all(); origins != position_.origins || tombstones_->needs_commit()) {
    position_.origins = std::move(origins);
    WEIR_TRY(commit());
  }
  return {};
}

Status TopicMirror::follow_growth() {
  WEIR_TRY_ASSIGN(const TopicDescription target,
                  context_.target.admin().describe_topic(target_.name));
  bool has_grown = target.id == target_.id && target.partitions > target_.partitions;
  if (context_.options.follow) {
    WEIR_TRY_ASSIGN(TopicDescription source, context_.source.admin().describe_topic(source_.name));
    if (source.id == source_.id && source.partitions > source_.partitions) {
      source_ = std::move(source);
      has_grown = true;
    }
  }
  if (!has_grown) {
    return {};
  }
  WEIR_TRY(commit());
  WEIR_TRY(start_reading(std::nullopt));
  return commit();
}

Result<std::uint64_t> TopicMirror::step(Duration timeout) {
  WEIR_TRY(follow_growth());
  Result<std::uint64_t> copied = copy_and_commit(timeout);
  if (!copied.ok() && copied.error().code() == Errc::kInvalidRecord) {
    WEIR_TRY(check_not_sealed(context_.target.admin(), target_));  // with weir.ordered
  }
  if (copied.ok() && !context_.options.follow && is_caught_up()) {
    WEIR_TRY(check_target());
  }
  return copied;
}

Result<std::uint64_t> TopicMirror::copy_and_commit(Duration timeout) {
  WEIR_TRY_ASSIGN(const auto history, internal::history_of(context_.source.admin(), source_.name));
  if (history && history != position_.history) {
    WEIR_TRY(commit());
    WEIR_TRY(check_source(history));
    WEIR_TRY(start_reading(std::nullopt));  // drops what was fetched from the former history
    WEIR_TRY(commit());
  }
  const std::int64_t before = position_.records;
  WEIR_TRY_ASSIGN(bool arrived, read(timeout));
  if (!arrived && position_.records == before) {
    return std::uint64_t{0};
  }
  const MonotonicTime deadline = system_clock().monotonic() + kMirrorCommitInterval;
  while (arrived && system_clock().monotonic() < deadline) {
    WEIR_TRY_ASSIGN(arrived, read(std::chrono::milliseconds(is_caught_up() ? 0 : 20)));
  }
  WEIR_TRY(check_not_sealed(context_.target.admin(), target_));
  WEIR_TRY(commit());
  return static_cast<std::uint64_t>(position_.records - before);
}

// The source limits the size of compressed batches, so a record may fit only when compressed.
Result<bool> TopicMirror::read(Duration timeout) {
  Result<bool> arrived = reader_->read(
      timeout, [this](PartitionId from, const RecordView& record) { return copy(from, record); });
  if (arrived.ok() || arrived.error().code() != Errc::kRecordTooLarge ||
      !std::exchange(may_compress_, false)) {
    return arrived;
  }
  WEIR_TRY(commit());
  WEIR_TRY(open_writer({.codec = Codec::kZstd, .level = {}}));
  WEIR_TRY(writer_->refresh_topic());
  warn("a record is too large without compression; continuing with --compression zstd");
  return true;
}

Status TopicMirror::copy(PartitionId from, const RecordView& record) {
  if (checks_partitioner_ && !record.key.is_null() &&
      partition_for_key(record.key.view(), source_.partitions) != from) {
    checks_partitioner_ = false;
    warn(fmt::format(
        "offset {} of {}-{} is not where the default partitioner (murmur2) puts its key, so "
        "hashing "
        "keys may separate records that belong together; to keep them together, delete the copy "
        "and use --partition-by partition or --key-delimiter; --partition-by key hides this "
        "warning",
        record.offset.value(), source_.name, from.value()));
  }
  if (const Status written = writer_->write(target_partition(position_, from, record.key), record);
      !written.ok()) {
    return explain_rejection(written.error(), record);
  }
  ++position_.records;
  return {};
}

Error TopicMirror::explain_rejection(const Error& error, const RecordView& record) const {
  std::string advice;
  if (error.code() == Errc::kRecordTooLarge) {
    advice = fmt::format(
        "try another --compression, or run `weir topic alter {} --config "
        "max.message.bytes=N` on the target",
        target_.name);
  } else if (error.code() == Errc::kInvalidRecord && record.key.is_null()) {
    advice = fmt::format(
        "run `weir topic alter {} --config cleanup.policy=delete` on the target, "
        "repeat this command, and then restore the policy",
        target_.name);
  } else {
    return error;
  }
  return {error.code(),
          fmt::format("the target rejects the record ({}); {}", error.message(), advice)};
}

Status TopicMirror::commit() {
  const std::vector<MirrorPosition::Partition> read = reader_->positions();
  std::ranges::copy(read, position_.partitions.begin());
  if (read.size() == position_.partitions.size() && !reader_->holds_partitions()) {
    position_.grown_from = 0;
  }
  tombstones_->advance(position_.partitions);
  return writer_->commit(position_);
}

Status TopicMirror::close() {
  position_.is_clean = true;
  return commit();
}

void TopicMirror::warn(const std::string& message) const {
  if (!context_.quiet) {
    say("{}: warning: target {}: {}\n", kProgram, target_.name, message);
  }
}

}  // namespace weir::cli
