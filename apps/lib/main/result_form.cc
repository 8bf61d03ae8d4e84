#include "apps/lib/main/result_form.h"

#include "apps/lib/input/text/escape.h"
#include "apps/lib/main/record_order.h"

#include <weir/runtime/json_text.h>
#include <weir/state/serde_text.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::main_program {

void append_columns(std::string_view json, std::string& line) {
  if (!json.starts_with('"') && !json.starts_with('[')) {
    cli::append_escaped(json, line);
    return;
  }
  if (json.starts_with('"') && json.ends_with('"') && json.find('\\') == std::string::npos) {
    cli::append_escaped(json.substr(1, json.size() - 2), line);
    return;
  }
  const std::size_t begin = line.size();
  const auto add = [&line](std::string_view text) {
    cli::append_escaped(text, line);
    line += '\t';
  };
  std::ranges::for_each(plain_strings(json), add);
  if (line.size() == begin) {
    std::ranges::for_each(element_texts(json), add);
  }
  line.resize(std::max(begin + 1, line.size()) - 1);
}

ResultForm::ResultForm(const internal::OutputType& type, Style style)
    : keys_(type),
      value_layout_(type.value_layout),
      has_text_keys_(style == Style::kStored && !keys_.has_windows() &&
                     keys_.layout() == "string") {
  if (style == Style::kReadable) {
    readable_keys_.emplace(keys_.layout(), keys_);
    readable_values_.emplace(value_layout_, keys_);
  }
}

std::string ResultForm::key_json(NullableBytes bytes) const {
  if (bytes.is_null()) {
    return "null";
  }
  if (!keys_.has_windows()) {
    return plain_key_json(bytes.view());
  }
  const std::optional<internal::OutputKeys::Window> window = keys_.split(bytes.view());
  if (!window.has_value()) {
    return state::value_json("bytes", bytes.view());
  }
  const std::string key = keys_.has_key_column() ? plain_key_json(window->key) + "," : "";
  return keys_.has_sessions() ? fmt::format(R"([{}"{}","{}"])", key, window->start, window->end)
                              : fmt::format(R"([{}"{}"])", key, window->start);
}

std::string ResultForm::plain_key_json(ByteView bytes) const {
  return readable_keys_ ? readable_keys_->of(bytes) : state::value_json(keys_.layout(), bytes);
}

std::string ResultForm::value_json(NullableBytes bytes) const {
  if (bytes.is_null()) {
    return "null";
  }
  return readable_values_ ? readable_values_->of(bytes.view())
                          : state::value_json(value_layout_, bytes.view());
}

std::string ResultForm::timestamp_json(Timestamp time) const {
  return is_readable() ? json_string(keys_.time_text(time)) : std::to_string(time);
}

}  // namespace weir::main_program
