#include "tests/streams_cases/record_lines.h"

#include <fmt/format.h>

#include <string_view>
#include <utility>

namespace weir::streams_cases {
namespace {

// Recorded by its first line only.
constexpr std::string_view kErrorText = "(text of the error)";
constexpr std::size_t kHeadersAt = 4;  // in a record's line

bool is_error_text(std::string_view header) {
  return header == "__streams.errors.exception" || header == "__streams.errors.message" ||
         header == "__streams.errors.stacktrace";
}
constexpr std::size_t kShownBytesMax = 4000;

Json headers_of(const testing::RawTestRecord& record) {
  Json headers = Json::array();
  for (const auto& [name, value] : record.headers) {
    if (!value.has_value()) {
      headers.push_back({text_of(name), nullptr});
      continue;
    }
    headers.push_back({text_of(name), is_error_text(name) ? Json(kErrorText) : text_of(*value)});
  }
  return headers;
}

NullableBytes borrowed(const MaybeBytes& bytes) {
  return bytes.has_value() ? NullableBytes(ByteView(*bytes)) : NullableBytes();
}

}  // namespace

std::string shown(const Json& value) {
  std::string text = value.dump(-1, ' ', false, Json::error_handler_t::replace);
  if (text.size() > kShownBytesMax) {
    text = fmt::format("{}... ({} bytes)", text.substr(0, kShownBytesMax), text.size());
  }
  return text;
}

Json without_error_texts(Json records) {
  for (Json& record : records) {
    if (record.size() <= kHeadersAt) {
      continue;
    }
    for (Json& header : record[kHeadersAt]) {
      if (is_error_text(header.at(0).get_ref<const std::string&>()) && !header.at(1).is_null()) {
        header[1] = kErrorText;
      }
    }
  }
  return records;
}

Json line_of(const testing::RawTestRecord& record, Json key, Json value) {
  Json line = {record.topic, std::move(key), std::move(value),
               record.timestamp == kNoTimestamp ? Json(nullptr) : Json(record.timestamp)};
  if (!record.headers.empty()) {
    line.push_back(headers_of(record));
  }
  return line;
}

RecordRef InputRecord::view() const {
  return {borrowed(key), borrowed(value), timestamp, headers.view()};
}

Result<InputRecord> input_record(const Json& line, const TopicSerdes& topics) {
  InputRecord record;
  record.topic = line[0].get<std::string>();
  const auto serdes = topics.find(record.topic);
  if (serdes == topics.end()) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("the case has no input topic {}", record.topic));
  }
  WEIR_TRY_ASSIGN(record.key, encode(line[1], serdes->second.key));
  WEIR_TRY_ASSIGN(record.value, encode(line[2], serdes->second.value));
  record.timestamp = line[3].get<Timestamp>();
  if (line.size() > kHeadersAt) {
    for (const Json& header : line[kHeadersAt]) {
      const MaybeBytes text =
          header.at(1).is_null() ? MaybeBytes() : MaybeBytes(header.at(1).get<std::string>());
      record.headers.add(header.at(0).get_ref<const std::string&>(), borrowed(text));
    }
  }
  return record;
}

}  // namespace weir::streams_cases
