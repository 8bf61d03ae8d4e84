#include "apps/cli/data_directory.h"

#include <weir/runtime/file_system.h>

#include <fmt/core.h>

#include <csignal>

namespace weir::cli {

Result<std::unique_ptr<log::EmbeddedLog>> open_for_reading(const std::string& data) {
  log::EmbeddedLogOptions options;
  options.read_only = true;
  return log::EmbeddedLog::open(data, options);
}

Result<std::unique_ptr<log::EmbeddedLog>> open_existing(const std::string& data) {
  if (!path_exists(posix_file_system(), join_path(data, "log/meta.properties"))) {
    return Error(Errc::kNotFound,
                 fmt::format("{} is not a Weir data directory (it has no log/meta.properties); "
                             "select one with --data, or create one with: weir topic create TOPIC",
                             data));
  }
  return open_for_writing(data);
}

Result<std::unique_ptr<log::EmbeddedLog>> open_for_writing(const std::string& data) {
  // A reader that goes away (`| head`) must not end who writes here before the log is closed.
  std::signal(SIGPIPE, SIG_IGN);
  return log::EmbeddedLog::open(data);
}

TopicConfig history_config() {
  return {{"retention.ms", "-1"}, {"segment.ms", "3155760000000000"}};
}

}  // namespace weir::cli
