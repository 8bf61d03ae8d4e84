#include "operators/session/quarantine_progress.h"

#include "operators/commit/log_scan.h"
#include "operators/commit/session_keys.h"
#include "operators/session/quarantine_format.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <vector>

namespace weir::internal {

void QuarantineProgress::read(const std::string& changelog) {
  const std::string active = quarantine_prefix(QuarantineKeyKind::kActive);
  const std::string released = quarantine_prefix(QuarantineKeyKind::kReleased);
  const auto visit = [&](PartitionId /*partition*/, const RecordView& row) -> Result<bool> {
    const ByteView key = row.key.view_or_empty();
    if (!row.value.is_null() && (key.starts_with(active) || key.starts_with(released))) {
      WEIR_TRY_ASSIGN(const QuarantineEntry entry, QuarantineEntry::decode(row.value.view()));
      next_[entry.id] = std::max(next_[entry.id], entry.next);
    }
    return true;
  };
  const auto scan = [&]() -> Status {
    WEIR_TRY_ASSIGN(const TopicDescription topic, log_.admin().describe_topic(changelog));
    const std::vector<Offset> from(static_cast<std::size_t>(topic.partitions), Offset(0));
    return scan_topic(log_, changelog, from, visit).status();
  };
  const Status scanned = scan();
  if (!scanned.ok() && scanned.error().code() != Errc::kUnknownTopic) {
    WEIR_WARN(
        "records that a processor has released by itself may be shown as not redriven changelog={} "
        "error=\"{}\"",
        changelog, scanned.error().to_string());
  }
}

bool QuarantineProgress::has_run(const StoredDeadLetter& letter) {
  const std::optional<QuarantineTicket> ticket = QuarantineTicket::read(letter.record.headers);
  if (!ticket.has_value() || letter.is_from_pipeline || !letter.source.has_value()) {
    return false;
  }
  if (letter.is_redriven || letter.is_discarded) {
    released_.insert(ticket->id);
    return false;
  }
  if (!released_.contains(ticket->id)) {
    return false;
  }
  const NullableBytes group =
      letter.record.headers.last("__session.dlq.group").value_or(NullableBytes());
  const std::string changelog =
      fmt::format("{}-{}-session-changelog", group.view_or_empty(), letter.source->topic);
  if (changelogs_.insert(changelog).second) {
    read(changelog);
  }
  const auto next = next_.find(ticket->id);
  return next != next_.end() && ticket->sequence < next->second;
}

}  // namespace weir::internal
