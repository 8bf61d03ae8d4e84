#pragma once

#include "log/server/security/sasl_client.h"
#include "log/server/security/tls.h"
#include "log/server/security/user_store.h"

#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace weir::log {

// How nodes authenticate each other: by SASL if it is set, otherwise by their TLS certificates.
struct NodeSecurityOptions {
  std::optional<TlsOptions> tls = {};
  std::optional<SaslCredentials> sasl = {};  // this node's own
  std::string users_file = {};
  std::vector<std::string> sasl_mechanisms = {};
  std::vector<std::string> super_users = {};
};

// The loaded certificates and users of the node listener.
// Threading: thread-safe, except for users().
class NodeSecurity {
 public:
  // Errors: kInvalidConfig.
  static Result<std::unique_ptr<NodeSecurity>> load(const NodeSecurityOptions& options);

  const NodeSecurityOptions& options() const { return options_; }
  // Both are null without TLS.
  const TlsContext* accepting_tls() const { return accepting_tls_.get(); }
  const TlsContext* dialing_tls() const { return dialing_tls_.get(); }
  UserStore& users() { return users_; }
  // This node's own. Empty if nodes do not authenticate.
  const std::string& principal() const { return principal_; }
  bool is_node(const std::string& other) const;

 private:
  explicit NodeSecurity(const NodeSecurityOptions& given)
      : options_(given), users_(posix_file_system(), given.users_file) {}

  const NodeSecurityOptions options_;
  UserStore users_;
  std::unique_ptr<TlsContext> accepting_tls_;
  std::unique_ptr<TlsContext> dialing_tls_;
  std::string principal_;
};

}  // namespace weir::log
