#pragma once

#include <array>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

// The values of a row as a program and weir-parquet exchange them (docs/adr/0077).

namespace weir::parquet {

struct Cell {
  enum class Kind : std::uint8_t {
    // With a `number`.
    kNull,
    kBoolean,
    kNumber,     // times ten to the `scale`
    kFloat,      // the bits of a double
    kInstant,    // the seconds since 1970, times ten to the `scale`
    kLocalTime,  // the same, without a zone
    kDate,       // the days since 1970
    // With a `text`.
    kText,  // valid UTF-8
    kBytes,
    kJson,
  };

  static Cell of_text(Kind kind, std::string_view text) { return {kind, 0, 0, text}; }

  Kind kind = Kind::kNull;
  std::uint8_t scale = 0;  // at most kScaleMax
  std::int64_t number = 0;
  std::string_view text = {};
};

inline constexpr int kScaleMax = 18;
inline constexpr std::array<std::int64_t, kScaleMax + 1> kPowersOfTen = [] {
  std::array<std::int64_t, kScaleMax + 1> powers{1};
  for (std::size_t i = 1; i < powers.size(); ++i) {
    powers[i] = 10 * powers[i - 1];
  }
  return powers;
}();

// The kind, the scale, and the number or the size of the text, which follows.
inline constexpr std::size_t kCellHeadBytes = 2 + sizeof(std::int64_t);

inline std::size_t cell_bytes(const Cell& cell) {
  return kCellHeadBytes + cell.text.size();
}

// Writes cell_bytes(), and returns the position after them.
inline char* put_cell(const Cell& cell, char* out) {
  const std::int64_t number = cell.kind >= Cell::Kind::kText ? std::ssize(cell.text) : cell.number;
  out[0] = static_cast<char>(cell.kind);
  out[1] = static_cast<char>(cell.scale);
  std::memcpy(out + 2, &number, sizeof(number));
  return std::char_traits<char>::copy(out + kCellHeadBytes, cell.text.data(), cell.text.size()) +
         cell.text.size();
}

void append_cell(const Cell& cell, std::string& row);

// Removes the first cell of a row. After the last one, the cells are null.
inline Cell take_cell(std::string_view& row) {
  if (row.size() < kCellHeadBytes) {
    return {};
  }
  Cell cell{static_cast<Cell::Kind>(row[0]), static_cast<std::uint8_t>(row[1])};
  std::memcpy(&cell.number, row.data() + 2, sizeof(cell.number));
  row.remove_prefix(kCellHeadBytes);
  if (cell.kind >= Cell::Kind::kText) {
    cell.text = row.substr(0, static_cast<std::size_t>(cell.number));
    row.remove_prefix(cell.text.size());
  }
  return cell;
}

// Times are ISO 8601, and bytes are as in json_bytes().
void append_json(const Cell& cell, std::string& json);
// "12:30:15.25", of the seconds since midnight times ten to the `scale`.
std::string time_of_day_text(std::int64_t count, int scale);

}  // namespace weir::parquet
