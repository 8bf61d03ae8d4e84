#include "apps/cli/exit_codes.h"

#include "apps/cli/escape.h"
#include "apps/cli/output.h"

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
  say("{}: {}: {}\n", program, errc_name(error.code()),
      is_list ? error.message() : escaped(error.message()));
  return exit_code(error);
}

}  // namespace weir::cli
