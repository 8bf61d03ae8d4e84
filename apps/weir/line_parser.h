#pragma once

#include "apps/weir/commands.h"
#include "apps/weir/json_input.h"

#include <weir/log/producer.h>

#include <optional>
#include <string>
#include <string_view>

namespace weir::cli {

// Turns the input lines of `weir produce` into records.
class LineParser {
 public:
  // `options` outlives the parser. Errors: kInvalidArgument.
  static Result<LineParser> create(const ProduceOptions& options);

  bool reads_json() const { return reads_json_; }
  // Whether a line can name its partition.
  bool reads_partitions() const { return options_.parse_partition || reads_fields_; }
  // Call it before parse(). It opens the registry only if the options name a schema.
  Status open_schemas(Backend& log);
  // The record borrows from `line` and from the parser until the next call. Errors: kInvalidRecord;
  // kUnsupported for a schema that cannot be validated.
  Result<log::ProducerRecord> parse(std::string_view line);

 private:
  explicit LineParser(const ProduceOptions& options);
  Status parse_text(std::string_view line, log::ProducerRecord& record) const;
  Status parse_fields(std::string_view line, log::ProducerRecord& record) const;
  Status parse_json(std::string_view line, log::ProducerRecord& record);
  // Removes the first field and its separator from `rest`.
  std::optional<std::string_view> take_field(std::string_view& rest) const;
  NullableBytes value_of(std::string_view text) const;

  const ProduceOptions& options_;
  std::string separator_;
  bool parses_key_;
  bool reads_json_;
  bool reads_fields_;
  bool warned_of_1970_ = false;
  Timestamp timestamp_ = kNoTimestamp;
  Headers headers_;
  JsonInputRecord json_;
  std::optional<SchemaInput> schemas_;
};

}  // namespace weir::cli
