#pragma once

#include "apps/lib/input/notices.h"

#include <weir/runtime/result.h>

#include <cstdint>
#include <string>
#include <string_view>

// The rules for decimals and members of one byte, which CSV and JSON share.

namespace weir::cli {

// False if fit_to_scale() would return `text` unchanged.
bool may_exceed_scale(std::string_view text, int scale);
// Rounds the digits of a JSON number to `scale` places, by a `mode` of FileFormat::round. Other text
// is unchanged. Errors: kInvalidRecord if the value would change and `mode` is empty.
Result<std::string> fit_to_scale(std::string_view text, int scale, std::string_view mode);

// A type layout does not tell a char from an int8_t, so a digit is a number for both. This warns once
// if a member also gets other characters.
class CharacterWatch {
 public:
  void see(std::string_view text, const std::string& label, std::uint64_t line, Notices& notices);
  bool operator==(const CharacterWatch&) const = default;

 private:
  bool has_digit_ = false;
  bool has_other_ = false;
};

}  // namespace weir::cli
