#pragma once

#include "apps/lib/input/narrow_numbers.h"
#include "apps/lib/input/notices.h"
#include "apps/lib/input/object_splitter.h"
#include "apps/lib/input/reader_memory.h"
#include "apps/lib/input/schema_layout.h"
#include "apps/lib/input/text_buffer.h"
#include "apps/lib/input/time_column.h"

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace weir::cli {

// Rewrites a JSON document from a file so that its type's serde reads what the file means: times in
// any spelling and zone, numbers in quotation marks, null markers, rounding, and members under a
// similar name. Everything else is left for the serde to read or refuse.
//
// Threading: confined to its owner.
class JsonMembers {
 public:
  // `type`: the argument of a layout "json<...>". Borrows `format` and `notices`.
  JsonMembers(const state::TypeLayout& type, const TimeSpelling& times, const FileFormat& format,
              Notices& notices);
  // Rewrites only the times in these members. A number stays, unless `times` says how to read it.
  JsonMembers(const std::vector<std::string>& names, const TimeSpelling& times, Notices& notices);

  // Returns `json`, or a text that is valid until the next call. Errors: as TimeColumn::convert().
  Result<std::string_view> convert(std::string_view json, std::uint64_t line);
  // The members of what convert() has returned last; none if that is no valid object.
  std::span<const ExportMember> members() {
    return is_object_ ? root_.splitter.members() : std::span<ExportMember>();
  }
  // Whether a member of the document has members or elements.
  bool has_nested_parts() const { return has_nested_parts_; }
  void exchange(ReaderMemory& memory) { exchange(root_, memory); }

 private:
  // A member, and the part that it is read as.
  struct Match {
    std::size_t member = 0;
    std::size_t part = 0;
    bool is_renamed = false;
    std::optional<ExportValue> change = {};  // in the current document
  };
  struct Part {
    std::string name;   // in its object; empty in a container
    std::string label;  // for messages
    SchemaField field;
    std::optional<TimeColumn> times = {};
    std::vector<Part> parts = {};  // the members, or what the elements of a container repeat
    unsigned notes = 0;            // those that `notices_` has had
    bool is_char = false;
    // The current object or array, and what is kept as long as its members have the same names.
    ObjectSplitter splitter = {};
    std::vector<Match> matches = {};
    std::vector<std::string> prefixes = {};  // what precedes each value in `joined`
    TextBuffer joined = {};
  };

  Part plan(const state::TypeLayout& type, const std::string& path, const TimeSpelling& times,
            int depth);
  static void exchange(Part& part, ReaderMemory& memory);
  static void match_members(Part& part);
  static void join_members(Part& part, char open);
  // These set `change` unless the value stays as it is.
  Status rewrite_nested(Part& part, const ExportValue& value, std::optional<ExportValue>& change);
  Status rewrite_scalar(Part& part, const ExportValue& value, std::optional<ExportValue>& change);
  Status rewrite_time(Part& part, const ExportValue& value, std::optional<ExportValue>& change);
  void rewrite_decimal(const Part& part, const ExportValue& value,
                       std::optional<ExportValue>& change);
  // Returns whether the members of `part.splitter` have changed; `part.joined` is then their JSON.
  Result<bool> rewrite_members(Part& part, char open);
  ExportValue keep_scalar(std::string_view json);

  const FileFormat* format_ = nullptr;
  Notices& notices_;
  bool has_nested_parts_ = false;
  bool keeps_numbers_ = false;
  bool is_object_ = false;  // the last document
  Part root_;
  exporting::TextArena arena_;
  TextBuffer quoted_;
  std::uint64_t line_ = 0;
};

}  // namespace weir::cli
