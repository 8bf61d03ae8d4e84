#pragma once

#include "apps/input/notices.h"
#include "apps/input/schema_layout.h"
#include "apps/input/time_column.h"
#include "apps/lib/export/core/json_splitter.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace weir::cli {

// Rewrites a JSON document from a file so that its type's serde reads what the file means: times in
// any spelling and zone, numbers in quotation marks, null markers, and required members under a
// similar name. Everything else is left for the serde to read or refuse.
//
// Threading: confined to its owner.
class JsonMembers {
 public:
  // `type`: the argument of a layout "json<...>". Borrows `null_markers` and `notices`.
  JsonMembers(const state::TypeLayout& type, const TimeSpelling& times,
              const std::vector<std::string>& null_markers, Notices& notices);
  // Rewrites only the time in the member `name`, in which a number counts milliseconds.
  JsonMembers(const std::string& name, const TimeSpelling& times, Notices& notices);

  // Returns `json`, or a text that is valid until the next call. Errors: as TimeColumn::convert().
  Result<std::string_view> convert(std::string_view json, std::uint64_t line);
  // Whether a time is deeper than in a member of the document.
  bool has_nested_times() const { return has_nested_times_; }

 private:
  // nullopt: unchanged.
  using Rewritten = Result<std::optional<std::string>>;
  struct Part {
    std::string name;   // in its object; empty in a container
    std::string label;  // for messages
    SchemaField field;
    std::optional<TimeColumn> times = {};
    std::vector<Part> parts = {};  // the members, or what the elements of a container repeat
  };

  Part plan(const state::TypeLayout& type, const std::string& path, const TimeSpelling& times,
            int depth);
  Rewritten rewrite(Part& part, const ExportValue& value);
  Rewritten rewrite_scalar(Part& part, const ExportValue& value);
  Rewritten rewrite_members(Part& part, const std::vector<ExportMember>& members, char open);

  const std::vector<std::string>* null_markers_ = nullptr;
  Notices& notices_;
  bool has_nested_times_ = false;
  bool keeps_numbers_ = false;
  Part root_;
  exporting::TextArena arena_;
  std::vector<ExportMember> members_;
  std::string rewritten_;
  std::uint64_t line_ = 0;
};

}  // namespace weir::cli
