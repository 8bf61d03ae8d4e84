#include "apps/lib/import/core/topic_writer.h"

#include "apps/lib/import/core/history_config.h"
#include "apps/lib/import/core/stale_keys.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/internal/current_metadata.h>
#include <weir/runtime/internal/topic_adoption.h>
#include <weir/runtime/json_text.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <numeric>

namespace weir::importing {

namespace {

// A new topic has no tombstones for the rows that were deleted meanwhile.
constexpr std::string_view kResetReaders =
    "reset the applications that read it with `weir app reset`, and export it and their results "
    "to new tables";
constexpr const char* kCompactionLag = "min.compaction.lag.ms";
// A larger record is amended, so that a commit does not pay for the topics that it leaves alone.
constexpr std::size_t kWholeRecordBytesMax = 4096;
constexpr std::size_t kAmendmentBytesPerRecordByte = 4;

void warn_of_early_compaction(const std::string& topic, const Error& refusal) {
  WEIR_WARN(
      "topic {} lacks {}, so a reader that is behind can miss all but the last record of a key; "
      "the log has refused that setting: {}",
      topic, kCompactionLag, refusal.message());
}

}  // namespace

Error TopicWriter::lost(const std::string& name, std::string_view how) const {
  return {Errc::kOffsetOutOfRange,
          fmt::format("topic {} {}, so it may lack records that import {} has written; start the "
                      "import once with --resync. Unless they were restored with it, {}",
                      name, how, options_.name, kResetReaders)};
}

Status TopicWriter::check_origin(const std::string& name, const Result<TopicDescription>& found) {
  const auto known = record_.topics.find(name);
  if (!found.ok()) {
    return found.error().code() == Errc::kUnknownTopic ? lost(name, "was deleted") : found.error();
  }
  WEIR_TRY_ASSIGN(const TopicOrigin now, TopicOrigin::of(log_.admin(), *found));
  if (known != record_.topics.end() && !now.continues(known->second)) {
    return lost(name, now.has_id_of(known->second) ? "was restored or recovered" : "was recreated");
  }
  record_.topics.try_emplace(name, now);
  return {};
}

// Managed services forbid the lag, and the topic keeps its rows without it.
Result<TopicDescription> TopicWriter::create(TopicSpec spec) {
  Result<TopicDescription> created = log_.admin().create_topic(spec);
  const Errc code = created.ok() ? Errc::kInternal : created.error().code();
  if ((code == Errc::kInvalidConfig || code == Errc::kInvalidArgument) &&
      spec.config.erase(kCompactionLag) > 0) {
    const Error refusal = created.error();
    created = log_.admin().create_topic(spec);
    if (created.ok()) {
      warn_of_early_compaction(spec.name, refusal);
    }
  }
  if (!created.ok() && created.error().code() == Errc::kTopicExists) {
    return Error(Errc::kUnavailable, fmt::format("topic {} is being created", spec.name));
  }
  return created;
}

// A topic with the records of another writer is not altered. One that is not compacted keeps the
// limits that were set on it after the import had begun to fill it.
Status TopicWriter::adopt(const std::string& name, const TopicConfig& config,
                          std::int64_t offsets) {
  using internal::Adoption;
  const bool continues = record_.topics.at(name).records > 0;
  const auto former = former_.find(name);
  const bool is_own =
      offsets == 0 || continues || (former != former_.end() && former->second.records > 0);
  const auto policy = config.find("cleanup.policy");
  const bool is_table = policy != config.end() && policy->second == "compact";
  Adoption adoption = offsets == 0 || is_table ? Adoption::kRequire : Adoption::kCorrect;
  adoption = is_own ? adoption : Adoption::kWarn;
  WEIR_TRY_ASSIGN(auto review, internal::SettingsReview::read(log_.admin(), name, adoption));
  if (review.actual().find("weir.durability") == "memory") {
    return Error(
        Errc::kInvalidConfig,
        fmt::format("topic {0} has weir.durability=memory, and could lose records that the "
                    "source has discarded; run `weir topic alter {0} --config "
                    "weir.durability=fsync`",
                    name));
  }
  review.require_like(config);
  if (continues && review.changes_retention()) {
    WEIR_TRY_ASSIGN(const std::optional<std::string> deleted, review.find_deleted());
    if (deleted && is_table) {
      return Error(Errc::kOffsetOutOfRange,
                   fmt::format("topic {} has lost the records of {} to retention or to a request "
                               "such as `weir topic delete-records`, so it may lack rows; start "
                               "import {} once with --resync, which also corrects the topic's "
                               "settings",
                               name, *deleted, options_.name));
    }
    if (deleted) {
      WEIR_WARN(
          "topic {} has lost the records of {} to retention or to a request such as `weir topic "
          "delete-records`; to import them again, delete the topic and start import {} once with "
          "--resync",
          name, *deleted, options_.name);
    }
  }
  WEIR_TRY(review.apply());
  if (const auto lag = config.find(kCompactionLag); lag != config.end() && offsets == 0 &&
                                                    review.actual().limit(kCompactionLag) == 0 &&
                                                    !review.actual().is_own(kCompactionLag)) {
    const Status altered = log_.admin().alter_topic(name, {*lag}, {});
    if (!altered.ok()) {
      warn_of_early_compaction(name, altered.error());
    }
  }
  return {};
}

Result<bool> TopicWriter::open_topic(const std::string& topic, const TopicConfig& config) {
  amendments_left_ = 0;
  TopicConfig wanted = config;
  Result<TopicDescription> found = log_.admin().describe_topic(topic);
  if (!found.ok() && found.error().code() == Errc::kUnknownTopic &&
      !record_.topics.contains(topic)) {
    WEIR_TRY_ASSIGN(found, create({topic, options_.partitions, config}));
    wanted.erase(kCompactionLag);
  }
  WEIR_TRY(check_origin(topic, found));
  WEIR_TRY_ASSIGN(const auto sink, internal::KeyedTopic::open(writer_->sink(), topic));
  WEIR_TRY_ASSIGN(const std::vector<Offset> ends, end_offsets(topic));
  const std::int64_t offsets = std::transform_reduce(ends.begin(), ends.end(), std::int64_t{0},
                                                     std::plus(), std::mem_fn(&Offset::value));
  TopicOrigin& origin = record_.topics.at(topic);
  if (offsets < origin.records) {
    return lost(topic, "was recreated or truncated");
  }
  WEIR_TRY(adopt(topic, wanted, offsets));
  if (const auto former = former_.extract(topic);
      !former.empty() && former.mapped().records > 0 && offsets == 0) {
    WEIR_WARN("topic {} is new, so its readers keep rows that the source no longer has; {}", topic,
              kResetReaders);
  }
  topics_.insert_or_assign(topic, Topic{sink, &origin});
  return offsets > 0;
}

Status TopicWriter::write(const std::string& topic, const RecordRef& record) {
  auto found = topics_.find(topic);
  if (found == topics_.end()) {
    WEIR_TRY(open_topic(topic, cli::history_config()).status());
    found = topics_.find(topic);
  }
  WEIR_ASSERT(found != topics_.end());
  Topic& to = found->second;
  if (!to.layout) {
    WEIR_TRY_ASSIGN(to.layout, to.sink.layout());
    written_.push_back(found);
  }
  if (uncommitted_ == 0) {
    began_at_ = system_clock().monotonic();
  }
  Status written =
      writer_->write(to.sink.info().handle, to.layout->place(record.key, PartitionId(0)), record);
  if (!written.ok() && written.error().code() == Errc::kRecordTooLarge) {
    constexpr std::size_t kKeyBytesShown = 100;
    return Error(Errc::kRecordTooLarge,
                 fmt::format("the record with the key {}: {}; run `weir topic alter {} --config "
                             "max.message.bytes=N`, and start the import again",
                             json_string(record.key.view_or_empty().substr(0, kKeyBytesShown)),
                             written.error().message(), topic));
  }
  ++to.origin->records;
  ++uncommitted_;
  return written;
}

Result<std::vector<Offset>> TopicWriter::end_offsets(const std::string& topic) {
  WEIR_TRY(uncommitted_ > 0 ? writer_->sink().flush().status() : Status());
  const internal::CurrentMetadata required;
  WEIR_TRY_ASSIGN(const TopicDescription description, log_.admin().describe_topic(topic));
  std::vector<Offset> ends;
  for (std::int32_t i = 0; i < description.partitions; ++i) {
    WEIR_TRY_ASSIGN(const PartitionOffsets at, log_.admin().offsets({topic, PartitionId(i)}));
    ends.push_back(at.high_watermark);
  }
  return ends;
}

Result<std::vector<Offset>> TopicWriter::committed_ends(const std::string& topic) {
  if (uncommitted_ > 0) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("topic {} cannot be swept while records are uncommitted; return a "
                             "position first",
                             topic));
  }
  return end_offsets(topic);
}

Result<std::optional<std::uint32_t>> TopicWriter::sweep(const std::string& topic,
                                                        std::span<const Offset> ends,
                                                        std::uint32_t part, Timestamp time) {
  WEIR_TRY_ASSIGN(const std::vector<Offset> now, committed_ends(topic));
  StaleKeys stale(part);
  WEIR_TRY(stale.find(log_, topic, ends, now));
  for (const std::string& key : stale.keys()) {
    WEIR_TRY(write(topic, {ByteView(key), {}, time, {}}));
  }
  WEIR_ASSERT(uncommitted_ == stale.keys().size());
  return stale.next_part();
}

Result<ImportWriter::Keys> TopicWriter::live_keys(const std::string& topic, std::uint32_t part,
                                                  const std::function<void()>& on_progress) {
  WEIR_TRY_ASSIGN(const std::vector<Offset> ends, committed_ends(topic));
  StaleKeys live(part);
  WEIR_TRY(live.find(log_, topic, ends, ends, on_progress));
  return Keys{{live.keys().begin(), live.keys().end()}, live.next_part()};
}

Result<bool> TopicWriter::forget_if_deleted(const std::string& topic) {
  const Status found = log_.admin().describe_topic(topic).status();
  if (found.ok() || found.error().code() != Errc::kUnknownTopic) {
    return found.ok() ? Result<bool>(false) : found.error();
  }
  // Only the sink of the next attempt can write to a new topic with this name.
  if (topics_.contains(topic)) {
    return Error(Errc::kUnavailable, fmt::format("topic {} was deleted", topic));
  }
  amendments_left_ = 0;
  former_.insert(record_.topics.extract(topic));
  return true;
}

Status TopicWriter::store(const std::string& position) {
  if (amendments_left_ > 0) {
    WEIR_ASSERT(record_.position.size() > kWholeRecordBytesMax);
    const std::string amendment = record_.encode_amendment(position, amended_records_);
    if (amendment.size() < std::min(amendments_left_, record_.position.size())) {
      amendments_left_ -= amendment.size();
      return writer_->amend(amendment);
    }
  }
  record_.position = position;
  amended_records_.clear();
  amendments_left_ =
      position.size() > kWholeRecordBytesMax ? kAmendmentBytesPerRecordByte * position.size() : 0;
  return writer_->commit(record_.encode());
}

Result<std::uint64_t> TopicWriter::commit(const std::string& position) {
  WEIR_ASSERT(uncommitted_ == 0 || !written_.empty());
  for (const auto& written : std::exchange(written_, {})) {
    written->second.layout.reset();
    amended_records_[written->first] = written->second.origin->records;
  }
  if (const Status stored = store(position); !stored.ok()) {
    const Error& error = stored.error();
    return error.code() != Errc::kRecordTooLarge
               ? error
               : Error(error.code(),
                       fmt::format("the position of import {}: {}; run `weir topic alter {} "
                                   "--config max.message.bytes=N`, and start the import again",
                                   options_.name, error.message(),
                                   ImportRecord::place_of(options_.name).topic));
  }
  return std::exchange(uncommitted_, 0);
}

Status TopicWriter::check_topics() {
  for (const auto& [name, topic] : topics_) {
    // The source may have finished with a deleted topic. Otherwise the next write fails.
    const Result<TopicDescription> found = log_.admin().describe_topic(name);
    const bool is_deleted = !found.ok() && found.error().code() == Errc::kUnknownTopic;
    WEIR_TRY(is_deleted ? Status() : check_origin(name, found));
  }
  return {};
}

Error TopicWriter::explain(const Error& error) const {
  const bool is_abort = error.code() == Errc::kFenced || error.code() == Errc::kInvalidTxnState ||
                        error.code() == Errc::kInvalidProducerEpoch;
  if (!is_abort || uncommitted_ == 0 ||
      system_clock().monotonic() - began_at_ < options_.transaction_timeout) {
    return error;
  }
  return {Errc::kInvalidConfig,
          fmt::format("a transaction of import {} took longer than {} s; raise "
                      "--transaction-timeout and the log's transaction.max.timeout.ms, or pass it "
                      "with --resync",
                      options_.name, options_.transaction_timeout / std::chrono::seconds(1))};
}

}  // namespace weir::importing
