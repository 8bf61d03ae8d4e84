#include "log/server/security/tls.h"

#include <fmt/format.h>

#include <algorithm>
#include <climits>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <system_error>

namespace weir::log {
namespace {

// Also clears the thread's queue of errors.
std::string openssl_reason() {
  const auto code = ERR_get_error();
  ERR_clear_error();
  if (ERR_SYSTEM_ERROR(code)) {
    return std::system_category().message(ERR_GET_REASON(code));
  }
  const char* const reason = ERR_reason_error_string(code);
  return reason != nullptr ? reason : "unknown error";
}

Error unusable_pem(std::string_view setting, const std::string& file, std::string_view content) {
  return {Errc::kInvalidConfig, fmt::format("{}: cannot load {}: {}; specify a PEM file with {}",
                                            setting, file, openssl_reason(), content)};
}

// Replaces OpenSSL's default, which prompts at the terminal.
int supply_key_password(char* out, int capacity, int /*is_writing*/, void* password) {
  return password == nullptr ? 0
                             : static_cast<int>(static_cast<const std::string*>(password)->copy(
                                   out, static_cast<std::size_t>(capacity)));
}

Status load_identity(SSL_CTX* context, const TlsOptions& options) {
  SSL_CTX_set_default_passwd_cb(context, supply_key_password);
  if (SSL_CTX_use_certificate_chain_file(context, options.certificate_file.c_str()) != 1) {
    return unusable_pem("ssl.keystore.location", options.certificate_file, "a certificate chain");
  }
  const bool is_separate = !options.key_file.empty();
  const std::string& key_file = is_separate ? options.key_file : options.certificate_file;
  std::string password = options.key_password;
  SSL_CTX_set_default_passwd_cb_userdata(context, &password);
  const bool has_key =
      SSL_CTX_use_PrivateKey_file(context, key_file.c_str(), SSL_FILETYPE_PEM) == 1 &&
      SSL_CTX_check_private_key(context) == 1;
  SSL_CTX_set_default_passwd_cb_userdata(context, nullptr);
  if (!has_key) {
    return unusable_pem(is_separate ? "ssl.key.location" : "ssl.keystore.location", key_file,
                        "the certificate's private key, and ssl.key.password if it is encrypted");
  }
  return {};
}

Status load_trust(SSL_CTX* context, const TlsOptions& options) {
  if (options.client_certificates == ClientCertificates::kNone) {
    return {};
  }
  if (SSL_CTX_load_verify_file(context, options.trust_file.c_str()) != 1) {
    return unusable_pem("ssl.truststore.location", options.trust_file, "CA certificates");
  }
  SSL_CTX_set_client_CA_list(context, SSL_load_client_CA_file(options.trust_file.c_str()));
  const bool is_required = options.client_certificates == ClientCertificates::kRequired;
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER | (is_required ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0),
                     nullptr);
  return {};
}

int openssl_length(std::size_t size) {
  return static_cast<int>(std::min<std::size_t>(size, INT_MAX));
}

std::optional<std::string> subject_of(const X509* certificate) {
  if (certificate == nullptr) {
    return std::nullopt;
  }
  const std::unique_ptr<BIO, decltype(&BIO_free)> text(BIO_new(BIO_s_mem()), BIO_free);
  WEIR_ASSERT(text != nullptr);
  // Like Java, leave UTF-8 unescaped.
  X509_NAME_print_ex(text.get(), X509_get_subject_name(certificate), 0,
                     XN_FLAG_RFC2253 & ~std::size_t{ASN1_STRFLGS_ESC_MSB});
  std::string name(BIO_ctrl_pending(text.get()), '\0');
  BIO_read(text.get(), name.data(), openssl_length(name.size()));
  return name;
}

}  // namespace

TlsSession::~TlsSession() {
  if (!has_failed_ && SSL_is_init_finished(ssl_) == 1) {
    SSL_shutdown(ssl_);
  }
  SSL_free(ssl_);
  ERR_clear_error();
}

Result<TlsSession::Progress> TlsSession::handshake() {
  ERR_clear_error();
  return interpret(SSL_do_handshake(ssl_));
}

Result<TlsSession::Progress> TlsSession::read(std::span<char> out) {
  ERR_clear_error();
  return interpret(SSL_read(ssl_, out.data(), openssl_length(out.size())));
}

Result<TlsSession::Progress> TlsSession::write(ByteView bytes) {
  ERR_clear_error();
  return interpret(SSL_write(ssl_, bytes.data(), openssl_length(bytes.size())));
}

Result<TlsSession::Progress> TlsSession::interpret(int result) {
  if (result > 0) {
    return Progress{.bytes = static_cast<std::size_t>(result)};
  }
  const int cause = SSL_get_error(ssl_, result);
  if (cause == SSL_ERROR_WANT_READ || cause == SSL_ERROR_WANT_WRITE) {
    return Progress{.awaits_write = cause == SSL_ERROR_WANT_WRITE};
  }
  has_failed_ = cause != SSL_ERROR_ZERO_RETURN;
  if (cause == SSL_ERROR_SSL && SSL_is_server(ssl_) == 0) {
    const auto verified = SSL_get_verify_result(ssl_);
    const std::string reason = openssl_reason();
    return Error(
        Errc::kIo,
        fmt::format("TLS failed: {}; check the security protocol and the certificates",
                    verified == X509_V_OK ? reason : X509_verify_cert_error_string(verified)));
  }
  if (cause == SSL_ERROR_SSL) {
    return Error(Errc::kIo, fmt::format("TLS failed: {}; check the client's security.protocol and "
                                        "certificates",
                                        openssl_reason()));
  }
  return Error(Errc::kClosed, "the client disconnected");
}

std::optional<std::string> TlsSession::peer_name() const {
  return subject_of(SSL_get0_peer_certificate(ssl_));
}

Result<std::unique_ptr<TlsContext>> TlsContext::create() {
  ERR_clear_error();
  SSL_CTX* const context = SSL_CTX_new(TLS_method());
  if (context == nullptr) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("cannot initialize TLS: {}; check openssl.cnf", openssl_reason()));
  }
  std::unique_ptr<TlsContext> owner(new TlsContext(context));
  SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  // Frames carry their size, so a connection that ends without close_notify truncates nothing.
  SSL_CTX_set_options(context,
                      SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET | SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                                SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_read_ahead(context, 1);
  return owner;
}

Result<std::unique_ptr<TlsContext>> TlsContext::load(const TlsOptions& options) {
  WEIR_TRY_ASSIGN(auto owner, create());
  WEIR_TRY(load_identity(owner->context_, options));
  WEIR_TRY(load_trust(owner->context_, options));
  return owner;
}

Result<std::unique_ptr<TlsContext>> TlsContext::load_client(const TlsClientOptions& options) {
  WEIR_TRY_ASSIGN(auto owner, create());
  owner->verifies_host_ = options.verifies_host;
  if (!options.certificate_file.empty()) {
    WEIR_TRY(load_identity(owner->context_, {.certificate_file = options.certificate_file,
                                             .key_file = options.key_file,
                                             .key_password = options.key_password,
                                             .trust_file = {}}));
  }
  if (options.trust_file.empty()) {
    SSL_CTX_set_default_verify_paths(owner->context_);
  } else if (SSL_CTX_load_verify_file(owner->context_, options.trust_file.c_str()) != 1) {
    return unusable_pem("ssl.truststore.location", options.trust_file, "CA certificates");
  }
  SSL_CTX_set_verify(owner->context_, SSL_VERIFY_PEER, nullptr);
  return owner;
}

TlsContext::~TlsContext() {
  SSL_CTX_free(context_);
}

Result<SSL*> TlsContext::new_ssl(int socket) const {
  SSL* const ssl = SSL_new(context_);
  if (ssl == nullptr || SSL_set_fd(ssl, socket) != 1) {
    SSL_free(ssl);
    return Error(Errc::kIo, fmt::format("cannot start TLS: {}", openssl_reason()));
  }
  return ssl;
}

Result<std::unique_ptr<TlsSession>> TlsContext::accept(int socket) const {
  WEIR_TRY_ASSIGN(SSL* const ssl, new_ssl(socket));
  SSL_set_accept_state(ssl);
  return std::make_unique<TlsSession>(ssl);
}

Result<std::unique_ptr<TlsSession>> TlsContext::connect(int socket, const std::string& host) const {
  WEIR_TRY_ASSIGN(SSL* const ssl, new_ssl(socket));
  auto session = std::make_unique<TlsSession>(ssl);
  SSL_set_connect_state(ssl);
  if (host.find_first_not_of("0123456789.") != std::string::npos &&
      host.find(':') == std::string::npos) {
    std::string name = host;  // server name indication, which excludes IP addresses
    SSL_ctrl(ssl, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, name.data());
  }
  // SSL_set1_host() also accepts an IP address. An empty name would turn the check off.
  if (verifies_host_ && (host.empty() || SSL_set1_host(ssl, host.c_str()) != 1)) {
    return Error(Errc::kIo, fmt::format("cannot start TLS: \"{}\" is not a host name", host));
  }
  return session;
}

std::optional<std::string> TlsContext::own_name() const {
  return subject_of(SSL_CTX_get0_certificate(context_));
}

}  // namespace weir::log
