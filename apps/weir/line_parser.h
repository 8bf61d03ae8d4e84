#pragma once

#include "apps/lib/input/csv_input.h"
#include "apps/lib/input/json_members.h"
#include "apps/lib/input/line_input.h"
#include "apps/weir/commands.h"
#include "apps/weir/json_input.h"
#include "apps/weir/named_fields.h"

#include <weir/log/producer.h>

#include <optional>
#include <string>
#include <string_view>

namespace weir::cli {

// Turns the input lines of `weir produce` into records.
class LineParser {
 public:
  // `options` and `notices` outlive the parser. Errors: kInvalidArgument.
  static Result<LineParser> create(const ProduceOptions& options,
                                   const std::vector<std::string>& paths, Notices& notices);

  bool reads_csv() const { return reads_csv_; }
  // Whether the file is Parquet, whose rows parse() takes as JSON. Errors: the input's.
  Result<bool> reads_parquet(InputFile& file, const std::string& path) const;
  // Those of the value's schema and of the options; all before open_schemas() or without a schema.
  SchemaLayout parquet_columns() const;
  // Call it after open_schemas().
  LineInput::Options line_options(std::size_t record_bytes_max) const;
  // Whether a line without its line end is blank, and cannot be a record in this format.
  bool skips(std::string_view line) const;
  // Whether a line can name its partition.
  bool reads_partitions() const { return options_.parse_partition || reads_fields_; }
  // Call it before parse(). It opens the registry only if the options name a schema.
  Status open_schemas(Backend& log);
  // The record borrows from `line` and from the parser until the next call. Errors: kInvalidRecord;
  // kUnsupported for a schema that cannot be validated.
  Result<log::ProducerRecord> parse(std::string_view line, std::uint64_t number);
  Result<log::ProducerRecord> parse(const CsvRow& row);
  // Call it after open_schemas().
  const CsvInput::Options& csv_options() const { return csv_; }

 private:
  LineParser(const ProduceOptions& options, const std::string& path);
  Status check_field_options(const std::string& path) const;
  log::ProducerRecord new_record() const;
  Status take_named_fields(std::string_view object, log::ProducerRecord& record);
  void set_timestamp(Timestamp time, log::ProducerRecord& record);
  Status take_time(std::string_view line, std::uint64_t number, log::ProducerRecord& record);
  Status encode(log::ProducerRecord& record);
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
  bool reads_csv_;
  bool warned_of_1970_ = false;
  Timestamp timestamp_ = kNoTimestamp;
  Headers headers_;
  JsonInputRecord json_;
  NamedFields named_fields_;
  std::optional<SchemaInput> schemas_;
  CsvInput::Options csv_;
  std::optional<JsonMembers> times_;  // of --timestamp-field in JSON Lines
  std::string key_;
};

}  // namespace weir::cli
