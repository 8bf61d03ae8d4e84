#pragma once

#include "log/server/security/user_store.h"

#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace weir::log {

struct SaslChallenge {
  std::string token;
  std::optional<std::string> user = {};  // set if the client is now authenticated
};

// The server's side of one SASL exchange.
// Threading: as UserStore.
class SaslMechanism {
 public:
  // `name` is PLAIN (RFC 4616), SCRAM-SHA-256 or SCRAM-SHA-512. `nonce` is unpredictable, printable
  // and has no comma. `users` outlives the result.
  static std::unique_ptr<SaslMechanism> create(std::string_view name, UserStore& users,
                                               std::string nonce);
  virtual ~SaslMechanism() = default;

  // The exchange ends with a user or an error. An error's message is for the server's log, not for
  // the client, and contains no secret.
  virtual Result<SaslChallenge> respond(std::string_view token) = 0;
};

}  // namespace weir::log
