#pragma once

#include "apps/lib/input/json/json_splitter.h"

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace weir::cli {

// Validates and splits a series of JSON objects. Their writer usually repeats the names and the
// spaces, so the text between the values is only compared with that of the previous object.
//
// Threading: confined to its owner.
class ObjectSplitter {
 public:
  // As JsonSplitter::split(), but the text of an object may include the spaces around it.
  Result<ExportValue> split(std::string_view json);
  // Makes the elements the members. Requires and errors: as JsonSplitter::elements().
  Status split_array(std::string_view array);

  // They refer to the last text, and are valid until the next split. The caller may change them.
  std::span<ExportMember> members() { return members_; }
  // False if the members have the same names, in the same order, as after the previous split.
  bool has_new_names() const { return has_new_names_; }

 private:
  struct Label {
    std::string text;  // from the previous value, or from the start, to the member's value
    std::string name;
  };

  bool follow_labels(std::string_view json);
  const char* read_value(std::string_view json, const char* at, ExportValue& value);
  const char* read_other_value(std::string_view rest, ExportValue& value);
  void forget_labels();

  std::vector<Label> labels_;  // one for each member
  std::string ending_;         // what follows the last value; empty if there are no labels
  bool has_new_names_ = true;
  std::vector<ExportMember> members_;
  exporting::TextArena arena_;
};

// Frees the texts of `arena`, which are no longer needed, once they fill a good part of a block.
inline void recycle(exporting::TextArena& arena) {
  constexpr std::size_t kKeptBytesMax = 32U << 10U;
  if (arena.bytes() > kKeptBytesMax) {
    arena.clear();
  }
}

}  // namespace weir::cli
