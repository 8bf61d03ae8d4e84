#pragma once

#include "log/s3/signature_v4.h"

#include <weir/log/object_stores.h>
#include <weir/runtime/internal/text.h>

#include <initializer_list>
#include <string>

namespace weir::log::s3 {

// The value of an environment variable; empty if it is not set.
std::string variable(const ObjectStoreOptions& options, const std::string& name);
// The first value that is not empty.
std::string first_of(std::initializer_list<std::string> values);
inline bool is_true(std::string_view value) {
  return weir::internal::lower_case(value) == "true";
}

// One profile of the shared `config` and `credentials` files of the AWS tools.
struct AwsProfile {
  std::string name;
  bool was_requested = false;  // by the URL; its keys then take precedence over the environment's
  Fields values = {};          // keys are in lower case; a nested one is like "s3.addressing_style"

  // `requested` is empty for AWS_PROFILE, AWS_DEFAULT_PROFILE or "default".
  // Errors: kInvalidConfig if a file is unreadable or a profile other than "default" is missing.
  static Result<AwsProfile> read(const ObjectStoreOptions& options, const std::string& requested);
  std::string value(const std::string& key) const;
};

}  // namespace weir::log::s3
