#include "apps/lib/cli/window_text.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

namespace weir::cli {

std::string window_key(std::string_view name, Timestamp start, Timestamp end) {
  return fmt::format("{}@{:%FT%T}Z/{:%FT%T}Z", name, fmt::gmtime(start / 1000),
                     fmt::gmtime(end / 1000));
}

}  // namespace weir::cli
