#include "operators/join/global_replica.h"

#include "operators/commit/guarantee.h"
#include "operators/commit/state_directory.h"
#include "operators/task/byte_fields.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/logger.h>
#include <weir/state/checkpoint_validity.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {
namespace {

constexpr std::chrono::milliseconds kGlobalLoadPoll(100);
constexpr std::int64_t kGlobalLoadWaitMsMin = 10'000;
constexpr std::chrono::seconds kGlobalTopicCheck(1);

Error global_topic_lost(const std::string& topic, std::string_view cause) {
  return {
      Errc::kInvalidConfig,
      fmt::format("topic {} was deleted or truncated ({}); restart the application to reload it",
                  topic, cause)};
}

}  // namespace

TopicPartition GlobalReplica::partition(std::size_t index) const {
  return {table_.topic, PartitionId(static_cast<std::int32_t>(index))};
}

Status GlobalReplica::open_store(state::CheckpointDatabase* database) {
  const std::string& name = table_.store.name;
  if (database != nullptr) {
    WEIR_TRY_ASSIGN(saved_rows_, database->open_store(name + ".global"));
    WEIR_TRY_ASSIGN(saved_offsets_, database->open_store(name + ".global.offsets"));
  }
  state::StoreOptions store{
      .name = name,
      .mode = store_mode_of(options_),
      .hot_bytes_max = static_cast<std::size_t>(options_.store_hot_max_bytes)};
  WEIR_TRY_ASSIGN(store_, state::KeyValueStore::open(store, saved_rows_.get(),
                                                     &environment_.executor, environment_.clock));
  writer_ = std::make_unique<GlobalStoreWriter>(
      table_, *store_, error_policies_of(options_).deserialization, &serdes_);
  if (plan_ != nullptr) {
    writer_->report_to(*plan_);
  }
  if (!writer_->keys_have_schema_ids()) {
    return {};
  }
  store.name = name + ".global.deletions";
  if (database != nullptr) {
    WEIR_TRY_ASSIGN(saved_deletions_, database->open_store(store.name));
  }
  WEIR_TRY_ASSIGN(deletions_,
                  state::KeyValueStore::open(store, saved_deletions_.get(), &environment_.executor,
                                             environment_.clock));
  return {};
}

std::vector<state::KeyValueStore*> GlobalReplica::stores() const {
  std::vector all{store_.get(), deletions_.get()};
  std::erase(all, nullptr);
  return all;
}

Result<bool> GlobalReplica::resume_from_checkpoint(std::int32_t partitions) {
  WEIR_ASSERT(positions_.empty());
  WEIR_TRY_ASSIGN(auto position, saved_offsets_->position());
  WEIR_TRY_ASSIGN(const auto offsets, saved_offsets_->get(table_.topic));
  if (!position.has_value() || !offsets.has_value() || !store_->position().has_value()) {
    return false;
  }
  ByteFieldReader fields(*offsets);
  const auto count = fields.number<std::int32_t>();
  fields.require(count <= partitions &&
                 fields.with_length().view_or_empty() == table_.store.layout.key &&
                 fields.with_length().view_or_empty() == table_.store.layout.value);
  while (fields.is_valid() && std::ssize(positions_) < count) {
    position->next_offset = Offset(fields.number<std::int64_t>());
    position->leader_epoch = LeaderEpoch(fields.number<std::int32_t>());
    WEIR_TRY_ASSIGN(const state::ChangelogFacts facts,
                    state::changelog_facts(log_.admin(), partition(positions_.size()), position,
                                           false, environment_.clock.now()));
    const state::CheckpointDecision decision = state::judge_checkpoint(position, facts);
    if (decision.verdict != state::CheckpointVerdict::kValid) {
      WEIR_WARN("global store is rebuilt from its topic store={} reason=\"{}\"", table_.store.name,
                decision.reason);
      return false;
    }
    positions_.push_back(*position);
  }
  const bool is_valid = fields.is_valid();
  grown_from_ = is_valid ? fields.number<std::int32_t>() : 0;  // 0 if it is absent
  return is_valid;
}

Status GlobalReplica::load(state::CheckpointDatabase* database) {
  const Result<TopicDescription> topic = log_.admin().describe_topic(table_.topic);
  if (!topic.ok() && topic.error().code() == Errc::kUnknownTopic) {
    return Error(Errc::kUnknownTopic,
                 fmt::format("topic {} does not exist; create it and start the application again",
                             table_.topic));
  }
  WEIR_TRY(topic.status());
  WEIR_TRY(open_store(database));
  if (database != nullptr) {
    WEIR_TRY_ASSIGN(const bool resumes, resume_from_checkpoint(topic->partitions));
    if (!resumes) {
      positions_.clear();
      WEIR_TRY(saved_offsets_->clear());
      for (state::KeyValueStore* store : stores()) {
        WEIR_TRY(store->clear());
      }
    }
  }
  for (state::KeyValueStore* store : stores()) {
    WEIR_TRY(store->warm());
  }
  WEIR_TRY(add_partitions());
  return catch_up();
}

// A growth by other tools leaves no record. But any growth by a multiple moves keys only from a
// partition to one with more than twice its number, so the higher partitions wait for the lower.
Status GlobalReplica::catch_up() {
  const std::int64_t wait_ms_max = std::max(options_.task_timeout_ms, kGlobalLoadWaitMsMin);
  for (std::size_t i = 0; i < positions_.size(); ++i) {
    WEIR_TRY_ASSIGN(const PartitionOffsets log, log_.admin().offsets(partition(i)));
    last_read_ = 2 * i;
    const Offset end = reads_committed(options_) ? log.last_stable : log.high_watermark;
    for (std::int64_t waited_ms = 0; positions_[i].next_offset < end;) {
      const std::vector<state::StorePosition> before = positions_;
      WEIR_TRY(poll(kGlobalLoadPoll));
      waited_ms = before == positions_ ? waited_ms + kGlobalLoadPoll.count() : 0;
      if (waited_ms > wait_ms_max) {
        return Error(
            Errc::kTimedOut,
            fmt::format("{} returned no records for {} ms; check that {}", partition(i).to_string(),
                        wait_ms_max,
                        source_->is_held(static_cast<std::uint32_t>(i))
                            ? "the topic's growth has finished and no earlier transaction is open"
                            : "it is available"));
      }
    }
  }
  last_read_ = SIZE_MAX;
  return {};
}

Status GlobalReplica::add_partitions() {
  WEIR_TRY_ASSIGN(const TopicDescription topic, log_.admin().describe_topic(table_.topic));
  if (!positions_.empty() && positions_.front().changelog_topic_id != topic.id) {
    return global_topic_lost(table_.topic, "its id has changed");
  }
  if (const auto known = static_cast<std::int32_t>(positions_.size());
      known > 0 && known < topic.partitions) {
    grown_from_ = grown_from_ > 0 ? grown_from_ : known;
    if (topic.partitions % known != 0) {
      WEIR_WARN(
          "the topic of a global table grew by no multiple, so a key can get an older value; fill "
          "a new topic, and use `weir topic grow` to add partitions topic={} from={} to={}",
          table_.topic, known, topic.partitions);
    }
  }
  while (std::ssize(positions_) < topic.partitions) {
    WEIR_TRY_ASSIGN(const state::ChangelogFacts facts,
                    state::changelog_facts(log_.admin(), partition(positions_.size()), std::nullopt,
                                           false, environment_.clock.now()));
    positions_.push_back({.changelog_topic_id = topic.id,
                          .next_offset = facts.log_start,
                          .restored = facts.restored});
    source_.reset();
  }
  if (deletions_ != nullptr && topic.partitions > 1) {
    writer_->order_by_time(*deletions_);
  }
  next_topic_check_ = environment_.clock.monotonic() + kGlobalTopicCheck;
  return {};
}

Status GlobalReplica::open_source() {
  std::vector<Offset> starts(positions_.size());
  std::ranges::transform(positions_, starts.begin(), &state::StorePosition::next_offset);
  WEIR_TRY_ASSIGN(source_,
                  GrowthSource::open(log_, table_.topic, starts,
                                     {.source = {.read_committed = reads_committed(options_)},
                                      .known_partitions = grown_from_,
                                      .clock = &environment_.clock}));
  return {};
}

Status GlobalReplica::read(Duration timeout) {
  if (source_ == nullptr || environment_.clock.monotonic() >= next_topic_check_) {
    WEIR_TRY(add_partitions());
  }
  if (source_ == nullptr) {
    WEIR_TRY(open_source());
  }
  for (std::uint32_t i = 0; i < positions_.size(); ++i) {
    i <= last_read_ ? source_->resume(i) : source_->pause(i);
  }
  WEIR_TRY_ASSIGN(const std::vector<RecordBlock> blocks, source_->poll(timeout));
  for (const RecordBlock& block : blocks) {
    WEIR_TRY(block.status);
    WEIR_ASSERT(block.assignment < positions_.size());
    WEIR_TRY(writer_->apply(partition(block.assignment).partition, block.records));
    positions_[block.assignment].next_offset = block.next_offset;
    positions_[block.assignment].leader_epoch = block.leader_epoch;
  }
  grown_from_ = source_->holds_partitions() ? grown_from_ : 0;
  WEIR_TRY(deletions_ == nullptr ? Status() : deletions_->poll_checkpoint());
  return store_->poll_checkpoint();
}

Status GlobalReplica::poll(Duration timeout) {
  Status polled = read(timeout);
  if (!polled.ok()) {
    source_.reset();
    for (state::KeyValueStore* store : stores()) {
      store->roll_back();
    }
    const Errc code = polled.error().code();
    if (code == Errc::kUnknownTopic || code == Errc::kOffsetOutOfRange) {
      return global_topic_lost(table_.topic, polled.error().message());
    }
  }
  return polled;
}

Status GlobalReplica::checkpoint() {
  if (saved_offsets_ == nullptr || positions_ == saved_positions_) {
    return {};
  }
  WEIR_ASSERT(!positions_.empty() && positions_.size() >= saved_positions_.size());
  WEIR_TRY(schemas_.record());  // no Committer sees these rows
  for (state::KeyValueStore* store : stores()) {
    store->wait_checkpoint().ignore("the next checkpoint includes the keys of a failed one");
    WEIR_TRY(store->begin_checkpoint());
    WEIR_TRY(store->wait_checkpoint());
  }
  std::string offsets;
  append_number(static_cast<std::int32_t>(positions_.size()), offsets);
  append_with_length(ByteView(table_.store.layout.key), offsets);
  append_with_length(ByteView(table_.store.layout.value), offsets);
  for (const state::StorePosition& position : positions_) {
    append_number(position.next_offset.value(), offsets);
    append_number(position.leader_epoch.value(), offsets);
  }
  if (grown_from_ > 0) {
    append_number(grown_from_, offsets);
  }
  state::StorePosition first = positions_.front();
  first.time = environment_.clock.now();
  WEIR_TRY(saved_offsets_->write({{table_.topic, ByteView(offsets)}}, first));
  WEIR_TRY(saved_offsets_->flush());
  saved_positions_ = positions_;
  return {};
}

}  // namespace weir::internal
