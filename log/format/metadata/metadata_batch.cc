#include "log/format/metadata/metadata_batch.h"

#include "log/format/record/batch_builder.h"
#include "log/format/record/batch_decoder.h"

#include <fmt/format.h>

#include <utility>

namespace weir::log {

Result<MetadataBatch> decode_metadata_batch(ByteView bytes) {
  MetadataBatch batch;
  WEIR_TRY_ASSIGN(batch.header, verify_batch(bytes));
  RecordViews records;
  SharedBytes decompressed;
  WEIR_TRY(decode_records(batch.header, bytes, DecodeLimits{}, records, decompressed));
  batch.records.reserve(records.size());
  for (const RecordView& record : records) {
    if (batch.header.is_control()) {
      WEIR_TRY(read_voters_record(record, batch.voters));
    } else if (!record.value.is_null()) {
      WEIR_TRY_ASSIGN(MetadataRecord decoded, decode_metadata_record(record.value.view()));
      batch.records.push_back(std::move(decoded));
    }
  }
  return batch;
}

Result<SharedBytes> encode_metadata_batch(const std::vector<MetadataRecord>& records,
                                          Timestamp now) {
  if (records.empty()) {
    return Error(Errc::kInvalidArgument, "a metadata change needs at least one record");
  }
  std::vector<std::string> values;
  values.reserve(records.size());
  std::size_t bytes = kBatchHeaderBytes;
  for (const MetadataRecord& record : records) {
    constexpr std::size_t kFramingBytesMax = 64;
    bytes += values.emplace_back(encode_metadata_record(record)).size() + kFramingBytesMax;
  }
  BatchBuilder builder(bytes);  // no larger than needed: the log's tail cache keeps the buffer
  for (const std::string& value : values) {
    WEIR_ASSERT(builder.append(RecordRef{{}, ByteView(value), now, {}}));
  }
  if (builder.size_bytes() > kMetadataBatchBytesMax) {
    return Error(Errc::kRecordTooLarge,
                 fmt::format("a metadata change of {} bytes is over the limit of {}; split it",
                             builder.size_bytes(), kMetadataBatchBytesMax));
  }
  return builder.seal();
}

}  // namespace weir::log
