#pragma once

#include "apps/lib/cli/readable_json.h"

#include <weir/operators/internal/output_types.h>

#include <map>
#include <optional>
#include <string>

namespace weir::main_program {

// How the records of one output are shown. Immutable.
class ResultForm {
 public:
  enum class Style { kStored, kReadable };

  ResultForm(const internal::OutputType& type, Style style);

  const internal::OutputKeys& keys() const { return keys_; }
  const std::string& value_layout() const { return value_layout_; }
  bool is_readable() const { return readable_keys_.has_value(); }

  // Whether key_json() only quotes a key of plain characters.
  bool has_text_keys() const { return has_text_keys_; }

  // A windowed key is an array of the key and its times.
  std::string key_json(NullableBytes bytes) const;
  // Of a key without its window.
  std::string plain_key_json(ByteView bytes) const;
  std::string value_json(NullableBytes bytes) const;
  std::string timestamp_json(Timestamp time) const;

 private:
  internal::OutputKeys keys_;
  std::string value_layout_;
  bool has_text_keys_;
  std::optional<cli::ReadableJson> readable_keys_;
  std::optional<cli::ReadableJson> readable_values_;
};

// Appends JSON as escaped text. Strings have no quotes, and the elements of an array are columns.
void append_columns(std::string_view json, std::string& line);

// By topic or store.
using ResultForms = std::map<std::string, ResultForm>;

}  // namespace weir::main_program
