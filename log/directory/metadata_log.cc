#include "log/directory/metadata_log.h"

#include "log/format/metadata/metadata_snapshot.h"
#include "log/format/metadata/voter_set.h"
#include "log/format/record/batch_builder.h"
#include "log/storage/partition/await.h"
#include "log/storage/partition/replay.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

// A Kafka broker that ran on the directory may have left other replicas, leaders and endpoints.
void assign_to_only_node(MetadataRecord& record, const Uuid& directory) {
  if (auto* partition = std::get_if<PartitionMetadataRecord>(&record)) {
    const LeaderEpoch epoch = partition->state.leader_epoch;
    partition->state = {.replicas = {kNodeId},
                        .directories = {directory},
                        .isr = {kNodeId},
                        .leader = kNodeId,
                        .leader_epoch = epoch,
                        .partition_epoch = epoch.value()};
  } else if (auto* broker = std::get_if<RegisterBrokerMetadataRecord>(&record)) {
    *broker = {broker->broker_id, broker->incarnation_id, broker->broker_epoch, true,
               broker->directory};
  }
}

}  // namespace

TopicImage MetadataLog::topic() {
  TopicImage image;
  image.name = kMetadataTopic;
  image.id.bytes.back() = 1;  // org.apache.kafka.common.Uuid.METADATA_TOPIC_ID
  image.partitions = 1;
  return image;
}

Status MetadataLog::load_snapshot() {
  cache_.set_standalone(!context_.is_clustered());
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
  if (end > at.log_end && !context_.options.read_only &&
      context_.start.role == ClusterRole::kNone) {
    return Error(
        Errc::kCorrupt,
        fmt::format("{} ends at offset {}, below its snapshot {}; restore the folder from a backup",
                    folder, at.log_end.value(), snapshot_name(snapshot->id)));
  }
  if (snapshot) {
    adopt(*std::move(snapshot));
  }
  return {};
}

void MetadataLog::adopt(LoadedSnapshot snapshot) {
  cache_.replace(std::move(snapshot.image));
  snapshot_ = snapshot.id;
  snapshot_voters_ = snapshot.voters;
  voters_ = std::move(snapshot.voters);
  next_offset_ = snapshot.id.end;
  epoch_ = snapshot.id.epoch;
  tail_ = {};
}

void MetadataLog::note_applied(const MetadataBatch& batch) {
  next_offset_ = batch.header.next_offset();
  epoch_ = batch.header.leader_epoch;
  if (!batch.voters.empty()) {
    voters_ = batch.voters;
  }
  tail_.add(batch.header.size_bytes(), batch.header.max_timestamp);
}

Status MetadataLog::replay() {
  if (partition().offsets().log_start > next_offset_) {
    WEIR_TRY(load_snapshot());  // the writer has deleted the next records
  }
  if (partition().offsets().high_watermark <= next_offset_) {
    return {};  // a new snapshot can be ahead of this reader's high watermark
  }
  Tail tail = tail_;
  WEIR_TRY_ASSIGN(
      next_offset_,
      replay_batches(partition(), next_offset_,
                     [&](const BatchHeader& header, const RecordView& record) {
                       epoch_ = header.leader_epoch;
                       if (header.is_control()) {
                         return read_voters_record(record, voters_);
                       }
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
  return partition()
      .append(build_leader_change_batch(kNodeId, {Voter{{kNodeId}, "", 0}}, {kNodeId}, false,
                                        context_.clock.now()),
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
    records = image.records();
    forgets = image.has_removed();
  });
  if (forgets) {
    // Checkpoint files identify topics by name, and a snapshot does not record deleted topics.
    WEIR_TRY(checkpointer_.write_offset_files());
    WEIR_TRY(cleaning_.write_checkpoint());
  }
  if (!context_.is_clustered()) {
    for (MetadataRecord& record : records) {
      assign_to_only_node(record, context_.start.directory_id);
    }
  }
  const SnapshotId id{next_offset_, context_.is_clustered() ? epoch_ : kStandaloneEpoch};
  WEIR_TRY(
      replace_file(context_.files, snapshot_path(id),
                   encode_snapshot(records, tail_.last_timestamp, context_.clock.now(), voters_)));
  snapshot_ = id;
  snapshot_voters_ = voters_;
  tail_.bytes = 0;
  if (forgets) {
    cache_.forget_removed();
  }
  WEIR_TRY(partition().roll_active());
  return remove_old_snapshots();
}

// Keeps the two newest snapshots and the log from the older one on, in case one of them is damaged.
Status MetadataLog::remove_old_snapshots() {
  constexpr std::size_t kKept = 2;
  WEIR_TRY_ASSIGN(const std::vector<SnapshotId> all,
                  list_snapshots(context_.files, partition().options().path));
  if (all.size() < kKept) {
    return {};
  }
  const std::size_t old = all.size() - kKept;
  WEIR_TRY(checkpointer_.delete_records(partition(), all[old].end));
  for (std::size_t i = 0; i < old; ++i) {
    WEIR_TRY(context_.files.remove_file(snapshot_path(all[i])));
  }
  return {};
}

}  // namespace weir::log
