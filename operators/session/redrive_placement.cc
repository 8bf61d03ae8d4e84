#include "operators/session/redrive_placement.h"

#include "operators/session/quarantine_format.h"

#include <weir/operators/internal/session_families.h>
#include <weir/runtime/assert.h>
#include <weir/runtime/internal/partition_scanner.h>
#include <weir/runtime/logger.h>

#include <algorithm>

namespace weir::internal {
namespace {

constexpr std::int32_t kRedriveSamplePartitions = 8;
constexpr std::int64_t kRedriveSampleRecords = 64;

// The partition counts that producers can have used.
struct CountRange {
  std::int32_t least = 0;
  std::int32_t most = 0;
};

void drop_misfits(std::vector<KeyHash>& hashes, NullableBytes key, PartitionId partition,
                  CountRange counts) {
  std::erase_if(hashes, [&](KeyHash hash) {
    for (std::int32_t count = counts.most; count >= counts.least; --count) {
      if (!is_hashed(hash, key) || place_key(hash, key.view(), count) == partition) {
        return false;
      }
    }
    return true;
  });
}

// The highest partitions tell the most, because the fewest counts lead to them.
Result<std::vector<KeyHash>> sample_hashes(Backend& log, const std::string& topic,
                                           std::vector<KeyHash> hashes, CountRange counts) {
  PartitionScanner scanner(log, PartitionScanner::Isolation::kUncommitted);
  std::int32_t sampled = 0;
  for (std::int32_t p = counts.most - 1; p >= 0 && sampled < kRedriveSamplePartitions; --p) {
    const TopicPartition partition{topic, PartitionId(p)};
    WEIR_TRY_ASSIGN(const PartitionOffsets at, log.admin().offsets(partition));
    Offset next = std::max(at.log_start, at.high_watermark.plus(-kRedriveSampleRecords));
    sampled += next < at.high_watermark ? 1 : 0;
    WEIR_TRY(scanner.scan(partition, next, at.high_watermark, [&](const RecordView& record) {
      drop_misfits(hashes, record.key, partition.partition, counts);
      return true;
    }));
  }
  return hashes;
}

}  // namespace

Status RedrivePlacement::read_group(const std::string& topic, const std::string& group,
                                    Past& past) {
  const auto changelog = log_.admin().describe_topic(group + "-" + topic + "-session-changelog");
  if (changelog.ok()) {
    past.has_changelog = true;
    past.families = changelog->partitions;
    return {};
  }
  if (const Errc code = changelog.error().code();
      code != Errc::kUnknownTopic && code != Errc::kUnauthorized) {
    return changelog.error();
  }
  WEIR_TRY_ASSIGN(const RecordedLayout layout, recorded_layout(log_.admin(), group, topic));
  past.families = layout.families;
  past.grown_from = layout.grown_from;
  past.smallest =
      layout.grown_from > 0 ? std::min(past.smallest, layout.grown_from) : past.smallest;
  return {};
}

Result<RedrivePlacement::Past> RedrivePlacement::read_past(const std::string& topic,
                                                           const std::string& group) {
  WEIR_TRY_ASSIGN(const GrownTopic grown, describe_growth(log_, topic));
  Past past{.declared = grown.hash, .hashes = {KeyHash::kMurmur2, KeyHash::kCrc32}};
  if (past.declared.has_value()) {
    return past;
  }
  if (!registry_.has_value()) {
    if (const Status loaded = registry_.emplace(log_).load();
        !loaded.ok() && loaded.error().code() != Errc::kUnauthorized) {
      registry_.reset();
      return loaded.error();
    }
  }
  TopicDescription earlier{
      .name = topic, .id = grown.id, .partitions = grown.partitions, .config = {}};
  while (registry_->has_grown(earlier)) {
    --earlier.partitions;
  }
  past.smallest = earlier.partitions;
  if (group.empty()) {
    return past;
  }
  // The tool may be allowed to redrive without being allowed to read the group's own topics.
  if (const Status read = read_group(topic, group, past);
      !read.ok() && read.error().code() != Errc::kUnauthorized) {
    return read.error();
  }
  const std::string note = registry_->placement(group, topic);
  if (note.ends_with(" custom") || note.ends_with(" split")) {
    past.hashes.clear();
  } else if (note.ends_with(" crc32")) {
    past.hashes = {KeyHash::kCrc32};
  }
  return past;
}

Result<std::vector<KeyHash>> RedrivePlacement::possible_hashes(const TopicPartition& source,
                                                               NullableBytes key,
                                                               std::int32_t least,
                                                               std::int32_t most, Past& past) {
  if (!past.fitting.contains(least)) {
    const auto sampled = sample_hashes(log_, source.topic, past.hashes, {least, most});
    if (!sampled.ok() && sampled.error().code() != Errc::kUnauthorized) {
      return sampled.error();
    }
    past.fitting[least] = sampled.ok() ? *sampled : past.hashes;
  }
  std::vector<KeyHash> hashes = past.fitting.at(least);
  drop_misfits(hashes, key, source.partition, {least, most});
  return hashes;
}

Result<PartitionId> RedrivePlacement::place(const StoredDeadLetter& letter,
                                            std::int32_t partitions) {
  WEIR_ASSERT(letter.source.has_value());
  const TopicPartition& source = *letter.source;
  const NullableBytes key = letter.record.key;
  const HeadersView headers = letter.record.headers;
  const NullableBytes group = headers.last("__session.dlq.group").value_or(NullableBytes());
  const std::pair<std::string, std::string> name(source.topic, group.view_or_empty());
  if (!pasts_.contains(name)) {
    WEIR_TRY_ASSIGN(Past past, read_past(name.first, name.second));
    pasts_.emplace(name, std::move(past));
  }
  Past& past = pasts_.at(name);
  if (past.declared.has_value()) {
    return is_hashed(*past.declared, key) ? place_key(*past.declared, key.view(), partitions)
                                          : source.partition;
  }
  // The key must stay in its family. If the state has moved instead, it has followed the hash.
  std::int32_t before =
      past.families > 0 && past.families < partitions ? past.families : past.smallest;
  if (const auto ticket = QuarantineTicket::read(headers); ticket && ticket->partitions > 0) {
    before =
        static_cast<std::int32_t>(std::min(ticket->partitions, static_cast<std::uint64_t>(before)));
  }
  const bool has_moved = past.families == partitions || partitions % before != 0;
  if (before >= partitions || key.is_null() || key.view() != letter.session.view_or_empty()) {
    return source.partition;
  }
  WEIR_TRY_ASSIGN(std::vector<KeyHash> hashes,
                  possible_hashes(source, key, std::min(before, past.smallest), partitions, past));
  const auto home = [&](KeyHash hash) { return place_key(hash, key.view(), partitions); };
  std::erase_if(hashes, [&](KeyHash hash) {
    return !has_moved && home(hash).value() % before != source.partition.value() % before;
  });
  if (!hashes.empty() && home(hashes.front()) == home(hashes.back())) {
    return home(hashes.front());
  }
  if (has_moved && (past.has_changelog || past.families == 0) && !past.hashes.empty()) {
    return home(past.hashes.front());  // the hash by which state moves
  }
  if (!hashes.empty() && !std::exchange(past.has_warned, true)) {
    WEIR_WARN(
        "topic {} has grown, and its keys do not show whether murmur2 or CRC32 places them, so "
        "records return to their earlier partition; set weir.key.hash on the topic",
        source.topic);
  }
  return source.partition;
}

Result<std::int32_t> RedrivePlacement::read_base(const std::string& topic,
                                                 const std::string& group) {
  Past past;
  if (const Status read = read_group(topic, group, past);
      !read.ok() && read.error().code() != Errc::kUnauthorized) {
    return read.error();
  }
  return past.has_changelog ? past.families : past.grown_from;
}

Result<PartitionId> RedrivePlacement::place_for_group(const StoredDeadLetter& letter,
                                                      const std::vector<PartitionOffsets>& source) {
  const auto partitions = static_cast<std::int32_t>(source.size());
  const auto has_records = [&](std::int32_t partition) {
    return source[static_cast<std::size_t>(partition)].high_watermark > Offset(0);
  };
  WEIR_TRY_ASSIGN(const PartitionId home, place(letter, partitions));
  if (letter.is_from_pipeline || home.value() >= partitions || has_records(home.value())) {
    return home;
  }
  const std::pair<std::string, std::string> name(letter.source->topic, letter.group);
  if (!bases_.contains(name)) {
    WEIR_TRY_ASSIGN(bases_[name], read_base(name.first, name.second));
  }
  const std::int32_t base = bases_.at(name);
  if (base == 0 || partitions % base != 0) {
    return home;
  }
  std::int32_t count = partitions;
  while (count > base && (partitions % count != 0 || !has_records(home.value() % count))) {
    count -= base;
  }
  return PartitionId(home.value() % count);
}

}  // namespace weir::internal
