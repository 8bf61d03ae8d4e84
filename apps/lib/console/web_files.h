#pragma once

#include <weir/runtime/http_endpoint.h>

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace weir::console {

struct WebFile {
  std::string_view path;  // "/index.html"
  std::string_view content_type;
  std::string_view etag;  // with its quotes
  std::string_view content;
};

// The front end. scripts/embed_web_files.py generates the definition during the build.
std::span<const WebFile> web_files();

// A page for each file, and "/" for index.html.
HttpPages web_pages();
// Those of "dagre" and "chart" that are among the files.
std::vector<std::string> web_libraries();

}  // namespace weir::console
