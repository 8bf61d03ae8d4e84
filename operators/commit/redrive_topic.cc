#include "operators/commit/redrive_topic.h"

#include <weir/runtime/internal/warn_once.h>
#include <weir/runtime/logger.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <chrono>
#include <vector>

namespace weir::internal {
namespace {

constexpr std::size_t kRedriveTopicNameMax = 249;
constexpr Duration kLocalRedriveLook = std::chrono::milliseconds(100);
constexpr Duration kRemoteRedriveLook = std::chrono::seconds(2);
constexpr Duration kUnlikelyRedriveLook = std::chrono::minutes(5);

// A group needs no permission for the topic before a redrive, nor an id that is valid in its name.
Result<std::int32_t> visible_partitions(Admin& admin, const std::string& topic) {
  if (!is_valid_redrive_topic(topic)) {
    return 0;
  }
  const Result<TopicDescription> found = admin.describe_topic(topic);
  if (found.ok()) {
    return found->partitions;
  }
  if (is_retriable(found.error().code())) {
    return found.error();
  }
  return 0;
}

}  // namespace

Result<std::vector<PartitionOffsets>> offsets_of_first(Admin& admin, const std::string& topic,
                                                       std::int32_t count) {
  if (count == 0) {
    return std::vector<PartitionOffsets>();
  }
  std::vector<TopicPartition> partitions;
  partitions.reserve(static_cast<std::size_t>(count));
  for (std::int32_t p = 0; p < count; ++p) {
    partitions.push_back({topic, PartitionId(p)});
  }
  return admin.list_partition_offsets(partitions);
}

bool is_valid_redrive_topic(const std::string& name) {
  return name.size() <= kRedriveTopicNameMax && std::ranges::all_of(name, [](unsigned char one) {
           return std::isalnum(one) != 0 || one == '.' || one == '_' || one == '-';
         });
}

Offset offset_header(const RecordView& record, std::string_view name, Offset otherwise) {
  const ByteView text = record.headers.last(name).value_or(NullableBytes()).view_or_empty();
  std::int64_t value = -1;
  std::from_chars(text.data(), text.data() + text.size(), value);
  return value < 0 ? otherwise : Offset(value);
}

Offset redrive_due_at(Admin& admin, const TopicPartition& input, const RecordBlock& block) {
  if (block.records.empty()) {
    return kNoOffset;
  }
  const Offset after = offset_header(block.records.back(), kRedriveAfter, kNoOffset);
  // The input may have been truncated or recreated since.
  const Result<PartitionOffsets> log = admin.offsets(input);
  return log.ok() ? std::min(after, log->high_watermark) : after;
}

Result<std::map<TopicPartition, Offset>> unread_redrives(Admin& admin, const std::string& group,
                                                         const std::string& input) {
  const std::string topic = redrive_topic_of(group, input);
  std::map<TopicPartition, Offset> ends;
  WEIR_TRY_ASSIGN(const std::int32_t count, visible_partitions(admin, topic));
  WEIR_TRY_ASSIGN(const auto offsets, offsets_of_first(admin, topic, count));
  for (std::int32_t p = 0; p < count; ++p) {
    // A broker writes the markers of a transaction after it has confirmed the commit.
    if (const PartitionOffsets& log = offsets[static_cast<std::size_t>(p)];
        log.log_start < log.high_watermark) {
      ends.emplace(TopicPartition{topic, PartitionId(p)}, log.high_watermark);
    }
  }
  if (ends.empty()) {
    return ends;
  }
  WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> commits, admin.group_offsets(group));
  erase_committed(ends, commits);
  return ends;
}

void erase_committed(std::map<TopicPartition, Offset>& ends,
                     const std::vector<PartitionOffset>& commits) {
  for (const auto& [partition, commit] : commits) {
    if (const auto end = ends.find(partition); end != ends.end() && commit.offset >= end->second) {
      ends.erase(end);
    }
  }
}

void purge_redriven(Admin& admin, const TopicPartition& partition, Offset committed) {
  static WarnOnce warning;
  if (const Status purged = admin.delete_records(partition, committed);
      !purged.ok() && warning.is_due()) {
    WEIR_WARN(
        "cannot delete redriven records that are finished, so they run again if the group's offset "
        "is reset or expires; check that the program may delete records partition={} error=\"{}\"",
        partition.to_string(), purged.error().to_string());
  }
}

Status RedriveWatch::update() {
  Admin& admin = log_.admin();
  WEIR_TRY_ASSIGN(const std::int32_t count, visible_partitions(admin, options_.topic));
  if (count > partitions_) {
    // A partition appears in the metadata before it has a leader.
    WEIR_TRY(offsets_of_first(admin, options_.topic, count).status());
  }
  partitions_ = count;
  if (log_.is_shared() && !has_letters_) {
    const std::string& letters = options_.dead_letter_topic;
    WEIR_TRY_ASSIGN(const std::int32_t letter_partitions, visible_partitions(admin, letters));
    WEIR_TRY_ASSIGN(const auto offsets, offsets_of_first(admin, letters, letter_partitions));
    has_letters_ = std::ranges::any_of(
        offsets, [](const PartitionOffsets& log) { return log.log_start < log.high_watermark; });
  }
  return {};
}

void RedriveWatch::look(MonotonicTime now) {
  const bool is_current = update().ok();
  if (log_.is_shared()) {
    next_look_ = now + (is_current && !has_letters_ ? kUnlikelyRedriveLook : kRemoteRedriveLook);
  } else {
    next_look_ = options_.is_stepped ? now : now + kLocalRedriveLook;
  }
}

}  // namespace weir::internal
