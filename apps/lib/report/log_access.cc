#include "apps/lib/report/log_access.h"

namespace weir::report {

std::unique_ptr<log::LogSurvey> open_survey(const LogAccess& access) {
  if (access.embedded != nullptr) {
    return log::LogSurvey::of_directory(*access.embedded);
  }
  if (!access.bootstrap_servers.empty()) {
    // It fails for security settings that only librdkafka supports.
    auto remote = log::LogSurvey::of_servers(access.bootstrap_servers, access.kafka_options);
    if (remote.ok()) {
      return *std::move(remote);
    }
  }
  return log::LogSurvey::of_backend(*access.backend);
}

std::string row_error(const Error& error) {
  return error.code() == Errc::kUnknownTopic ? "it no longer exists" : error.message();
}

void add_to(std::optional<std::int64_t>& sum, std::int64_t term) {
  std::int64_t total = 0;
  sum = __builtin_add_overflow(sum.value_or(0), term, &total) ? INT64_MAX : total;
}

}  // namespace weir::report
