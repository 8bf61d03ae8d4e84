#include "apps/lib/input/member_names.h"

#include "apps/lib/input/ascii.h"

#include <string>

namespace weir::cli {
namespace {

std::string name_without(std::string_view name, std::string_view characters) {
  std::string rest = lower_case(name);
  std::erase_if(rest, [&](char byte) { return characters.find(byte) != std::string_view::npos; });
  return rest;
}

}  // namespace

NameMatch match_names(std::string_view a, std::string_view b) {
  constexpr std::string_view kPunctuation = R"( !"#$%&'()*+,-./:;<=>?@[\]^_`{|}~)";
  if (a == b) {
    return NameMatch::kExact;
  }
  const std::string letters = name_without(a, kPunctuation);
  if (letters.empty() || letters != name_without(b, kPunctuation)) {
    return NameMatch::kNone;
  }
  return name_without(a, " _-") == name_without(b, " _-") ? NameMatch::kSimilar
                                                          : NameMatch::kLetters;
}

}  // namespace weir::cli
