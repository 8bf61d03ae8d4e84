#include "operators/commit/lane_map_topic.h"
#include "operators/commit/log_scan.h"
#include "operators/commit/session_keys.h"

#include <weir/operators/internal/session_offsets.h>
#include <weir/runtime/internal/session_claim.h>
#include <weir/state/serde.h>

#include <fmt/format.h>

#include <algorithm>
#include <unordered_map>

namespace weir::internal {
namespace {

// Empty if there is none. An ordinary consumer may lack the permission for that name, and its group
// need not be a valid part of a topic's name.
Result<std::string> find_session_changelog(Admin& admin, const std::string& group,
                                           const std::string& topic) {
  const Result<TopicDescription> found =
      admin.describe_topic(fmt::format("{}-{}-session-changelog", group, topic));
  if (found.ok()) {
    return found->name;
  }
  if (is_retriable(found.error().code())) {
    return found.error();
  }
  return std::string();
}

Result<bool> has_unmarked_state(Backend& log, const std::string& changelog) {
  std::unordered_map<std::string, bool> is_marked;  // by encoded session
  const auto note = [&](PartitionId /*partition*/, const RecordView& row) -> Result<bool> {
    const ByteView key = row.key.view_or_empty();
    ByteView rest = key;
    if (!is_quarantine_key(key) && take_element(rest).ok() && !rest.empty()) {
      bool& has_mark = is_marked[std::string(key.substr(0, key.size() - rest.size()))];
      has_mark = has_mark || rest.front() == static_cast<char>(SessionKeyKind::kApplied);
    }
    return true;
  };
  WEIR_TRY(scan_live_entries(log, changelog, note).status());
  return std::ranges::any_of(is_marked, [](const auto& session) { return !session.second; });
}

bool has_session_entries(const CommitMetadata& metadata) {
  return !metadata.lane_map.empty() || metadata.processors.contains(kGenerationEntry) ||
         metadata.processors.contains(kLaneMapChecksumEntry);
}

}  // namespace

Status check_sessions_may_replay(Backend& log, const std::string& group, const std::string& topic) {
  WEIR_TRY_ASSIGN(const std::string changelog, find_session_changelog(log.admin(), group, topic));
  if (changelog.empty()) {
    return {};
  }
  WEIR_TRY_ASSIGN(const bool has_state, has_unmarked_state(log, changelog));
  if (!has_state) {
    return {};
  }
  return Error(Errc::kInvalidArgument,
               fmt::format("group {0} has session state in {1}, to which records of {2} would be "
                           "applied twice. Move its offsets only forward, or discard the state "
                           "first: with `weir app reset` for the lanes of an application, or with "
                           "`weir topic delete {1}`. Only a processor that has always run with "
                           "skips_applied can read records again and keep its state",
                           group, changelog, topic));
}

Result<std::string> session_metadata_at(Backend& log, const std::string& group,
                                        const PartitionOffset& current, Offset next) {
  const auto& [partition, committed] = current;
  Result<CommitMetadata> metadata = decode_commit_metadata(committed.metadata);
  if (!metadata.ok() || committed.metadata.empty()) {
    return std::string();
  }
  if (!has_session_entries(*metadata)) {
    WEIR_TRY_ASSIGN(const std::string changelog,
                    find_session_changelog(log.admin(), group, partition.topic));
    if (changelog.empty()) {
      return std::string();
    }
  }
  erase_owner_entries(*metadata);
  if (next < committed.offset) {
    metadata->processors.erase(kLaneMapChecksumEntry);
    return encode_commit_metadata({.processors = std::move(metadata->processors)});
  }
  CommittedOffset kept{committed.offset, kNoLeaderEpoch, encode_commit_metadata(*metadata)};
  if (Status read = put_lane_map_back(log, group, partition, kept); !read.ok()) {
    if (read.error().code() != Errc::kCorrupt) {
      return std::move(read).error();
    }
    // The processor has reported that the map is lost, and offers a reset to accept that.
    metadata->processors.erase(kLaneMapChecksumEntry);
    kept.metadata = encode_commit_metadata(*metadata);
  }
  std::string moved = move_up(kept, {next, kNoLeaderEpoch, {}}).metadata;
  return moved.size() > kCommitMetadataBytesMax && refer_to_earlier_lane_map(*metadata)
             ? encode_commit_metadata(*metadata)
             : moved;
}

}  // namespace weir::internal
