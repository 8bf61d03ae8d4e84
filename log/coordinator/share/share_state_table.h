#pragma once

#include "log/coordinator/share/share_state.h"

#include <weir/runtime/bytes.h>
#include <weir/runtime/result.h>

#include <map>
#include <optional>
#include <string>

namespace weir::log {

// The values are part of the node protocol. Every operation may arrive late or twice.
enum class ShareOperation : std::int8_t {
  kInitialize,  // uses new_state_epoch
  kReset,       // uses new_state_epoch, the start offset, and the generation that it replaces
  kRemove,      // uses the generation that it removes
  kDescribe,
  kClaim,       // uses the leader epoch
  kWrite,       // uses the whole state
  kLogOffsets,  // answered by the leader of the partition, not by a table
};

struct ShareRequest {
  ShareOperation operation = ShareOperation::kDescribe;
  ShareKey key = {};
  ShareState state = {};
  std::int32_t new_state_epoch = 0;
};

// The key whose hash selects the partition of `__share_group_state`, as in Kafka.
std::string coordinator_key(const ShareKey& key);

// The content of one partition of `__share_group_state`. Pure: decide() returns a record, and the
// table changes only when that record is passed to apply().
//
// Threading: confined to its owner.
class ShareStateTable {
 public:
  static constexpr std::int32_t kUpdatesPerSnapshot = 500;

  struct Record {
    std::string key = {};
    std::optional<std::string> value = {};
  };
  struct Decision {
    std::int16_t code = 0;
    std::optional<Record> record = {};  // reply only when it is committed
    ShareState state = {};              // for the reply
  };
  struct Entry {
    ShareState state = {};
    std::int32_t snapshot_epoch = 0;
    std::int32_t updates = 0;  // since the snapshot
    Offset snapshot_offset = {};
  };

  Decision decide(const ShareRequest& request, Timestamp now) const;
  // Skips record types of later versions. Errors: kCorrupt, kUnsupported.
  Status apply(Offset offset, ByteView key, std::optional<ByteView> value);

  const std::map<ShareKey, Entry>& entries() const { return entries_; }
  // A record that replaces all earlier ones of the key. Requires: it has an entry.
  Record snapshot(const ShareKey& key, Timestamp now) const;
  static Record tombstone(const ShareKey& key);

 private:
  Decision replace(const ShareRequest& request, const Entry* entry, Timestamp now) const;
  static Decision update(const ShareRequest& request, const Entry& entry, Timestamp now);
  Status apply_snapshot(Offset offset, ShareKey key, ByteView value);
  Status apply_update(const ShareKey& key, ByteView value);

  std::map<ShareKey, Entry> entries_;
  Timestamp last_created_ = kNoTimestamp;
};

}  // namespace weir::log
