#include "apps/lib/input/member_names.h"

#include "apps/lib/input/ascii.h"

namespace weir::cli {
namespace {

// Compares without regard to case. It runs for each line of JSON that lacks an optional member.
template <class Counts>
bool have_same_letters(std::string_view a, std::string_view b, Counts counts) {
  const auto take = [counts](std::string_view& rest) {
    for (; !rest.empty(); rest.remove_prefix(1)) {
      if (const char byte = rest.front(); counts(byte)) {
        rest.remove_prefix(1);
        return is_upper(byte) ? byte - 'A' + 'a' : static_cast<unsigned char>(byte);
      }
    }
    return -1;
  };
  while (!a.empty() || !b.empty()) {
    if (take(a) != take(b)) {
      return false;
    }
  }
  return true;
}

}  // namespace

NameMatch match_names(std::string_view a, std::string_view b) {
  if (a == b) {
    return NameMatch::kExact;
  }
  const auto is_no_punctuation = [](char byte) {
    return (byte >= 'a' && byte <= 'z') || is_upper(byte) || is_digit(byte) || byte < ' ' ||
           byte > '~';
  };
  if (!have_same_letters(a, b, is_no_punctuation) || std::ranges::none_of(a, is_no_punctuation)) {
    return NameMatch::kNone;
  }
  const auto is_no_gap = [](char byte) { return byte != ' ' && byte != '_' && byte != '-'; };
  return have_same_letters(a, b, is_no_gap) ? NameMatch::kSimilar : NameMatch::kLetters;
}

}  // namespace weir::cli
