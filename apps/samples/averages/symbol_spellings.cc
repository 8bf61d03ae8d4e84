#include "apps/samples/averages/symbol_spellings.h"

#include "apps/lib/input/ascii.h"

namespace weir::averages {
namespace {

std::string plain_form(std::string_view symbol) {
  std::string plain;
  while (!symbol.empty()) {
    // U+FF01 to U+FF5E are the full-width forms of U+0021 to U+007E.
    const bool is_upper_block = symbol.starts_with("\xEF\xBD");
    if (symbol.size() >= 3 && (is_upper_block || symbol.starts_with("\xEF\xBC"))) {
      const unsigned low_bits = static_cast<unsigned char>(symbol[2]) & 0x3FU;
      plain += static_cast<char>(low_bits + (is_upper_block ? 0x60U : 0x20U));
      symbol.remove_prefix(3);
    } else {
      plain += symbol.front();
      symbol.remove_prefix(1);
    }
  }
  while (!plain.empty() &&
         (plain.back() == '.' || static_cast<unsigned char>(plain.back()) < ' ')) {
    plain.pop_back();
  }
  return cli::lower_case(plain);
}

}  // namespace

std::optional<std::string> SymbolSpellings::add(const std::string& symbol) {
  if (is_done_ || seen_.size() >= kSymbolsMax || !seen_.insert(symbol).second) {
    return std::nullopt;
  }
  const auto [entry, is_new] = by_plain_form_.try_emplace(plain_form(symbol), symbol);
  is_done_ = !is_new;
  return is_new ? std::nullopt : std::optional(entry->second);
}

}  // namespace weir::averages
