#include "apps/lib/cli/exit_codes.h"

#include "apps/lib/cli/output.h"
#include "apps/lib/input/text/escape.h"

#include <weir/runtime/internal/error_text.h>

#include <fmt/format.h>

#include <cstdio>

namespace weir::cli {

int exit_code(const Error& error) {
  switch (error.code()) {
    case Errc::kInvalidArgument:
    case Errc::kInvalidConfig:
    case Errc::kInvalidTopic:
      return kUsage;
    case Errc::kUnknownTopic:
    case Errc::kNotFound:
      return kNotFound;
    case Errc::kTimedOut:
    case Errc::kUnavailable:
      return kTimedOut;
    case Errc::kCorrupt:
      return kDamage;
    default:
      return kRuntimeFailure;
  }
}

int report(const char* program, const Error& error) {
  // Usage errors list several mistakes, one per line.
  const bool is_list =
      error.code() == Errc::kInvalidConfig || error.code() == Errc::kInvalidArgument;
  // The manual names damaged data by Kafka's error.
  const std::string_view name = error.code() == Errc::kCorrupt
                                    ? errc_name(error.code())
                                    : weir::internal::plain_errc_name(error.code());
  say("{}: {}: {}\n", program, name, is_list ? error.message() : escaped(error.message()));
  return exit_code(error);
}

}  // namespace weir::cli
