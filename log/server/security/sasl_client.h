#pragma once

#include <weir/runtime/result.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace weir::log {

struct SaslCredentials {
  std::string mechanism;  // PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512
  std::string user;
  std::string password;
};

// The client's side of one SASL exchange: send first_token(), then pass each of the server's tokens
// to respond() and send the result, until there is none.
// Threading: confined to one thread at a time.
class SaslClient {
 public:
  // `nonce` is for tests; the default is random. Errors: kInvalidConfig for an unknown mechanism.
  static Result<std::unique_ptr<SaslClient>> create(SaslCredentials credentials,
                                                    std::string nonce = {});
  virtual ~SaslClient() = default;

  virtual std::string first_token() = 0;
  // May take milliseconds. Errors: kUnauthorized if the server's token is malformed or does not
  // prove that the server knows the user. The message contains no secret.
  virtual Result<std::optional<std::string>> respond(std::string_view token) = 0;
};

}  // namespace weir::log
