#include "operators/upgrade/placement_survey.h"

#include "operators/commit/log_scan.h"
#include "operators/upgrade/changelog_editor.h"

#include <weir/runtime/internal/topic_growth.h>
#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {

bool is_placed_by(Placement placement, ByteView key, PartitionId family, std::int32_t families) {
  const KeyHash hash = placement == Placement::kMurmur2 ? KeyHash::kMurmur2 : KeyHash::kCrc32;
  return placement <= Placement::kCrc32 && place_key(hash, key, families) == family;
}

NullableBytes key_with_state(const PlacementScope::Changelog& changelog, const RecordView& record) {
  if (record.key.is_null() || record.value.is_null()) {
    return {};
  }
  const EntryOwner owner = entry_owner(changelog.kind, changelog.key, record);
  return owner.is_value && has_placement(owner.key) ? owner.key : NullableBytes();
}

void PlacementSurvey::consider(ByteView key, PartitionId family) {
  fits_murmur2_ = fits_murmur2_ && is_placed_by(Placement::kMurmur2, key, family, families_);
  fits_crc32_ = fits_crc32_ && is_placed_by(Placement::kCrc32, key, family, families_);
}

Placement PlacementSurvey::placement(Placement least) const {
  if (least == Placement::kMurmur2 && fits_murmur2_) {
    return Placement::kMurmur2;
  }
  return least <= Placement::kCrc32 && fits_crc32_ ? Placement::kCrc32 : Placement::kCustom;
}

Status PlacementSurvey::read_changelog(const PlacementScope::Changelog& changelog,
                                       PartitionId partition, std::int64_t offsets_max) {
  const TopicPartition name{changelog.topic, partition};
  WEIR_TRY_ASSIGN(const PartitionOffsets offsets, log_.admin().offsets(name));
  changelog_ends_[name] = offsets.last_stable;
  const Offset from(offsets.last_stable.value() - offsets_max);
  const auto add = [&](PartitionId /*partition*/, const RecordView& record) -> Result<bool> {
    if (const NullableBytes key = key_with_state(changelog, record); !key.is_null()) {
      consider(key.view(), partition);
      const PartitionId first = keys_.claim(key.view(), partition);
      if (first != partition && split_.empty() &&
          scope_.keys != PlacementScope::Keys::kOfProcessor) {
        split_ = fmt::format("key {} has state in partitions {} and {} of {}", json_bytes(key),
                             first.value(), partition.value(), changelog.topic);
      }
    }
    return !keys_.is_full();
  };
  WEIR_TRY_ASSIGN(const bool has_room, scan_live_partition(log_, name, from, add));
  is_complete_ = is_complete_ && has_room && from <= offsets.log_start;
  return {};
}

Status PlacementSurvey::read_state(std::int64_t offsets_max) {
  for (const PlacementScope::Changelog& changelog : scope_.changelogs) {
    WEIR_TRY_ASSIGN(const auto topic, describe_if_exists(log_.admin(), changelog.topic));
    for (std::int32_t p = 0; topic && p < std::min(topic->partitions, families_); ++p) {
      WEIR_TRY(read_changelog(changelog, PartitionId(p), offsets_max / families_));
    }
  }
  state_keys_ = keys_.size();
  return {};
}

// The offsets are read before the state, so that a commit in between hides no key.
Status PlacementSurvey::read_state_and_input(std::int64_t offsets_max, Placement admitted) {
  std::map<TopicPartition, Offset> uncommitted;
  for (const std::string& topic : scope_.topics) {
    WEIR_TRY_ASSIGN(const std::vector<Offset> from,
                    resume_offsets(log_.admin(), scope_.group, topic,
                                   uncommitted_start(scope_.auto_offset_reset)));
    std::int32_t p = 0;
    for (const Offset offset : from) {
      uncommitted[{topic, PartitionId(p++)}] = offset;
    }
  }
  WEIR_TRY(read_state(offsets_max));
  std::int64_t remaining = 0;
  const auto add = [&](PartitionId partition, const RecordView& record) -> Result<bool> {
    const PartitionId family(partition.value() % families_);
    if (has_placement(record.key) && is_placed_by(admitted, record.key.view(), family, families_)) {
      consider(record.key.view(), family);
      keys_.claim(record.key.view(), family);
    }
    return --remaining > 0;
  };
  for (const auto& [partition, from] : uncommitted) {
    remaining = offsets_max / families_;
    WEIR_TRY(scan_committed(log_, partition, from, add).status());
  }
  return {};
}

}  // namespace weir::internal
