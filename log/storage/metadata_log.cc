#include "log/storage/metadata_log.h"

#include "log/metadata/metadata_snapshot.h"
#include "log/partition/await.h"
#include "log/partition/replay.h"
#include "log/record/batch_builder.h"
#include "log/record/wire.h"

#include <weir/runtime/logger.h>

#include <fmt/core.h>

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

constexpr LeaderEpoch kMetadataEpoch(1);

}  // namespace

TopicImage MetadataLog::topic() {
  TopicImage image;
  image.name = kMetadataTopic;
  image.id.bytes.back() = 1;  // org.apache.kafka.common.Uuid.METADATA_TOPIC_ID
  image.leader_epochs = {kMetadataEpoch};
  return image;
}

Status MetadataLog::load_snapshot() {
  const std::string& folder = partition().options().path;
  std::vector<std::string> notes;
  WEIR_TRY_ASSIGN(std::optional<LoadedSnapshot> snapshot,
                  load_newest_snapshot(context_.files, folder, notes));
  for (const std::string& note : notes) {
    WEIR_WARN("metadata {}", note);
  }
  const PartitionOffsets at = partition().offsets();
  const Offset end = snapshot ? snapshot->id.end : Offset(0);
  const RecoveryReport& recovery = partition().recovery();
  if (end < recovery.lost_to) {
    return Error(Errc::kCorrupt, fmt::format("{} has lost its offsets {} to {}, which record "
                                             "changes to topics; restore the folder from a backup",
                                             folder, std::max(end, recovery.lost_from).value(),
                                             recovery.lost_to.value() - 1));
  }
  if (end < at.log_start) {
    return Error(Errc::kCorrupt,
                 fmt::format("{} has records from offset {} but no complete snapshot before them; "
                             "restore its newest .checkpoint file from a backup",
                             folder, at.log_start.value()));
  }
  if (end > at.log_end && !context_.options.read_only) {
    return Error(
        Errc::kCorrupt,
        fmt::format("{} ends at offset {}, below its snapshot {}; restore the folder from a backup",
                    folder, at.log_end.value(), snapshot_name(snapshot->id)));
  }
  if (snapshot) {
    cache_.replace(std::move(snapshot->image));
  }
  next_offset_ = end;
  tail_ = {};
  return {};
}

Status MetadataLog::replay() {
  if (partition().offsets().log_start > next_offset_) {
    WEIR_TRY(load_snapshot());  // the writer has deleted the next records
  }
  if (partition().offsets().high_watermark <= next_offset_) {
    return {};  // a new snapshot can be ahead of this reader's high watermark
  }
  Tail tail = tail_;
  WEIR_TRY_ASSIGN(next_offset_,
                  replay_records(partition(), next_offset_, [&](const RecordView& record) {
                    if (record.value.is_null()) {
                      return Status();
                    }
                    tail.add(record.value.view().size(), record.timestamp);
                    Result<MetadataRecord> decoded = decode_metadata_record(record.value.view());
                    return decoded.ok() ? cache_.apply({*decoded}) : decoded.status();
                  }));
  tail_ = tail;
  return {};
}

Status MetadataLog::append_leader_change() {
  WireWriter key;
  key.integer(std::int16_t{0});
  key.integer(std::int16_t{2});  // LEADER_CHANGE
  WireWriter value;
  value.integer(std::int16_t{0});
  value.integer(kNodeId);
  for (int list = 0; list < 2; ++list) {  // voters, granting voters: this node
    value.uvarint(2);
    value.integer(kNodeId);
    value.uvarint(0);
  }
  value.uvarint(0);
  return partition()
      .append(build_control_batch(key.bytes(), value.bytes(), context_.clock.now(), {}),
              AppendOrigin::kCoordinator)
      .status();
}

Status MetadataLog::append(std::vector<MetadataRecord> records) {
  BatchBuilder builder(64U << 20U);
  const Timestamp now = context_.clock.now();
  for (const MetadataRecord& record : records) {
    const std::string value = encode_metadata_record(record);
    tail_.add(value.size(), now);
    WEIR_ASSERT(builder.append(RecordRef{{}, ByteView(value), now, {}}));
  }
  WEIR_TRY_ASSIGN(const Partition::Appended appended,
                  partition().append(builder.seal(), AppendOrigin::kBuilder));
  Status durable = await_high_watermark(logs_.metadata(), appended.next_offset,
                                        context_.options.metadata_timeout);
  if (!durable.ok()) {
    pending_ = Pending{std::move(records), appended.next_offset};
    return durable;
  }
  next_offset_ = appended.next_offset;
  return cache_.apply(records);
}

Status MetadataLog::apply_pending() {
  if (partition().offsets().high_watermark < pending_->end) {
    WEIR_TRY(partition().health());
    return Error(Errc::kTimedOut, "an earlier change of topics is not durable yet; try again");
  }
  const Pending durable = *std::exchange(pending_, std::nullopt);
  next_offset_ = durable.end;
  return cache_.apply(durable.records);
}

void MetadataLog::snapshot_if_due() {
  if (tail_.bytes < context_.options.metadata_snapshot_bytes) {
    return;
  }
  if (Status written = write_snapshot(); !written.ok()) {
    WEIR_WARN("no snapshot of the metadata log directory={} error=\"{}\"", context_.layout.root,
              written.error().message());
    tail_.bytes = 0;  // retry after another interval
  }
}

Status MetadataLog::write_snapshot() {
  std::vector<MetadataRecord> records;
  bool forgets = false;
  cache_.read([&](const MetadataImage& image) {
    records = image.records(kNodeId, context_.start.directory_id);
    forgets = image.has_removed();
  });
  if (forgets) {
    // Checkpoint files identify topics by name, and a snapshot does not record deleted topics.
    WEIR_TRY(checkpointer_.write_offset_files());
    WEIR_TRY(cleaning_.write_checkpoint());
  }
  const std::string& folder = partition().options().path;
  const SnapshotId id{next_offset_, kMetadataEpoch};
  WEIR_TRY(replace_file(context_.files, join_path(folder, snapshot_name(id)),
                        encode_snapshot(records, tail_.last_timestamp, context_.clock.now())));
  tail_.bytes = 0;
  if (forgets) {
    cache_.forget_removed();
  }
  WEIR_TRY(partition().roll_active());
  return remove_old_snapshots(folder);
}

// Keeps the two newest snapshots and the log from the older one on, in case one of them is damaged.
Status MetadataLog::remove_old_snapshots(const std::string& folder) {
  constexpr std::size_t kKept = 2;
  WEIR_TRY_ASSIGN(const std::vector<SnapshotId> all, list_snapshots(context_.files, folder));
  if (all.size() < kKept) {
    return {};
  }
  const std::size_t old = all.size() - kKept;
  WEIR_TRY(checkpointer_.delete_records(partition(), all[old].end));
  for (std::size_t i = 0; i < old; ++i) {
    WEIR_TRY(context_.files.remove_file(join_path(folder, snapshot_name(all[i]))));
  }
  return {};
}

}  // namespace weir::log
