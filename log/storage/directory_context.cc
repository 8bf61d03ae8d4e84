#include "log/storage/directory_context.h"

#include <fmt/core.h>

namespace weir::log {

Status DirectoryContext::check_writable(std::string_view action) const {
  if (options.read_only) {
    return Error(Errc::kReadOnly,
                 fmt::format("cannot {}: {} was opened for reading", action, layout.root));
  }
  return {};
}

}  // namespace weir::log
