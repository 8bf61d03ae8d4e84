#pragma once

#include "log/server/broker/broker.h"
#include "log/server/security/sasl_mechanism.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace weir::log {

struct SaslIdentity {
  std::string principal = {};
  std::string mechanism = {};
};

// Answers the frames of one authentication or re-authentication (KIP-368) on a SASL listener.
// Threading: as UserStore.
class SaslSession {
 public:
  struct Outcome {
    Reply reply;
    std::optional<SaslIdentity> identity = {};  // set if the client is now authenticated
  };

  // The first two arguments outlive the session. `lifetime` is what the client is told; zero means
  // unlimited. In a re-authentication, the client must keep its `previous` identity.
  SaslSession(const std::vector<std::string>& mechanisms, UserStore& users, Duration lifetime,
              std::optional<SaslIdentity> previous)
      : mechanisms_(mechanisms),
        users_(users),
        lifetime_(lifetime),
        previous_(std::move(previous)) {}

  // `frame` excludes the size. Requires: no earlier outcome had an identity or a close reason.
  Outcome handle(const SharedSlice& frame);

 private:
  Result<Outcome> dispatch(const SharedSlice& frame);
  Result<Outcome> handshake(const protocol::RequestFrame& request);
  Result<Outcome> authenticate(const protocol::RequestFrame& request);
  Result<Outcome> authenticate_bare(ByteView token);
  Result<SaslChallenge> respond(ByteView token, Outcome& outcome);

  const std::vector<std::string>& mechanisms_;
  UserStore& users_;
  const Duration lifetime_;
  const std::optional<SaslIdentity> previous_;
  std::string mechanism_name_;
  std::unique_ptr<SaslMechanism> mechanism_;  // null before the handshake
  bool has_bare_tokens_ = false;              // after handshake version 0, tokens have no header
};

}  // namespace weir::log
