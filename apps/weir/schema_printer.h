#pragma once

#include "apps/weir/record_text.h"

#include <weir/state/schemas/record_converter.h>

#include <memory>

namespace weir::cli {

// Converts the keys and values whose format is `schema` to JSON.
class SchemaPrinter {
 public:
  SchemaPrinter(std::shared_ptr<SchemaRegistry> registry, std::string_view topic,
                const RecordFormat& format, Format output);

  // A bad record is reported on stderr and marked in the result.
  // Errors: the registry's, which say nothing about the record.
  Result<DecodedFields> decode(const TopicPartition& partition, const RecordView& record);
  // Errors: kCorrupt if there has been a bad record.
  Status summary() const;

 private:
  Result<std::string> decode_field(RecordDecoder& decoder, ByteView bytes,
                                   const TopicPartition& partition, const RecordView& record);

  const std::shared_ptr<SchemaRegistry> registry_;
  const Format output_;
  std::optional<RecordDecoder> keys_;
  std::optional<RecordDecoder> values_;
  std::uint64_t invalid_ = 0;
};

}  // namespace weir::cli
