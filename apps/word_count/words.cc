#include "apps/word_count/words.h"

#include <array>

namespace weir::word_count {
namespace {

// What a byte becomes inside a word; 0 for bytes between words.
constexpr std::array<char, 256> make_table() {
  std::array<char, 256> table{};
  for (unsigned byte = 0; byte < table.size(); ++byte) {
    const bool upper = byte >= 'A' && byte <= 'Z';
    const bool other = (byte >= 'a' && byte <= 'z') || (byte >= '0' && byte <= '9') ||
                       byte == '_' || byte >= 0x80U;
    if (upper) {
      table[byte] = static_cast<char>(byte - 'A' + 'a');
    } else if (other) {
      table[byte] = static_cast<char>(byte);
    }
  }
  return table;
}
constexpr std::array<char, 256> kTable = make_table();

char lower(char byte) {
  return kTable[static_cast<unsigned char>(byte)];
}

}  // namespace

bool is_word_byte(char byte) {
  return lower(byte) != 0;
}

std::vector<std::string> words(std::string_view line) {
  // No branch depends on where a word ends: a processor guesses that wrong every time.
  std::string lowered(line);
  std::size_t count = 0;
  unsigned was_between = 1;
  for (char& byte : lowered) {
    byte = lower(byte);
    const unsigned is_between = byte == 0 ? 1 : 0;
    count += was_between & ~is_between;
    was_between = is_between;
  }
  std::vector<std::string> result;
  result.reserve(count);
  for (const char* at = lowered.c_str(); count > 0; --count) {
    while (*at == 0) {
      ++at;
    }
    at += result.emplace_back(at).size() + 1;  // up to the next 0
  }
  return result;
}

}  // namespace weir::word_count
