#include "log/storage/remote/directory_store.h"
#include "log/storage/remote/s3_component.h"

#include <weir/log/object_stores.h>

#include <fmt/format.h>

#include <filesystem>

namespace weir::log {

bool is_object_store_url(std::string_view text) {
  const std::size_t end = text.find("://");
  return end != std::string_view::npos && end > 0 && text.find('/') > end;
}

Result<std::shared_ptr<ObjectStore>> open_object_store(const std::string& url,
                                                       const ObjectStoreOptions& options) {
  constexpr std::string_view kFileScheme = "file://";
  ObjectStoreOptions complete = options;
  complete.files = options.files != nullptr ? options.files : &posix_file_system();
  complete.clock = options.clock != nullptr ? options.clock : &system_clock();
  if (url.starts_with(kFileScheme) && url.size() > kFileScheme.size()) {
    std::string root = url.substr(kFileScheme.size());
    if (complete.files == &posix_file_system()) {
      // url() must name the same place for a process with another working directory.
      std::error_code error;
      const std::filesystem::path absolute = std::filesystem::absolute(root, error);
      root = error ? root : absolute.string();
    }
    while (root.size() > 1 && root.ends_with('/')) {
      root.pop_back();
    }
    return make_directory_store(*complete.files, *complete.clock, std::move(root));
  }
  if (!url.starts_with("s3://")) {
    // The rest of a URL may hold a password.
    const std::string shown = is_object_store_url(url) ? url.substr(0, url.find(':')) + "://" : url;
    return Error(Errc::kInvalidConfig,
                 fmt::format("\"{}\" does not name an object store; use s3://BUCKET/PREFIX or "
                             "file://PATH",
                             shown));
  }
  if (weir_s3_component == nullptr) {
    return Error(Errc::kUnsupported,
                 "this program was built without support for s3:// URLs; link it with weir::s3, or "
                 "use file://PATH");
  }
  return weir_s3_component()->open(url, complete);
}

}  // namespace weir::log
