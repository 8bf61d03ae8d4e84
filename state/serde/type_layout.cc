#include <weir/runtime/endian.h>
#include <weir/state/internal/type_layout.h>

#include <fmt/format.h>

#include <charconv>

namespace weir::state {
namespace {

constexpr int kLayoutDepthMax = 64;

// The length of the text before the first comma or closing bracket that belongs to an outer type.
std::size_t length_of_rest(std::string_view text) {
  std::size_t length = 0;
  for (int open = 0; length < text.size(); ++length) {
    const char c = text[length];
    if (open == 0 && (c == ',' || c == '>')) {
      break;
    }
    open += static_cast<int>(c == '<') - static_cast<int>(c == '>');
  }
  return length;
}

}  // namespace

std::string escape_member_name(std::string_view name) {
  std::string escaped;
  for (const char c : name) {
    const bool is_special = std::string_view("<>,@%").find(c) != std::string_view::npos;
    escaped += is_special ? fmt::format("%{:02x}", static_cast<int>(c)) : std::string(1, c);
  }
  return escaped;
}

std::string TypeLayout::member_name() const {
  std::string plain;
  for (std::size_t at = 0; at < name.size(); ++at) {
    plain += name[at];
    if (name[at] == '%' && at + 2 < name.size()) {
      std::from_chars(name.data() + at + 1, name.data() + at + 3, plain.back(), 16);
      at += 2;
    }
  }
  return plain;
}

TypeLayout take_layout(std::string_view& text, int depth) {
  TypeLayout type{text.substr(0, text.find_first_of("<>,@"))};
  text.remove_prefix(type.name.size());
  if (text.starts_with('<') && depth < kLayoutDepthMax) {
    do {
      text.remove_prefix(1);
      type.arguments.push_back(take_layout(text, depth + 1));
    } while (text.starts_with(','));
    text.remove_prefix(text.starts_with('>') ? 1 : 0);
  }
  type.version = text.substr(0, length_of_rest(text));
  text.remove_prefix(type.version.size());
  return type;
}

std::optional<WindowedLayout> WindowedLayout::of(std::string_view layout) {
  const bool of_session = layout.starts_with("session_windowed<");
  if ((!of_session && !layout.starts_with("windowed<")) || !layout.ends_with('>')) {
    return std::nullopt;
  }
  layout.remove_suffix(1);
  return WindowedLayout{layout.substr(layout.find('<') + 1), of_session};
}

// The start is last. A session has its end before that.
std::optional<WindowedLayout::Parts> WindowedLayout::split(std::string_view bytes) const {
  const std::size_t suffix = (is_session ? 2 : 1) * sizeof(std::int64_t);
  if (bytes.size() < suffix) {
    return std::nullopt;
  }
  const char* const end = bytes.data() + bytes.size();
  return Parts{bytes.substr(0, bytes.size() - suffix),
               load_be<std::int64_t>(end - sizeof(std::int64_t)),
               is_session ? std::optional(load_be<std::int64_t>(end - suffix)) : std::nullopt};
}

}  // namespace weir::state
