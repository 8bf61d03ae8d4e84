#include "log/server/socket/node_security.h"

#include <fmt/format.h>

#include <algorithm>

namespace weir::log {

Result<std::unique_ptr<NodeSecurity>> NodeSecurity::load(const NodeSecurityOptions& options) {
  std::unique_ptr<NodeSecurity> security(new NodeSecurity(options));
  if (options.sasl) {
    if (const auto users = read_users(posix_file_system(), options.users_file); !users.ok()) {
      return Error(Errc::kInvalidConfig,
                   fmt::format("weir.sasl.users.file: {}", users.error().message()));
    }
    security->principal_ = fmt::format("User:{}", options.sasl->user);
  }
  if (!options.tls) {
    return security;
  }
  TlsOptions accepting = *options.tls;
  TlsClientOptions dialing{.trust_file = accepting.trust_file, .reload = accepting.reload};
  accepting.client_certificates = ClientCertificates::kNone;
  if (!options.sasl) {
    accepting.client_certificates = ClientCertificates::kRequired;
    dialing.certificate_file = accepting.certificate_file;
    dialing.key_file = accepting.key_file;
    dialing.key_password = accepting.key_password;
  }
  WEIR_TRY_ASSIGN(security->accepting_tls_, TlsContext::load(accepting));
  WEIR_TRY_ASSIGN(security->dialing_tls_, TlsContext::load_client(dialing));
  if (!options.sasl) {
    const std::string subject = security->dialing_tls_->own_name().value_or("");
    if (subject.empty()) {  // it would match every other certificate without a subject
      return Error(Errc::kInvalidConfig,
                   "ssl.keystore.location: the certificate has no subject, so it cannot identify a "
                   "node; issue one with a subject, or use SASL_SSL between nodes");
    }
    security->principal_ = fmt::format("User:{}", subject);
  }
  return security;
}

bool NodeSecurity::is_node(const std::string& other) const {
  return other == principal_ ||
         std::ranges::find(options_.super_users, other) != options_.super_users.end();
}

}  // namespace weir::log
