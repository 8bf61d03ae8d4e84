#include "apps/lib/export/core/cell_text.h"
#include "apps/lib/export/files/line_encoder.h"

#include <weir/runtime/json_text.h>

#include <algorithm>

namespace weir::exporting {
namespace {

class JsonLinesEncoder final : public LineEncoder {
 public:
  Status encode(std::span<const ExportRecord> records, std::string& out) override {
    const ExportRecord& record = records.front();
    const auto start = std::ssize(out);
    out += R"({"partition":)";
    append_integer(record.partition.value(), out);
    out += R"(,"offset":)";
    append_integer(record.offset.value(), out);
    out += R"(,"timestamp":)";
    append_integer(record.timestamp, out);
    out.append(R"(,"key":)").append(record.key.whole.json);
    if (record.window) {
      out.append(R"(,"window_start":)").append(record.window->start.json);
      out.append(R"(,"window_end":)").append(record.window->end.json);
    }
    out.append(R"(,"value":)").append(record.value.whole.json);
    append_headers(record.headers, out);
    // In valid JSON, a line break can only be white space.
    std::replace_if(
        out.begin() + start, out.end(), [](char byte) { return byte == '\n' || byte == '\r'; },
        ' ');
    out += "}\n";
    return {};
  }

 private:
  static void append_headers(HeadersView headers, std::string& out) {
    const char* separator = R"(,"headers":[[)";
    for (const HeaderView& header : headers) {
      out.append(separator).append(json_string(header.name));
      out.append(",").append(json_bytes(header.value));
      separator = "],[";
    }
    out += headers.empty() ? "" : "]]";
  }
};

}  // namespace

std::unique_ptr<LineEncoder> make_json_lines_encoder() {
  return std::make_unique<JsonLinesEncoder>();
}

}  // namespace weir::exporting
