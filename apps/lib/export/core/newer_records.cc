#include "apps/lib/export/core/newer_records.h"

#include <weir/runtime/internal/partition_scanner.h>

#include <algorithm>
#include <unordered_map>

namespace weir::exporting {
namespace {

// Retention and compaction remove a key's records from a partition oldest first. If a record is
// still there, a newer one would be too.
class NewerRecordSearch {
 public:
  NewerRecordSearch(Backend& log, const ExportOptions& options, const internal::GrownTopic& topic)
      : admin_(log.admin()),
        options_(options),
        topic_(topic),
        scanner_(log, internal::PartitionScanner::Isolation::kCommitted,
                 {.time_max = std::chrono::days(1)}) {}

  Status run(const ExportPosition& position, std::span<RedrivenRecord> records) {
    for (RedrivenRecord& record : records) {
      if (record.fate == Fate::kExport && record.key) {
        record.fate = Fate::kDoubtful;
        open_[*record.key].push_back(&record);
      }
    }
    WEIR_TRY_ASSIGN(TopicDescription source, admin_.describe_topic(options_.topic));
    may_compact_ = source.config["cleanup.policy"] != "delete";
    // In this order, a partition comes after its ancestors.
    for (std::size_t i = 0; i < position.partitions.size(); ++i) {
      WEIR_TRY(search({options_.topic, PartitionId(static_cast<std::int32_t>(i))},
                      position.partitions[i].next));
    }
    return {};
  }

 private:
  using Fate = RedrivenRecord::Fate;

  bool descends(PartitionId child, PartitionId parent) const {
    return child != parent &&
           std::ranges::any_of(topic_.growth.steps, [&](const internal::GrowthStep& step) {
             return child.value() % step.from == parent.value();
           });
  }

  Status search(const TopicPartition& partition, Offset end) {
    WEIR_TRY_ASSIGN(const PartitionOffsets log, admin_.offsets(partition));
    WEIR_TRY_ASSIGN(Offset next, start_of(partition, end));
    next = std::max(next, log.log_start);
    WEIR_TRY(scanner_.scan(partition, next, end, [&](const RecordView& found) {
      compare(partition.partition, found);
      return !options_.stop.stop_requested();
    }));
    if (options_.stop.stop_requested()) {
      return Error(Errc::kClosed, "the export was stopped");
    }
    WEIR_TRY_ASSIGN(const std::optional<Offset> horizon, admin_.tombstone_horizon(partition));
    if (log.log_start > Offset(0) || horizon.value_or(may_compact_ ? end : Offset(0)) > Offset(0)) {
      doubt_ancestors_of(partition.partition);
    }
    return {};
  }

  Result<Offset> start_of(const TopicPartition& partition, Offset end) {
    Offset start = end;
    Timestamp oldest = INT64_MAX;
    for (const auto& [key, records] : open_) {
      for (const RedrivenRecord* record : records) {
        if (record->partition == partition.partition) {
          start = std::min(start, record->offset);
        } else if (descends(partition.partition, record->partition)) {
          return Offset(0);
        } else {
          oldest = std::min(oldest, record->timestamp);
        }
      }
    }
    if (oldest == INT64_MAX) {
      return start;
    }
    WEIR_TRY_ASSIGN(const std::optional<Offset> since,
                    admin_.offset_for_time(partition, std::max<Timestamp>(oldest, 0)));
    return std::min(start, since.value_or(end));
  }

  // The order of an upsert (postgres/staging_table.cc).
  bool is_newer(PartitionId partition, const RecordView& found, const RedrivenRecord& old) const {
    if (partition == old.partition) {
      return found.offset > old.offset;
    }
    return descends(partition, old.partition) ||
           (!descends(old.partition, partition) && found.timestamp >= old.timestamp);
  }

  void compare(PartitionId partition, const RecordView& found) {
    const auto same_key = found.key.is_null() ? open_.end() : open_.find(found.key.view());
    if (same_key == open_.end()) {
      return;
    }
    std::erase_if(same_key->second, [&](RedrivenRecord* record) {
      if (is_newer(partition, found, *record)) {
        record->fate = Fate::kSuperseded;
      } else if (partition == record->partition && found.offset == record->offset &&
                 found.value.to_owned() == record->value) {
        record->fate = Fate::kExport;
      }
      return record->fate == Fate::kSuperseded;
    });
  }

  void doubt_ancestors_of(PartitionId partition) {
    for (const auto& [key, records] : open_) {
      for (RedrivenRecord* record : records) {
        record->fate = descends(partition, record->partition) ? Fate::kDoubtful : record->fate;
      }
    }
  }

  Admin& admin_;
  const ExportOptions& options_;
  const internal::GrownTopic& topic_;
  internal::PartitionScanner scanner_;
  bool may_compact_ = true;
  // The records that are not superseded so far, by key.
  std::unordered_map<std::string_view, std::vector<RedrivenRecord*>> open_;
};

}  // namespace

Status find_newer_records(Backend& log, const ExportOptions& options,
                          const internal::GrownTopic& topic, const ExportPosition& position,
                          std::span<RedrivenRecord> records) {
  return NewerRecordSearch(log, options, topic).run(position, records);
}

}  // namespace weir::exporting
