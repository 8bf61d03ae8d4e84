#include "log/server/broker/log_metrics.h"

#include "log/cluster/node/cluster_node.h"
#include "log/directory/log_directory.h"
#include "log/server/broker/sample_list.h"

namespace weir::log::broker {
namespace {

// How long one scrape may open the partitions of a standalone directory.
constexpr Duration kScrapeOpenTime = std::chrono::milliseconds(200);

void add_topic_samples(const DirectoryInventory::Topic& topic, std::vector<MetricSample>& samples) {
  SampleList list(samples, metric_labels({{"topic", topic.name}}));
  list.add("weir_topic_partitions", topic.partitions, "Partitions of a topic.");
  list.add("weir_topic_replication_factor", topic.replication_factor,
           "The lowest replication factor of a topic's partitions.");
  list.add("weir_topic_min_insync_replicas", topic.min_isr,
           "The min.insync.replicas in force, which is at most the replication factor.");
  list.add("weir_topic_offline_partitions", topic.offline,
           "Partitions without a leader or, outside a cluster, partitions that have failed.");
}

// `log` is null if the replica has never been written.
void add_replica_samples(const TopicPartition& name, const std::shared_ptr<Partition>& log,
                         TieringService& tiering, std::vector<MetricSample>& samples) {
  const bool is_open = log != nullptr;
  const BatchTotals in = is_open ? log->traffic().in() : BatchTotals();
  const BatchTotals out = is_open ? log->traffic().out() : BatchTotals();
  const PartitionOffsets at = is_open ? tiering.view(log)->offsets() : PartitionOffsets();
  SampleList list(samples, metric_labels({{"topic", name.topic},
                                          {"partition", std::to_string(name.partition.value())}}));
  list.add("weir_partition_size_bytes", is_open ? stored_bytes_of(*log) : 0,
           "Size of the local segments of a replica.");
  list.add("weir_partition_log_start_offset", is_open ? at.log_start.value() : 0,
           "The first offset of a replica, including tiered records.");
  list.add("weir_partition_high_watermark", is_open ? at.high_watermark.value() : 0,
           "The offset up to which consumers can read a replica.");
  list.add("weir_partition_records_in_total", in.records,
           "Records appended on this node as the leader (MessagesInPerSec).");
  list.add("weir_partition_bytes_in_total", in.bytes,
           "Bytes appended on this node as the leader (BytesInPerSec).");
  list.add(
      "weir_partition_misplaced_records_total", is_open ? log->traffic().misplaced_records() : 0,
      "Records appended on this node after a growth had moved their key to another partition.");
  list.add("weir_partition_records_out_total", out.records,
           "Records in the batches that consumers have fetched from this node.");
  list.add("weir_partition_bytes_out_total", out.bytes,
           "Bytes that consumers have fetched from this node (BytesOutPerSec).");
}

void add_producer_samples(ProducerAudit& audit, std::vector<MetricSample>& samples) {
  const auto label = [](std::int16_t acks) { return acks < 0 ? "all" : std::to_string(acks); };
  for (std::int16_t acks = -1; acks <= 1; ++acks) {
    SampleList(samples, metric_labels({{"acks", label(acks)}}))
        .add("weir_broker_produce_requests_total", audit.requests(acks),
             "Produce requests by their acks: 0, 1 or all.");
  }
  for (const ProducerAudit::Entry& entry : audit.entries()) {
    SampleList(samples, metric_labels({{"client_id", entry.client_id},
                                       {"topic", entry.topic},
                                       {"acks", label(entry.acks)}}))
        .add("weir_broker_low_acks_requests_total", entry.requests,
             "Produce requests with acks=0 or 1, for up to 256 clients and topics of the last "
             "hour.");
  }
  SampleList(samples).add("weir_broker_low_acks_unlisted_total", audit.unlisted_writes(),
                          "Writes to a topic with acks=0 or 1 while 256 others were listed.");
}

void add_disk_samples(const LogDirectory& directory, SampleList& list) {
  const Result<DiskSpace> space = directory.options().files->disk_space(directory.layout().log);
  if (space.ok() && space->capacity_bytes > 0) {
    list.add("weir_log_disk_capacity_bytes", space->capacity_bytes,
             "Size of the file system of the data directory.");
    list.add("weir_log_disk_available_bytes", space->available_bytes,
             "Free space on the file system of the data directory.");
  }
  const Status writable = directory.write_status();
  const bool is_full = !writable.ok() && writable.error().code() == Errc::kNoSpace;
  list.add("weir_log_disk_full", is_full ? 1 : 0, "1 while the disk is full.");
  list.add("weir_log_disk_failed", !writable.ok() && !is_full ? 1 : 0,
           "1 if an I/O error has stopped all appends.");
  list.add("weir_log_damaged_ranges", directory.quarantined_ranges().size(),
           "Ranges of segments that are known to be damaged.");
  const WriteAheadLog::Metrics wal = directory.wal_metrics();
  list.add("weir_wal_writes_total", wal.writes,
           "Durable writes to the write-ahead log; each is one sync of the device.");
  list.add("weir_wal_bytes_total", wal.bytes,
           "Bytes written to the write-ahead log, with padding.");
  list.add("weir_wal_batches_total", wal.entries, "Record batches written to the write-ahead log.");
  list.add("weir_wal_checkpoints_total", wal.checkpoints,
           "Checkpoints, which flush the segments and free the write-ahead log.");
  list.add("weir_wal_files", wal.files, "Files of the write-ahead log at its last write.");
  list.add("weir_wal_size_bytes", wal.file_bytes, "Size of the write-ahead log at its last write.");
}

void add_background_samples(const LogDirectory& directory, SampleList& list) {
  const CleanerProgress cleaner = directory.cleaner_progress();
  list.add("weir_cleaner_passes_total", cleaner.passes, "Compactions of one partition.");
  list.add("weir_cleaner_read_bytes_total", cleaner.bytes_read, "Bytes that compaction has read.");
  list.add("weir_cleaner_written_bytes_total", cleaner.bytes_written,
           "Bytes that compaction has written.");
  list.add("weir_cleaner_compacted_records_total", cleaner.records_compacted,
           "Records that compaction has removed.");
  list.add("weir_cleaner_expired_records_total", cleaner.records_expired,
           "Offsets that retention has deleted.");
  list.add("weir_cleaner_uncleanable_partitions", cleaner.partitions_failed,
           "Partitions whose compaction has failed (uncleanable-partitions-count).");
  const ScrubProgress scrub = directory.scrub_progress();
  list.add("weir_scrub_bytes_total", scrub.bytes, "Bytes whose checksums the scrub has verified.");
  list.add("weir_scrub_passes_total", scrub.passes, "Completed scrubs of all partitions.");
}

}  // namespace

void LogMetrics::collect(std::vector<MetricSample>& samples) {
  const DirectoryInventory inventory = DirectoryInventory::take(directory_, kScrapeOpenTime);
  groups_.collect(inventory, samples);
  for (const DirectoryInventory::Topic& topic : inventory.topics) {
    add_topic_samples(topic, samples);
  }
  for (const auto& [name, log] : inventory.replicas) {
    add_replica_samples(name, log, directory_.tiering(), samples);
  }
  add_producer_samples(directory_.producer_audit(), samples);
  SampleList list(samples);
  list.add("weir_log_replicas", inventory.hosted,
           "Replicas that are assigned to this node, or partitions of this directory.");
  list.add("weir_log_partitions_added_total", directory_.partitions_added(),
           "Partitions that this process has added to existing topics as the controller.");
  add_disk_samples(directory_, list);
  add_background_samples(directory_, list);
  directory_.tiering().collect(samples);
  if (cluster_ != nullptr) {
    cluster_->collect(samples);
  }
}

}  // namespace weir::log::broker
