#include "apps/lib/cli/properties_file.h"

#include "apps/lib/input/line_reader.h"
#include "apps/lib/input/text/input_file.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <optional>
#include <vector>

namespace weir::cli {
namespace {

constexpr std::size_t kPropertiesBytesMax = 1U << 20U;

std::string_view skip_blanks(std::string_view text) {
  return text.substr(std::min(text.find_first_not_of(" \t\f"), text.size()));
}

// Removes a run of \uXXXX escapes from `text`. They encode UTF-16, as in JSON.
std::optional<std::string> take_unicode_escapes(std::string_view& text) {
  std::string quoted = "\"";
  while (text.starts_with("\\u")) {
    const std::string_view escape = text.substr(0, 6);
    quoted += escape;
    text.remove_prefix(escape.size());
  }
  const auto parsed = nlohmann::json::parse(quoted + '"', nullptr, false);
  return parsed.is_string() ? std::optional(parsed.get<std::string>()) : std::nullopt;
}

// Removes and unescapes the text before the first of `stops`. Nullopt for an invalid escape.
std::optional<std::string> take_property_text(std::string_view& text, std::string_view stops) {
  std::string result;
  while (!text.empty() && stops.find(text.front()) == std::string_view::npos) {
    if (text.starts_with("\\u")) {
      const std::optional<std::string> decoded = take_unicode_escapes(text);
      if (!decoded) {
        return std::nullopt;
      }
      result += *decoded;
    } else if (text.front() == '\\' && text.size() > 1) {
      const std::size_t control = std::string_view("tnrf").find(text[1]);
      result += control == std::string_view::npos ? text[1] : "\t\n\r\f"[control];
      text.remove_prefix(2);
    } else {
      result += text.front();
      text.remove_prefix(1);
    }
  }
  return result;
}

bool looks_like_property_name(std::string_view text) {
  return text.find('.') != std::string_view::npos &&
         text.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789._") == std::string_view::npos;
}

bool add_property(std::string_view entry, std::map<std::string, std::string>& properties) {
  if (entry.empty()) {
    return true;
  }
  const std::optional<std::string> name = take_property_text(entry, "=: \t\f");
  // Java reads a name alone as an empty value. Other lone text can be part of a secret that was
  // split over two lines, which an error about an unknown name would show.
  if (!name || name->empty() || (entry.empty() && !looks_like_property_name(*name))) {
    return false;
  }
  entry = skip_blanks(entry);
  if (entry.starts_with('=') || entry.starts_with(':')) {
    entry = skip_blanks(entry.substr(1));
  }
  std::optional<std::string> value = take_property_text(entry, "");
  if (value) {
    value->erase(value->find_last_not_of(" \t") + 1);  // Kafka's clients trim values
    properties[*name] = *value;
  }
  return value.has_value();
}

// Appends a line to `entry` unless it is a comment. Returns whether the entry continues.
bool append_property_line(std::string_view line, std::string& entry) {
  line = skip_blanks(line);
  if (entry.empty() && (line.starts_with('#') || line.starts_with('!'))) {
    return false;
  }
  const bool continues = (line.size() - (line.find_last_not_of('\\') + 1)) % 2 == 1;
  entry += line.substr(0, line.size() - (continues ? 1 : 0));
  return continues;
}

// As in Java, a line ends with LF, CR or CR LF.
Result<std::vector<std::string>> read_property_lines(const std::string& path) {
  WEIR_TRY_ASSIGN(const auto file, InputFile::open(path, "properties"));
  LineReader reader(*file, kPropertiesBytesMax);
  std::vector<std::string> lines;
  for (std::uint64_t bytes = 0;;) {
    WEIR_TRY_ASSIGN(const std::optional<LineReader::Line> line, reader.next());
    if (!line) {
      return lines;
    }
    bytes += line->size + 1;
    if (bytes > kPropertiesBytesMax) {
      return Error(
          Errc::kInvalidConfig,
          fmt::format("{} is larger than 1 MiB; specify a file of client properties", path));
    }
    const std::string_view text = line->text;
    for (std::size_t begin = 0; begin <= text.size();) {
      const std::size_t end = std::min(text.find('\r', begin), text.size());
      lines.emplace_back(text.substr(begin, end - begin));
      begin = end + 1;
    }
  }
}

}  // namespace

Result<std::map<std::string, std::string>> read_properties_file(const std::string& path) {
  WEIR_TRY_ASSIGN(std::vector<std::string> lines, read_property_lines(path));
  lines.emplace_back();  // ends an entry whose last line has a continuation
  std::map<std::string, std::string> properties;
  std::string entry;
  for (std::size_t i = 0; i < lines.size(); ++i) {
    if (append_property_line(lines[i], entry)) {
      continue;
    }
    if (!add_property(entry, properties)) {
      return Error(
          Errc::kInvalidConfig,
          fmt::format(
              "{} line {} is not a valid property; write name=value, with backslashes doubled",
              path, i + 1));
    }
    entry.clear();
  }
  return properties;
}

}  // namespace weir::cli
