#include <weir/runtime/assert.h>
#include <weir/runtime/internal/word_mask.h>
#include <weir/runtime/words.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>
#include <utf8proc.h>
#include <utility>

namespace weir {
namespace {

// What a byte becomes inside a word; 0 for bytes between words.
constexpr std::array<char, 256> make_word_bytes() {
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
constexpr std::array<char, 256> kWordBytes = make_word_bytes();

char word_byte(char byte) {
  return kWordBytes[static_cast<unsigned char>(byte)];
}

const std::uint8_t* utf8_bytes(std::string_view text) {
  return reinterpret_cast<const std::uint8_t*>(text.data());
}

// Reads the first character. Returns its size, or 0 unless it is valid UTF-8.
std::size_t read_character(std::string_view text, std::int32_t& character) {
  const utf8proc_ssize_t size = utf8proc_iterate(utf8_bytes(text), std::ssize(text), &character);
  return size > 0 ? static_cast<std::size_t>(size) : 0;
}

bool is_mark(std::int32_t character) {
  const utf8proc_category_t category = utf8proc_category(character);
  return category >= UTF8PROC_CATEGORY_MN && category <= UTF8PROC_CATEGORY_ME;
}

// Combining marks, joiners and soft hyphens continue a word but do not start one. A character that
// is newer than the tables counts as a letter.
bool separates_words(std::int32_t character, bool follows_word) {
  if (is_mark(character) || character == 0xAD || character == 0x200C || character == 0x200D ||
      character == 0x2060) {
    return !follows_word;
  }
  return utf8proc_category(character) > UTF8PROC_CATEGORY_NL;  // no letter or digit
}

// Replaces the non-ASCII separators by 0.
void mask_unicode(std::string& text) {
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (static_cast<unsigned char>(text[at]) < 0xC2U) {
      continue;
    }
    std::int32_t character = 0;
    const std::size_t size = read_character(std::string_view(text).substr(at), character);
    if (size > 0 && separates_words(character, at > 0 && text[at - 1] != 0)) {
      std::fill_n(&text[at], size, '\0');
    }
  }
}

// Upper case first, so that variants such as the final sigma become one letter. The dotless i is a
// letter of its own.
std::int32_t folded(std::int32_t character) {
  constexpr std::int32_t kDotlessI = 0x131;
  return character == kDotlessI ? character : utf8proc_tolower(utf8proc_toupper(character));
}

// Composes before the folding, so that a letter has one case in all its forms, and again after it,
// because some letters are composed only in lower case. Requires: `text` is valid UTF-8.
void append_folded(std::string_view text, std::string& out) {
  // NOLINTNEXTLINE(clang-analyzer-optin.core.EnumCastOutOfRange): the options are bits
  constexpr auto kComposed = static_cast<utf8proc_option_t>(UTF8PROC_STABLE | UTF8PROC_COMPOSE);
  // No character decomposes into more than two for each of its bytes. The last is for a NUL.
  std::vector<std::int32_t> characters((2 * text.size()) + 1);
  utf8proc_ssize_t count = utf8proc_decompose(utf8_bytes(text), std::ssize(text), characters.data(),
                                              std::ssize(characters), kComposed);
  WEIR_ASSERT(count >= 0 && count < std::ssize(characters));
  count = utf8proc_normalize_utf32(characters.data(), count, kComposed);
  std::transform(characters.begin(), characters.begin() + count, characters.begin(), folded);
  const utf8proc_ssize_t size = utf8proc_reencode(characters.data(), count, kComposed);
  out.append(reinterpret_cast<const char*>(characters.data()), static_cast<std::size_t>(size));
}

// The size of the first character and of those after it that are not ASCII; 0 if it is not valid.
// utf8proc sorts marks in quadratic time, so a stretch ends after 30 of them in a row, the limit of
// Unicode's stream-safe format. Its version 2.8 also drops U+11A7 after a Hangul syllable.
std::size_t stretch_size(std::string_view text) {
  constexpr int kMarksMax = 30;
  std::int32_t character = 0;
  std::size_t end = read_character(text, character);
  for (int marks = 0;
       end > 0 && end < text.size() && static_cast<unsigned char>(text[end]) >= 0x80U;) {
    const std::size_t size = read_character(text.substr(end), character);
    marks = size > 0 && is_mark(character) ? marks + 1 : 0;
    if (size == 0 || marks > kMarksMax || character == 0x11A7) {
      break;
    }
    end += size;
  }
  return end;
}

std::string fold_unicode(std::string_view text) {
  std::string result;
  result.reserve(text.size());
  while (!text.empty()) {
    const std::size_t end = stretch_size(text);
    if (end > 1) {
      append_folded(text.substr(0, end), result);
    } else {
      result += text.front();
    }
    text.remove_prefix(std::max<std::size_t>(end, 1));
  }
  return result;
}

struct AsciiPass {
  std::size_t words = 0;
  bool is_ascii = true;
};

// Lowers ASCII letters and replaces the ASCII separators by 0.
inline AsciiPass mask_ascii(std::string& text) {
  // No branch depends on where a word ends: a processor guesses that wrong every time.
  std::size_t count = 0;
  unsigned was_between = 1;
  unsigned bits = 0;
  for (char& byte : text) {
    byte = word_byte(byte);
    bits |= static_cast<unsigned char>(byte);
    const unsigned is_between = byte == 0 ? 1 : 0;
    count += was_between & ~is_between;
    was_between = is_between;
  }
  return {count, bits < 0x80U};
}

[[gnu::flatten]] std::vector<std::string> words_of_mask(const std::string& mask,
                                                        std::size_t count) {
  constexpr std::size_t kShortWordMax = 15;  // it fits into a std::string itself
  const char* const end = mask.data() + mask.size();
  std::vector<std::string> result;
  result.reserve(count);
  for (const char* at = mask.c_str(); count > 0; --count) {
    while (*at == 0) {
      ++at;
    }
    const std::size_t size = std::strlen(at);
    // A copy of a fixed size has no branch on the word's length, which no processor can guess.
    if (size <= kShortWordMax && std::cmp_less_equal(kShortWordMax, end - at)) {
      result.emplace_back(at, kShortWordMax).erase(size);
    } else {
      result.emplace_back(at, size);
    }
    at += size + 1;
  }
  return result;
}

}  // namespace

std::string internal::word_mask(std::string_view line) {
  std::string mask(line);
  if (!mask_ascii(mask).is_ascii) {
    mask_unicode(mask);
  }
  return mask;
}

std::vector<std::string> internal::words_in_ascii_lower_case(std::string_view line) {
  std::string lowered(line);
  auto [count, is_ascii] = mask_ascii(lowered);
  if (!is_ascii) {
    mask_unicode(lowered);
    count = mask_ascii(lowered).words;
  }
  return words_of_mask(lowered, count);
}

std::vector<std::string> unicode_words(std::string_view line) {
  std::string mask(line);
  const auto [count, is_ascii] = mask_ascii(mask);
  return is_ascii ? words_of_mask(mask, count)
                  : internal::words_in_ascii_lower_case(fold_unicode(line));
}

}  // namespace weir
