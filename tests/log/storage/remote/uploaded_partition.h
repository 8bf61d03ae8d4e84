#pragma once

#include "log/format/record/batch_builder.h"
#include "log/storage/remote/segment_upload.h"

#include <weir/runtime/testing/memory_file_system.h>

#include <fmt/format.h>

namespace weir::log::test {

// Builds the tiered segments of a partition. The record at offset N has the timestamp 1000 + 10 N,
// and a value that starts with N.
class UploadedPartition {
 public:
  UploadedPartition(ObjectStore& store, const std::string& topic, std::int32_t partition = 0)
      : store_(store) {
    stored.manifest.name = {topic, PartitionId(partition)};
    stored.manifest.topic_id.bytes[0] = 7;
    stored.manifest.partitions = partition + 1;
  }

  const Manifest& manifest() const { return stored.manifest; }

  void add_batch(int records, std::size_t value_bytes = 8, ProducerId producer = kNoProducerId) {
    BatchBuilder builder(static_cast<std::size_t>(records) * (value_bytes + 64) + 64);
    const Offset base = end;
    for (int i = 0; i < records; ++i, end = end.next()) {
      std::string value = std::to_string(end.value());
      value.resize(value_bytes, ' ');
      builder.append({{}, ByteView(value), 1000 + 10 * end.value(), {}});
    }
    SharedBytes batch = producer == kNoProducerId
                            ? builder.seal()
                            : builder.seal({producer, ProducerEpoch(0), 0, true});
    stamp_offset(batch.data(), base, LeaderEpoch(0));
    pending += batch.view();
  }

  // Uploads the batches since the last call as one segment, and commits it.
  Status upload(AbortedTransactions aborted = {}) {
    weir::testing::MemoryFileSystem files;
    const std::shared_ptr<File> file = files.open("segment", OpenMode::kCreateNew).value();
    WEIR_TRY(file->write_at(0, pending));
    const SegmentMeta meta{manifest().tiered_end(), end, {}, std::move(aborted)};
    WEIR_TRY_ASSIGN(const RemoteSegment segment,
                    upload_segment(store_, manifest(), *file, {0, pending.size(), meta, ++nonce_}));
    StoredManifest changed = stored;
    changed.manifest.segments.push_back(segment);
    WEIR_TRY_ASSIGN(stored, write_manifest(store_, std::move(changed)));
    pending.clear();
    return {};
  }

  StoredManifest stored;
  std::string pending;
  Offset end;

 private:
  ObjectStore& store_;
  std::uint64_t nonce_ = 0;
};

}  // namespace weir::log::test
