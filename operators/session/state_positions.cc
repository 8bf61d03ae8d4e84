#include "operators/session/state_positions.h"

#include "operators/commit/lane_map_topic.h"
#include "operators/commit/log_scan.h"

#include <weir/runtime/endian.h>
#include <weir/runtime/internal/session_claim.h>
#include <weir/runtime/logger.h>

#include <utility>

namespace weir::internal {
namespace {

constexpr ByteView kPositionHeader = "weir.position";
constexpr ByteView kPositionMapHeader = "weir.position.map";
// Within the first header: topic id | partition | offset | leader epoch | metadata.
constexpr std::size_t kPositionPartitionAt = 16;
constexpr std::size_t kPositionOffsetAt = 20;
constexpr std::size_t kPositionEpochAt = 28;
constexpr std::size_t kPositionMetadataAt = 32;

ByteView bytes_of_id(const Uuid& id) {
  return {reinterpret_cast<const char*>(id.bytes.data()), id.bytes.size()};
}

std::optional<PartitionOffset> position_in(const RecordView& record,
                                           const TopicDescription& input) {
  const ByteView bytes =
      record.headers.last(kPositionHeader).value_or(NullableBytes()).view_or_empty();
  if (bytes.size() < kPositionMetadataAt || !bytes.starts_with(bytes_of_id(input.id))) {
    return std::nullopt;
  }
  Result<CommitMetadata> metadata = decode_commit_metadata(bytes.substr(kPositionMetadataAt));
  if (!metadata.ok()) {
    return std::nullopt;
  }
  if (const std::optional<NullableBytes> map = record.headers.last(kPositionMapHeader)) {
    metadata->lane_map = map->view_or_empty();
    metadata->processors.erase(kLaneMapChecksumEntry);
  }
  return PartitionOffset{
      {input.name, PartitionId(load_be<std::int32_t>(bytes.data() + kPositionPartitionAt))},
      {Offset(load_be<std::int64_t>(bytes.data() + kPositionOffsetAt)),
       LeaderEpoch(load_be<std::int32_t>(bytes.data() + kPositionEpochAt)),
       encode_commit_metadata(*metadata)}};
}

}  // namespace

Headers state_position_headers(const Uuid& topic_id, PartitionId partition,
                               const CommittedOffset& commit, ByteView lane_map) {
  std::string bytes(bytes_of_id(topic_id));
  bytes.resize(kPositionMetadataAt);
  store_be(bytes.data() + kPositionPartitionAt, partition.value());
  store_be(bytes.data() + kPositionOffsetAt, commit.offset.value());
  store_be(bytes.data() + kPositionEpochAt, commit.leader_epoch.value());
  bytes += commit.metadata;
  Headers headers;
  headers.add(kPositionHeader, ByteView(bytes));
  if (!lane_map.empty() && lane_map.size() <= kCommitMetadataBytesMax) {
    headers.add(kPositionMapHeader, lane_map);
  }
  return headers;
}

Result<bool> StatePositions::read(const TopicDescription& input, const TopicPartition& changelog) {
  std::map<TopicPartition, CommittedOffset> found;
  bool has_state = false;
  bool is_current = false;  // the last writer has recorded its position
  const auto note = [&](PartitionId /*partition*/, const RecordView& record) -> Result<bool> {
    has_state = has_state || !record.value.is_null();
    std::optional<PartitionOffset> position = position_in(record, input);
    is_current = position.has_value();
    if (position.has_value()) {
      found[position->first] = std::move(position->second);
    }
    return true;
  };
  WEIR_TRY(scan_committed(log_, changelog, Offset(0), note).status());
  if (has_state && is_current) {
    found.merge(positions_);
    positions_ = std::move(found);
  }
  return has_state;
}

Result<CommittedOffset> StatePositions::resume(const TopicPartition& input,
                                               CommittedOffset position) {
  const Status read = put_lane_map_back(log_, group_, input, position);
  if (!read.ok() && read.error().code() != Errc::kCorrupt) {
    return read.error();
  }
  if (!read.ok()) {
    WEIR_WARN(
        "the offset was reset by another tool and its lane map is lost, so finished records above "
        "the offset are applied to session state twice group={} partition={} offset={}",
        group_, input.to_string(), position.offset.value());
  }
  WEIR_TRY_ASSIGN(CommitMetadata metadata, decode_commit_metadata(position.metadata));
  metadata.processors.erase(kLaneMapChecksumEntry);
  erase_owner_entries(metadata);
  renew_generation(metadata, clock_.now());
  position.metadata = encode_commit_metadata(metadata);
  return position;
}

Result<bool> StatePositions::correct(const TopicPartition& input, const std::string& changelog,
                                     std::optional<CommittedOffset>& committed) {
  if (committed.has_value() && !committed->metadata.empty()) {
    positions_.erase(input);
    return false;
  }
  WEIR_TRY_ASSIGN(const auto states, describe_if_exists(log_.admin(), changelog));
  bool has_state = false;
  // A partition that was added has no commit either, and must not wait for a scan. If the group
  // was deleted, the scan for the first partition of its family has found its position.
  if (states && (committed.has_value() || input.partition.value() < states->partitions)) {
    WEIR_TRY_ASSIGN(const TopicDescription topic, log_.admin().describe_topic(input.topic));
    const PartitionId family(input.partition.value() % states->partitions);
    WEIR_TRY_ASSIGN(has_state, read(topic, {changelog, family}));
  }
  const auto found = positions_.find(input);
  if (found == positions_.end()) {
    if (has_state && committed.has_value()) {
      WEIR_WARN(
          "the offset was set by a tool, and the state of sessions does not record which input it "
          "includes: records that were handled before are applied to it twice group={} "
          "partition={} offset={}",
          group_, input.to_string(), committed->offset.value());
    }
    return false;
  }
  WEIR_TRY_ASSIGN(const CommittedOffset position, resume(input, found->second));
  if (committed.has_value() && committed->offset >= position.offset) {
    committed = move_up(position, *committed);
    return true;
  }
  WEIR_WARN(
      "the offset was moved back or deleted, but the state of sessions already includes the input "
      "up to resume_at, where processing continues; to replay the input, delete the changelog "
      "group={} partition={} resume_at={} changelog={}",
      group_, input.to_string(), position.offset.value(), changelog);
  committed = position;
  return true;
}

}  // namespace weir::internal
