#pragma once

#include <weir/runtime/logger.h>

#include <mutex>
#include <string>
#include <string_view>

namespace weir::testing {

// Keeps what is logged while it lives.
class CapturedLog {
 public:
  CapturedLog()
      : previous_(set_log_sink([this](LogLevel, std::string_view line) {
          const std::scoped_lock lock(mutex_);
          text_ += std::string(line) + "\n";
        })) {}
  ~CapturedLog() { set_log_sink(previous_); }
  CapturedLog(const CapturedLog&) = delete;
  CapturedLog& operator=(const CapturedLog&) = delete;
  // Returns a copy, because background threads can log at any time.
  std::string text() const {
    const std::scoped_lock lock(mutex_);
    return text_;
  }

 private:
  mutable std::mutex mutex_;
  std::string text_;
  LogSink previous_;
};

}  // namespace weir::testing
