#pragma once

#include "operators/commit/log_scan.h"
#include "operators/commit/state_topics.h"
#include "operators/upgrade/plan_registry.h"
#include "operators/upgrade/row_attribution.h"

#include <weir/operators/internal/plan_builder.h>

#include <string>

namespace weir::internal {

// The key of the input records that a changelog entry belongs to, and whether the entry is a value
// rather than a session's applied offset.
struct EntryOwner {
  NullableBytes key;
  bool is_value = true;
};
EntryOwner entry_owner(ChangelogKind kind, const RecordKeyPlace& key, const RecordView& entry);
// Whether an entry of a changelog of sessions is the value `name` of its session.
bool is_session_value(const RecordView& entry, ByteView name);

// Rewrites state by appending to its changelog while nothing else writes it. A checkpoint receives
// the changes with the changelog's tail. Every edit is durable when ok, also on a `memory` topic,
// and can be repeated after a crash.
//
// Threading: confined to one thread.
class ChangelogEditor {
 public:
  using Send = std::function<Status(PartitionId, const RecordRef&)>;
  using Edit = std::function<Status(PartitionId, const RecordView&, const Send&)>;

  ChangelogEditor(Backend& log, std::string topic, ChangelogKind kind, RecordKeyPlace key = {},
                  KeyHash hash = KeyHash::kMurmur2)
      : log_(log), topic_(std::move(topic)), kind_(kind), key_(key), hash_(hash) {}

  // Why the entries cannot be placed by the hash of their keys; empty if they can.
  // With `hashed_over` > 0 they must be placed that way now, over so many partitions.
  Result<std::string> placement_obstacle(std::int32_t hashed_over) const;
  // Converts every value and writes nothing. Errors: kInvalidConfig, naming the key.
  Status check_conversion(const StateUpgrade& upgrade) const;

  // Appends to `target` what `edit` sends for each entry.
  Status rewrite(const std::string& target, const Edit& edit) const;
  Status convert(const StateUpgrade& upgrade) const;
  // Into the same partition, or by key if `target` does not have that partition.
  Status copy_to(const std::string& target) const;
  // Grows the changelog to `partitions` and moves each entry to the partition of its key.
  // With `time_families` > 0, the entries are windows or sessions, and the partitions that are equal
  // modulo this number all get the store time of the latest among them.
  Status redistribute(std::int32_t partitions, PlanRegistry& registry,
                      std::int32_t time_families = 0) const;

 private:
  EntryOwner owner_of(const RecordView& entry) const { return entry_owner(kind_, key_, entry); }
  PartitionId home_of(const RecordView& entry, PartitionId current, std::int32_t partitions) const;
  bool needs_conversion(const RecordView& entry, const StateUpgrade& upgrade) const;
  Status send_copy(const RecordView& entry, ByteView value, PartitionId to, const Send& send) const;
  Status move_entry(const RecordView& entry, PartitionId home, std::int32_t partitions,
                    const Send& send) const;
  Status share_store_time(std::int32_t partitions, std::int32_t families) const;

  Backend& log_;
  std::string topic_;
  ChangelogKind kind_;
  RecordKeyPlace key_;
  KeyHash hash_;
};

}  // namespace weir::internal
