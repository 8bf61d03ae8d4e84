#pragma once

#include "apps/weir/mirror_position.h"

#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace weir::cli {

// Detects that compaction may have removed a tombstone from the source before it was copied, which
// would leave the deleted key in the copy. Only a gap in the offsets can hide a tombstone. A gap is
// judged by the log's tombstone horizon or, if the log has none, by whether the mirror has been
// behind for longer than delete.retention.ms.
// Threading: confined to its owner. Ownership: the admin and the saved entries outlive it.
class TombstoneGuard {
 public:
  struct Finding {
    std::string message;
    // False if the evidence is so weak that ordinary copies would be refused.
    bool stops = true;
  };

  // Reads the settings of `topic`, and keeps `saved` up to date from now on.
  static Result<std::unique_ptr<TombstoneGuard>> open(
      Admin& admin, const TopicDescription& topic, std::vector<MirrorPosition::Tombstones>& saved);

  // Begins to guard the next partition, which was at `end` at `now`.
  Status add_partition(Offset end, Timestamp now);
  // Begins to guard a partition that was added after the copy began.
  void add_later_partition();
  // Judges a gap that starts at `gap` and has just been fetched.
  Result<std::optional<Finding>> check(PartitionId partition, Offset gap) const;
  // Keeps check() from reporting the same removals again.
  Status accept(PartitionId partition);

  void update_settings(const TopicConfig& config);
  bool may_compact() const { return compacts_.value_or(true); }
  // The partitions had at most these ends at `time`.
  void note_ends(const std::vector<Offset>& ends, Timestamp time);
  // Updates the saved entries for a commit of `positions`.
  void advance(const std::vector<MirrorPosition::Partition>& positions);
  // Whether an idle mirror should commit, so that a crash does not look like a long pause.
  bool needs_commit() const;

 private:
  struct End {
    Offset offset;
    Timestamp time = 0;
  };

  TombstoneGuard(Admin& admin, std::string topic, std::vector<MirrorPosition::Tombstones>& saved);
  Result<std::optional<Finding>> check_horizon(PartitionId partition, Offset gap,
                                               Offset horizon) const;
  std::optional<Finding> check_age(PartitionId partition, Offset gap) const;

  Admin& admin_;
  const std::string topic_;
  std::vector<MirrorPosition::Tombstones>& saved_;
  std::vector<std::optional<End>> unreached_;  // the oldest noted end of each partition
  std::optional<bool> compacts_;               // unknown without the DescribeConfigs permission
  std::optional<std::int64_t> retention_ms_;   // the lowest delete.retention.ms that was seen
  Timestamp opened_at_;
  Timestamp advanced_at_;
};

}  // namespace weir::cli
