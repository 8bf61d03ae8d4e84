#pragma once

#include <weir/runtime/result.h>

#include <memory>
#include <string>
#include <string_view>

namespace weir::log {

// Kafka's ssl.principal.mapping.rules: turns the subject of a certificate into a user name.
// Threading: thread-safe.
class PrincipalMapper {
 public:
  // Comma-separated `RULE:pattern/replacement/[L|U]` and `DEFAULT`. Errors: kInvalidConfig.
  static Result<std::unique_ptr<PrincipalMapper>> parse(std::string_view rules);
  virtual ~PrincipalMapper() = default;

  // The result of the first rule that matches the whole subject. Errors: kUnauthorized (no rule
  // matches, or matching exceeds the regular expression library's limit on steps).
  virtual Result<std::string> map(const std::string& subject) const = 0;
};

}  // namespace weir::log
