#pragma once

#include "apps/lib/input/line_reader.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace weir::cli {

// Finds the records in a series of JSON documents of any size. In each, a JSON Pointer (RFC 6901)
// selects an array of records, or one object.
//
// Bounds:    it keeps one value. One that is longer than `value_bytes_max` is only searched for its
//            end, and as a record it is `too_long`.
// Threading: confined to its owner.
class JsonDocuments {
 public:
  // Returns the next piece of text, which is empty only at the end.
  using Read = std::function<Result<std::string_view>()>;

  // `pointer`: "" or "/" for the document itself.
  JsonDocuments(Read read, std::string pointer, std::size_t value_bytes_max);

  // A record without line breaks, or nullopt at the end. Errors, after which it must not be called:
  // kInvalidRecord; those of `read`.
  Result<std::optional<LineReader::Line>> next();
  // Where the last value or error begins.
  std::uint64_t line() const { return first_line_; }

 private:
  // An open array or object on the way to the records.
  struct Level {
    char close = ']';
    std::uint64_t count = 0;
  };

  bool fill();
  // Skips white space, and returns whether text follows.
  bool find_token();
  bool is_at(char token);
  bool take(char token);
  Error unexpected(std::string_view expected) const;
  Status read_value();
  // Reads up to the next value of the innermost level. Returns whether the pointer selects it.
  Result<bool> enter_value();
  // Passes a value or a bracket. Returns whether `value_` is then a record.
  Result<bool> step();

  Read read_;
  std::string pointer_;
  std::vector<std::string> path_;
  std::size_t value_bytes_max_;
  std::vector<Level> levels_;
  bool lacks_records_ = false;  // in the current document, so far
  std::string_view unread_;
  bool is_at_end_ = false;
  Status failure_;  // of `read_`
  std::uint64_t line_ = 1;
  std::uint64_t first_line_ = 1;
  std::string value_;
  std::uint64_t value_size_ = 0;
  std::string text_;  // of the last value that was a string
};

// If `head` is one JSON object or its start, the names that lead to its first array of objects.
std::vector<std::string> path_to_objects(std::string_view head);

}  // namespace weir::cli
