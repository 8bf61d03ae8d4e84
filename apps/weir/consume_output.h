#pragma once

#include "apps/lib/cli/columns.h"
#include "apps/lib/input/object_splitter.h"
#include "apps/lib/main/result_table.h"
#include "apps/weir/record_text.h"

#include <optional>
#include <string>
#include <utility>

namespace weir::cli {

// Whether the record's key, without its window, is printed as `key` or has those bytes.
bool has_key(const RecordFormat& format, const RecordView& record, const DecodedFields& decoded,
             const std::string& key);

// Prints the records of `weir consume` as lines, as a table on a terminal, or as CSV.
//
// Bounds:    those of LineTable and ResultTable.
// Threading: confined to its owner.
class ConsumeOutput {
 public:
  enum class Form { kText, kJson, kCsv };

  // Borrows `format`, which may change until the first record.
  ConsumeOutput(Form form, const RecordFormat& format) : form_(form), format_(format) {}

  // Whether text has headings, and keys even without --print-key.
  bool may_be_table() const;
  // What an application has recorded of the topic.
  void set_type(std::optional<internal::OutputType> type) { type_ = std::move(type); }
  // Errors: those of ResultTable::add().
  Status print(const TopicPartition& partition, const RecordView& record,
               const DecodedFields& decoded);
  // Writes all that was printed, unless it is CSV.
  void flush();
  // Call after the last record. Errors: those of ResultTable::print().
  Status finish();
  Output& stream() { return out_; }

 private:
  void begin_table(const RecordView& first);
  void begin_csv(const std::string& topic);
  Status add_csv(const TopicPartition& partition, RecordView record, const DecodedFields& decoded);
  std::string csv_json(ByteView bytes, const std::string& format,
                       const std::optional<std::string>& decoded);

  const Form form_;
  const RecordFormat& format_;
  std::optional<internal::OutputType> type_;
  Output out_;
  bool has_begun_ = false;
  std::optional<RecordFormat> table_format_;
  std::optional<LineTable> table_;
  std::optional<main_program::ResultTable> csv_;
  ObjectSplitter objects_;
};

}  // namespace weir::cli
