#include "operators/session/applied_mark.h"

#include "operators/commit/session_keys.h"

#include <weir/runtime/endian.h>

#include <fmt/format.h>

namespace weir::internal {
namespace {

constexpr std::size_t kMarkIdBytes = 16;
constexpr std::size_t kMarkLeadBytes = kMarkIdBytes + sizeof(std::int64_t);
constexpr std::size_t kMarkChildBytes = sizeof(std::int32_t) + sizeof(std::int64_t);

ByteView marked_topic(const SessionPartition& partition) {
  return {reinterpret_cast<const char*>(partition.source_id.bytes.data()), kMarkIdBytes};
}

// The position of the partition's offset in `mark`; 0 if it has none.
std::size_t mark_position(const SessionPartition& partition, ByteView mark) {
  if (partition.is_lead()) {
    return kMarkIdBytes;
  }
  for (std::size_t at = kMarkLeadBytes; at < mark.size(); at += kMarkChildBytes) {
    if (load_be<std::int32_t>(mark.data() + at) == partition.source.partition.value()) {
      return at + sizeof(std::int32_t);
    }
  }
  return 0;
}

}  // namespace

Result<Offset> applied_offset(const SessionPartition& partition, NullableBytes mark) {
  if (mark.is_null()) {
    return kNoOffset;
  }
  if (mark.size() < kMarkLeadBytes || (mark.size() - kMarkLeadBytes) % kMarkChildBytes != 0) {
    return Error(Errc::kCorrupt,
                 fmt::format("the state of a session in {} has a position mark of {} bytes, which "
                             "is not a known format",
                             partition.state->changelog().to_string(), mark.size()));
  }
  const std::size_t at = mark_position(partition, mark.view());
  // Redriven records are deleted once they are committed, so no rewind repeats them.
  return at > 0 && !partition.redrive.has_value() &&
                 mark.view().starts_with(marked_topic(partition))
             ? Offset(load_be<std::int64_t>(mark.view().data() + at))
             : kNoOffset;
}

std::string with_applied_offset(const SessionPartition& partition, NullableBytes mark,
                                Offset offset) {
  std::string next(mark.view_or_empty());
  if (!next.starts_with(marked_topic(partition))) {
    next = marked_topic(partition);
    next.resize(kMarkLeadBytes);
    store_be(&next[kMarkIdBytes], kNoOffset.value());
  }
  if (partition.redrive.has_value()) {
    return next;
  }
  std::size_t at = mark_position(partition, next);
  if (at == 0) {
    next.resize(next.size() + kMarkChildBytes);
    store_be(&next[next.size() - kMarkChildBytes], partition.source.partition.value());
    at = next.size() - sizeof(std::int64_t);
  }
  store_be(&next[at], offset.value());
  return next;
}

Result<StateWrite> applied_mark(const SessionPartition& partition, NullableBytes session,
                                Offset offset, Timestamp timestamp) {
  StateWrite row{session_key(session, SessionKeyKind::kApplied, {}), std::nullopt};
  WEIR_TRY(partition.read(row));
  WEIR_TRY(applied_offset(partition, row.ref().value).status());
  row.value = with_applied_offset(partition, row.ref().value, offset);
  row.timestamp = timestamp;
  return row;
}

}  // namespace weir::internal
