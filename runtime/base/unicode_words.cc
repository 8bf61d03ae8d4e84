#include <weir/runtime/internal/word_mask.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/words.h>

#include <algorithm>
#include <array>
#include <climits>
#include <clocale>
#include <cstring>
#include <cwchar>
#include <cwctype>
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

// The C library's Unicode tables, independent of the user's locale; null if they are missing.
locale_t unicode_locale() {
  static auto* const locale = [] {
    auto* const loaded = ::newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
    if (loaded == nullptr) {
      WEIR_WARN(
          "only ASCII characters separate words or change their case; install the C.UTF-8 locale");
    }
    return loaded;
  }();
  return locale;
}

// Combining marks, joiners and soft hyphens continue a word but do not start one.
bool extends_word(wint_t character) {
  static const wctype_t combining = ::wctype_l("combining", unicode_locale());
  return character == 0xAD || character == 0x200C || character == 0x200D || character == 0x2060 ||
         std::iswctype(character, combining) != 0;
}

// Replaces the non-ASCII separators by 0.
void mask_unicode(std::string& text) {
  if (unicode_locale() == nullptr) {
    return;
  }
  auto* const previous = ::uselocale(unicode_locale());
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (static_cast<unsigned char>(text[at]) < 0xC2U) {
      continue;
    }
    wchar_t wide = 0;
    std::mbstate_t state{};
    // NOLINTNEXTLINE(concurrency-mt-unsafe): it is safe with the caller's own state
    const std::size_t size = std::mbrtowc(&wide, &text[at], text.size() - at, &state);
    if (size > 4) {
      continue;
    }
    // NOLINTNEXTLINE(bugprone-signed-char-misuse): a decoded code point is never negative
    const auto character = static_cast<wint_t>(wide);
    const bool separates = extends_word(character)
                               ? at == 0 || text[at - 1] == 0
                               : std::iswpunct(character) != 0 || std::iswspace(character) != 0 ||
                                     std::iswcntrl(character) != 0;
    if (separates) {
      std::fill_n(&text[at], size, '\0');
    }
  }
  ::uselocale(previous);
}

// Upper case first, so that variants such as the final sigma become one letter. The dotless i is a
// letter of its own.
wint_t folded(wint_t character) {
  constexpr wint_t kDotlessI = 0x131;
  return character == kDotlessI ? character : std::towlower(std::towupper(character));
}

// NOLINTBEGIN(concurrency-mt-unsafe): the conversions are safe with the caller's own state
std::string fold_unicode(std::string_view text) {
  auto* const previous = ::uselocale(unicode_locale());
  std::string result;
  result.reserve(text.size());
  while (!text.empty()) {
    wchar_t wide = 0;
    std::mbstate_t state{};
    std::size_t size = std::mbrtowc(&wide, text.data(), text.size(), &state);
    if (size < 2 || size > 4) {
      size = 1;
      result += text.front();
    } else {
      std::array<char, MB_LEN_MAX> bytes{};
      // NOLINTNEXTLINE(bugprone-signed-char-misuse): a decoded code point is never negative
      const auto lowered = static_cast<wchar_t>(folded(static_cast<wint_t>(wide)));
      const std::size_t written = std::wcrtomb(bytes.data(), lowered, &state);
      result +=
          written <= bytes.size() ? std::string_view(bytes.data(), written) : text.substr(0, size);
    }
    text.remove_prefix(size);
  }
  ::uselocale(previous);
  return result;
}
// NOLINTEND(concurrency-mt-unsafe)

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
  return is_ascii || unicode_locale() == nullptr
             ? words_of_mask(mask, count)
             : internal::words_in_ascii_lower_case(fold_unicode(line));
}

}  // namespace weir
