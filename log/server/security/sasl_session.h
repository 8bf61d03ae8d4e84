#pragma once

#include "log/server/broker/broker.h"
#include "log/server/security/sasl_mechanism.h"

#include <memory>
#include <string>
#include <vector>

namespace weir::log {

// Answers the frames that a client of a SASL listener sends before it is authenticated.
// Threading: as UserStore.
class SaslSession {
 public:
  struct Outcome {
    Reply reply;
    std::string principal = {};  // not empty if the client is now authenticated
  };

  // Both arguments outlive the session.
  SaslSession(const std::vector<std::string>& mechanisms, UserStore& users)
      : mechanisms_(mechanisms), users_(users) {}

  // `frame` excludes the size. Requires: no earlier outcome had a principal or a close reason.
  Outcome handle(const SharedSlice& frame);

 private:
  Result<Outcome> dispatch(const SharedSlice& frame);
  Result<Outcome> handshake(const protocol::RequestFrame& request);
  Result<Outcome> authenticate(const protocol::RequestFrame& request);
  Result<Outcome> authenticate_bare(ByteView token);

  const std::vector<std::string>& mechanisms_;
  UserStore& users_;
  std::unique_ptr<SaslMechanism> mechanism_;  // null before the handshake
  bool has_bare_tokens_ = false;              // after handshake version 0, tokens have no header
};

}  // namespace weir::log
