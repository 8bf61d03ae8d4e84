#pragma once

#include "apps/lib/input/json/text_arena.h"

#include <weir/export/value.h>
#include <weir/runtime/result.h>

#include <string>
#include <string_view>
#include <vector>

namespace weir::exporting {

// Validates JSON (RFC 8259) and finds the members of its outermost object in one pass. Unlike a
// general parser it converts no numbers, so they keep their digits whatever their size.
class JsonSplitter {
 public:
  // Texts that contained escapes are kept in `arena`, which must outlive the splitter.
  explicit JsonSplitter(TextArena& arena) : arena_(arena) {}

  // Appends an object's members to `members`. The results are views of `json` or of the arena.
  // Errors: kInvalidRecord, also for more than 500 levels of nesting.
  Result<ExportValue> split(std::string_view json, std::vector<ExportMember>& members);
  // The elements of an array that split() has accepted, as members without names.
  Result<std::vector<ExportMember>> elements(std::string_view array);
  // Reads the value at the start of `rest` as split() reads a member's. False if it is not valid.
  bool read_member_value(std::string_view rest, ExportValue& value);

 private:
  bool take(char expected);
  void skip_space();
  bool skip_word(std::string_view word);
  bool skip_string();
  bool skip_escape();
  // Members are collected only if `members` is not null.
  bool read_array(int depth, std::vector<ExportMember>* members);
  bool read_object(int depth, std::vector<ExportMember>* members);
  bool read_value(int depth, ExportValue& value, std::vector<ExportMember>* members);
  // Removes the quotes and escapes of the string that was skipped last.
  bool unquote(std::string_view& text);

  TextArena& arena_;
  const char* at_ = nullptr;
  const char* end_ = nullptr;
  bool has_escapes_ = false;
  std::string scratch_;
};

// The length of the JSON number at the start of `text`, or 0.
std::size_t json_number_size(std::string_view text);

}  // namespace weir::exporting
