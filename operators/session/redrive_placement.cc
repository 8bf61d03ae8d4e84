#include "operators/session/redrive_placement.h"

#include "operators/session/quarantine_format.h"

#include <weir/operators/internal/session_families.h>
#include <weir/runtime/assert.h>

#include <algorithm>

namespace weir::internal {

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
  const Result<std::int32_t> families = families_of_group(log_.admin(), group, topic);
  if (!families.ok() && families.error().code() != Errc::kUnauthorized) {
    return families.error();
  }
  past.families = families.ok() ? *families : 0;
  const std::string note = registry_->placement(group, topic);
  if (note.ends_with(" custom") || note.ends_with(" split")) {
    past.hashes.clear();
  } else if (note.ends_with(" crc32")) {
    past.hashes = {KeyHash::kCrc32};
  }
  return past;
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
  const Past& past = pasts_.at(name);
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
  for (const KeyHash hash : past.hashes) {
    const PartitionId home = place_key(hash, key.view(), partitions);
    if (has_moved || home.value() % before == source.partition.value() % before) {
      return home;
    }
  }
  return source.partition;
}

}  // namespace weir::internal
