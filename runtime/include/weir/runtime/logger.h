#pragma once

#include <fmt/format.h>

#include <functional>
#include <string>
#include <string_view>

/// @file
/// Diagnostic logging.
///
/// Each event is one line, in the form `what happened key=value ...`, written once where the
/// decision is made. Individual records, and errors that are returned, are not logged.

namespace weir {

/// The severity of a log message.
enum class LogLevel {
  kDebug,  ///< Details for debugging.
  kInfo,   ///< Normal events.
  kWarn,   ///< Problems that may need attention.
  kError,  ///< Failures.
  kOff     ///< As a threshold, disables logging.
};

/// Sets the lowest level that is logged; the default is `kInfo`. A message below it costs one
/// relaxed atomic load. Thread-safe.
void set_log_level(LogLevel level);

/// Returns the lowest level that is logged. Thread-safe.
LogLevel log_level() noexcept;

/// Receives log lines. It may be called from any thread, one call at a time.
using LogSink = std::function<void(LogLevel, std::string_view line)>;

/// Replaces the log sink and returns the previous one. The default sink writes lines such as
/// `INFO  2026-01-02T03:04:05.678Z text` to standard error.
LogSink set_log_sink(LogSink sink);

namespace internal {
void write_log(LogLevel level, fmt::string_view format, fmt::format_args args);
}

}  // namespace weir

/// Logs a message at `level`, given a {fmt} format string and its arguments. The arguments are
/// evaluated only if the level is enabled.
#define WEIR_LOG(level, ...)                            \
  do {                                                  \
    if ((level) >= ::weir::log_level()) {               \
      ::weir::internal::log_line((level), __VA_ARGS__); \
    }                                                   \
  } while (false)

/// Logs a message at level `kDebug`.
#define WEIR_DEBUG(...) WEIR_LOG(::weir::LogLevel::kDebug, __VA_ARGS__)

/// Logs a message at level `kInfo`.
#define WEIR_INFO(...) WEIR_LOG(::weir::LogLevel::kInfo, __VA_ARGS__)

/// Logs a message at level `kWarn`.
#define WEIR_WARN(...) WEIR_LOG(::weir::LogLevel::kWarn, __VA_ARGS__)

/// Logs a message at level `kError`.
#define WEIR_ERROR(...) WEIR_LOG(::weir::LogLevel::kError, __VA_ARGS__)

namespace weir::internal {
template <class... Args>
void log_line(LogLevel level, fmt::format_string<Args...> format, Args&&... args) {
  if constexpr (requires { format.get(); }) {  // fmt 9 has only the conversion, which 12 deprecates
    write_log(level, format.get(), fmt::make_format_args(args...));
  } else {
    write_log(level, format, fmt::make_format_args(args...));
  }
}
}  // namespace weir::internal
