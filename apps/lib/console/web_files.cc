#include "apps/lib/console/web_files.h"

#include <algorithm>

namespace weir::console {
namespace {

HttpAnswer web_file_answer(const WebFile& file, const HttpRequest& request) {
  // The browser revalidates its copy each time, so an upgrade never mixes old and new modules.
  HttpAnswer answer{.content_type = std::string(file.content_type),
                    .body = {},
                    .headers = {{"Cache-Control", "no-cache"}, {"ETag", std::string(file.etag)}}};
  const auto known = request.headers.find("if-none-match");
  if (known != request.headers.end() && known->second.find(file.etag) != std::string::npos) {
    answer.status = 304;
  } else {
    answer.body = file.content;
  }
  return answer;
}

}  // namespace

HttpPages web_pages() {
  HttpPages pages;
  for (const WebFile& file : web_files()) {
    const auto page = [&file](const HttpRequest& request) {
      return web_file_answer(file, request);
    };
    pages.emplace(file.path, page);
    if (file.path == "/index.html") {
      pages.emplace("/", page);
    }
  }
  return pages;
}

std::vector<std::string> web_libraries() {
  std::vector<std::string> names = {"dagre", "chart"};
  std::erase_if(names, [](const std::string& name) {
    const std::string path = "/vendor/" + name + ".min.js";
    return std::ranges::none_of(web_files(),
                                [&](const WebFile& file) { return file.path == path; });
  });
  return names;
}

}  // namespace weir::console
