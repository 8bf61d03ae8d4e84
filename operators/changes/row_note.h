#pragma once

#include <weir/state/serde.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace weir::internal {

// What the reader of change events tells their table in a header of the repartition record
// (docs/internals/formats/repartition.md). It borrows its text.
struct RowNote {
  enum class Kind : char {
    kFailed = 'f',        // the record's value is the message
    kUnfitKeyGone = 'g',  // a row whose key did not fit was deleted
    kLacksColumns = 'l',
  };
  static constexpr std::string_view kHeader = "_wr";

  Kind kind = Kind::kFailed;
  std::string_view row = {};                  // kLacksColumns: how a message names the row
  std::vector<std::string_view> absent = {};  // kLacksColumns: the members without a column

  std::string encode() const {
    std::string out(1, static_cast<char>(kind));
    append_element(row, out);
    for (const std::string_view member : absent) {
      append_element(member, out);
    }
    return out;
  }

  static Result<RowNote> decode(ByteView bytes) {
    if (bytes.find_first_of("fgl") != 0) {
      return malformed_value("row note", bytes);
    }
    RowNote note{.kind = static_cast<Kind>(bytes.front())};
    bytes.remove_prefix(1);
    WEIR_TRY_ASSIGN(const NullableBytes name, take_element(bytes));
    note.row = name.view_or_empty();
    while (!bytes.empty()) {
      WEIR_TRY_ASSIGN(const NullableBytes member, take_element(bytes));
      note.absent.push_back(member.view_or_empty());
    }
    return note;
  }
};

inline std::string lost_column_message(std::string_view row,
                                       std::span<const std::string_view> members) {
  return fmt::format(
      "{} has lost the column of the member '{}', which was dropped or renamed; restore the column "
      "and have the table copied again (--resync, or a new snapshot), or change the member and "
      "reset the application",
      row, fmt::join(members, "' or '"));
}

}  // namespace weir::internal
