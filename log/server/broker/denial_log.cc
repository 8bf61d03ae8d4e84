#include "log/server/broker/denial_log.h"

#include <weir/runtime/json_text.h>
#include <weir/runtime/logger.h>

#include <algorithm>
#include <functional>
#include <initializer_list>
#include <utility>

namespace weir::log {
namespace {

// Longer principals and resource names are cut.
constexpr std::size_t kDeniedNameBytesMax = 512;

std::size_t hash_of_names(std::initializer_list<std::string_view> names) {
  std::size_t hash = 0;
  for (const std::string_view name : names) {
    hash = (hash * 31) + std::hash<std::string_view>()(name.substr(0, kDeniedNameBytesMax));
  }
  return hash;
}

std::string quoted_denied_name(std::string_view name) {
  return json_string(name.substr(0, kDeniedNameBytesMax))
      .append(name.size() > kDeniedNameBytesMax ? "..." : "");
}

}  // namespace

DenialLog::~DenialLog() {
  const MutexLock lock(mutex_);
  end_window();
}

void DenialLog::end_window() {
  if (const std::size_t omitted = std::exchange(omitted_, 0); omitted > 0) {
    WEIR_WARN("repeated or excessive denials were not logged count={}", omitted);
  }
  lines_.clear();
}

void DenialLog::add(const Denial& denial, MonotonicTime now) {
  const Line line{
      .client = hash_of_names({denial.client.principal, denial.client.host}),
      .request = hash_of_names({denial.operation, denial.resource_type, denial.resource_name})};
  {
    const MutexLock lock(mutex_);
    if (now >= window_end_) {
      end_window();
      window_end_ = now + kWindow;
    }
    const auto is_same = [&line](const Line& other) {
      return other.client == line.client && other.request == line.request;
    };
    if (lines_.size() == kLinesMax || std::ranges::any_of(lines_, is_same) ||
        std::cmp_equal(std::ranges::count(lines_, line.client, &Line::client),
                       kLinesPerClientMax)) {
      ++omitted_;
      return;
    }
    lines_.push_back(line);
  }
  WEIR_WARN("access denied: {} principal={} host={} operation={} resource={}:{}", denial.cause,
            quoted_denied_name(denial.client.principal), denial.client.host, denial.operation,
            denial.resource_type, quoted_denied_name(denial.resource_name));
}

}  // namespace weir::log
