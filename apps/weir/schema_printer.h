#pragma once

#include "apps/weir/bare_schema.h"
#include "apps/weir/record_text.h"

#include <weir/state/schemas/record_converter.h>

#include <memory>

namespace weir::cli {

// Converts the keys and values whose format is `schema` to JSON.
class SchemaPrinter {
 public:
  SchemaPrinter(std::shared_ptr<SchemaRegistry> registry, std::string_view topic,
                const RecordFormat& format, Format output);

  // Decodes that part by a schema file instead of the registry, unless `file` is empty.
  // Errors: as BareSchema::read().
  Status use_file(RecordPart part, const std::string& file, const std::string& message);
  // A bad record is reported on stderr and marked in the result.
  // Errors: the registry's, which say nothing about the record.
  Result<DecodedFields> decode(const TopicPartition& partition, const RecordView& record);
  // Errors: kCorrupt if there has been a bad record.
  Status summary() const;

 private:
  Result<std::string> decode_field(RecordDecoder& decoder, const std::optional<BareSchema>& bare,
                                   ByteView bytes, const TopicPartition& partition,
                                   const RecordView& record);

  const std::shared_ptr<SchemaRegistry> registry_;
  const Format output_;
  std::optional<RecordDecoder> keys_;
  std::optional<RecordDecoder> values_;
  std::optional<BareSchema> bare_keys_;
  std::optional<BareSchema> bare_values_;
  std::uint64_t invalid_ = 0;
};

}  // namespace weir::cli
