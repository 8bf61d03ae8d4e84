#pragma once

#include "log/format/metadata/metadata_records.h"
#include "log/format/metadata/voter_set.h"
#include "log/format/record/batch_header.h"

#include <vector>

namespace weir::log {

// A topic with all its partitions is one batch (Kafka's KafkaRaftClient.MAX_BATCH_SIZE_BYTES).
inline constexpr std::size_t kMetadataBatchBytesMax = 8U << 20U;

// One decoded batch of the metadata log.
struct MetadataBatch {
  BatchHeader header;
  std::vector<MetadataRecord> records = {};
  VoterSet voters = {};  // empty unless the batch changes them
};

// Verifies the CRC. Errors: kCorrupt, kUnsupported.
Result<MetadataBatch> decode_metadata_batch(ByteView bytes);
// Errors: kInvalidArgument (no records), kRecordTooLarge.
Result<SharedBytes> encode_metadata_batch(const std::vector<MetadataRecord>& records,
                                          Timestamp now);

}  // namespace weir::log
