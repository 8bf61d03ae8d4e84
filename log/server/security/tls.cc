#include "log/server/security/tls.h"

#include "log/server/security/certificate_subject.h"

#include <weir/runtime/clock.h>
#include <weir/runtime/json_text.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <climits>
#include <ctime>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <set>
#include <system_error>
#include <utility>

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

std::string subject_of(const X509* certificate) {
  return CertificateSubject::of(X509_get_subject_name(certificate)).name;
}

std::string quoted_name(const X509_NAME* name) {
  return json_string(CertificateSubject::of(name).name.substr(0, 512));
}

// In the order of the key store.
std::vector<const X509*> own_certificates(SSL_CTX* context) {
  std::vector<const X509*> all{SSL_CTX_get0_certificate(context)};
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_ctrl(context, SSL_CTRL_GET_CHAIN_CERTS, 0, static_cast<void*>(&chain));
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    all.push_back(sk_X509_value(chain, i));
  }
  return all;
}

Status load_identity(SSL_CTX* context, const TlsOptions& options) {
  SSL_CTX_set_default_passwd_cb(context, supply_key_password);
  if (SSL_CTX_use_certificate_chain_file(context, options.certificate_file.c_str()) != 1) {
    return unusable_pem("ssl.keystore.location", options.certificate_file, "a certificate chain");
  }
  const bool is_separate = !options.key_file.empty();
  const std::string_view setting = is_separate ? "ssl.key.location" : "ssl.keystore.location";
  const std::string& key_file = is_separate ? options.key_file : options.certificate_file;
  std::string password = options.key_password;
  const std::unique_ptr<BIO, decltype(&BIO_free)> file(BIO_new_file(key_file.c_str(), "r"),
                                                       BIO_free);
  const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(
      file ? PEM_read_bio_PrivateKey(file.get(), nullptr, supply_key_password, &password) : nullptr,
      EVP_PKEY_free);
  if (key == nullptr) {
    return unusable_pem(setting, key_file,
                        "the certificate's private key, and ssl.key.password if it is encrypted");
  }
  const std::vector<const X509*> chain = own_certificates(context);
  const auto owner = std::ranges::find_if(chain, [&key](const X509* certificate) {
    return X509_check_private_key(certificate, key.get()) == 1;
  });
  if (owner != chain.begin() && owner != chain.end()) {
    ERR_clear_error();
    return Error(
        Errc::kInvalidConfig,
        fmt::format("ssl.keystore.location: {} starts with the certificate of {}, but the "
                    "private key belongs to {}; put that certificate first, followed by "
                    "its issuers",
                    options.certificate_file, quoted_name(X509_get_subject_name(chain.front())),
                    quoted_name(X509_get_subject_name(*owner))));
  }
  if (owner == chain.end() || SSL_CTX_use_PrivateKey(context, key.get()) != 1) {
    return unusable_pem(setting, key_file,
                        fmt::format("the private key of the certificate of {}",
                                    quoted_name(X509_get_subject_name(chain.front()))));
  }
  return {};
}

std::string certificate_time(const ASN1_TIME* time) {
  std::tm parts{};
  ASN1_TIME_to_tm(time, &parts);
  return fmt::format("{}-{:02}-{:02}T{:02}:{:02}:{:02}Z", parts.tm_year + 1900, parts.tm_mon + 1,
                     parts.tm_mday, parts.tm_hour, parts.tm_min, parts.tm_sec);
}

// What is wrong with the dates of a certificate; empty if nothing is.
std::string validity_problem(const X509* certificate) {
  constexpr std::time_t kSoonSeconds = std::time_t{30} * 24 * 3600;
  const ASN1_TIME* const start = X509_get0_notBefore(certificate);
  const ASN1_TIME* const end = X509_get0_notAfter(certificate);
  if (X509_cmp_current_time(end) < 0) {
    return fmt::format("expired at {}, so connections that depend on it fail; renew it",
                       certificate_time(end));
  }
  if (X509_cmp_current_time(start) > 0) {
    return fmt::format(
        "is not valid before {}, so connections that depend on it fail until then; check this "
        "machine's clock",
        certificate_time(start));
  }
  std::time_t soon = system_clock().now() / 1000 + kSoonSeconds;
  return X509_cmp_time(end, &soon) < 0
             ? fmt::format("expires soon, at {}; renew it before then", certificate_time(end))
             : "";
}

// The listeners, the node transport and the HTTP endpoints each load the same files.
bool is_repeated_warning(const std::string& warning) {
  constexpr std::size_t kWarningsMax = 64;  // above it, all are forgotten
  // Never destroyed, because the threads of a static server outlive them.
  static auto& mutex = *new Mutex();
  static auto& given = *new std::set<std::string>();
  const MutexLock lock(mutex);
  if (given.size() >= kWarningsMax) {
    given.clear();
  }
  return !given.insert(warning).second;
}

void warn_of_validity(const std::vector<const X509*>& certificates, const std::string& file) {
  constexpr int kWarningsMax = 5;  // a bundle of public CAs can have many
  int count = 0;
  for (const X509* certificate : certificates) {
    const std::string problem = validity_problem(certificate);
    if (!problem.empty() && ++count <= kWarningsMax) {
      const std::string warning =
          fmt::format("the certificate of {} in {} {}",
                      quoted_name(X509_get_subject_name(certificate)), file, problem);
      if (!is_repeated_warning(warning)) {
        WEIR_WARN("{}", warning);
      }
    }
  }
}

std::vector<const X509*> trusted_certificates(SSL_CTX* context) {
  std::vector<const X509*> all;
  const STACK_OF(X509_OBJECT)* const objects =
      X509_STORE_get0_objects(SSL_CTX_get_cert_store(context));
  for (int i = 0; i < sk_X509_OBJECT_num(objects); ++i) {
    if (const X509* certificate = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(objects, i))) {
      all.push_back(certificate);
    }
  }
  return all;
}

// OpenSSL does not keep a certificate that it has rejected, so it is described here.
int note_rejection(int is_valid, X509_STORE_CTX* store) {
  const auto* const ssl = static_cast<const SSL*>(
      X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()));
  const X509* const certificate = X509_STORE_CTX_get_current_cert(store);
  if (is_valid == 0 && certificate != nullptr) {
    *static_cast<std::string*>(SSL_get_ex_data(ssl, 0)) =
        fmt::format("{} (the certificate of {}, issued by {})",
                    X509_verify_cert_error_string(X509_STORE_CTX_get_error(store)),
                    quoted_name(X509_get_subject_name(certificate)),
                    quoted_name(X509_get_issuer_name(certificate)));
  }
  return is_valid;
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
                     note_rejection);
  return {};
}

int openssl_length(std::size_t size) {
  return static_cast<int>(std::min<std::size_t>(size, INT_MAX));
}

}  // namespace

TlsSession::TlsSession(SSL* ssl, std::shared_ptr<const PrincipalMapper> mapper)
    : ssl_(ssl), mapper_(std::move(mapper)) {
  SSL_set_ex_data(ssl_, 0, &rejection_);
}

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
  if (cause != SSL_ERROR_SSL) {
    return Error(Errc::kClosed, "the client disconnected");
  }
  const std::string reason = openssl_reason();
  if (!rejection_.empty()) {
    return Error(Errc::kIo,
                 fmt::format("TLS failed: {}; check that certificate and ssl.truststore.location",
                             rejection_));
  }
  if (SSL_is_server(ssl_) == 0) {
    return Error(Errc::kIo, fmt::format("TLS failed: {}; check the security protocol and the "
                                        "certificates",
                                        reason));
  }
  // An alert is the client's verdict on the server.
  if (reason.find("alert") != std::string::npos) {
    return Error(Errc::kIo, fmt::format("TLS failed: the client sent \"{}\"; check the server's "
                                        "certificate and the client's trust store",
                                        reason));
  }
  return Error(Errc::kIo, fmt::format("TLS failed: {}; check the client's security.protocol and "
                                      "certificates",
                                      reason));
}

Result<std::optional<TlsPrincipal>> TlsSession::peer_principal() const {
  const X509* const certificate = SSL_get0_peer_certificate(ssl_);
  if (certificate == nullptr) {
    return std::optional<TlsPrincipal>();
  }
  const CertificateSubject subject = CertificateSubject::of(X509_get_subject_name(certificate));
  const X509* const own = SSL_get_certificate(ssl_);
  // A node recognizes its own clients and other nodes by subject. Rules may give the same user name
  // to other certificates, which must not gain the node's privileges.
  const bool is_own = own != nullptr && subject_of(own) == subject.name;
  const Result<std::string> mapped =
      mapper_ != nullptr ? mapper_->map(subject.name) : Result<std::string>(subject.name);
  if (!mapped.ok() && !is_own) {
    return mapped.error();
  }
  const std::string& user = mapped.ok() ? *mapped : subject.name;
  if (!is_own && own != nullptr && user == subject_of(own)) {
    return Error(Errc::kUnauthorized,
                 "ssl.principal.mapping.rules maps a client certificate to this server's own "
                 "subject, which has all privileges; change the rules");
  }
  TlsPrincipal principal{.name = fmt::format("User:{}", user)};
  if (user == subject.name) {
    for (const std::string& alias : subject.aliases) {
      principal.aliases.push_back(fmt::format("User:{}", alias));
    }
  } else if (is_own) {
    principal.aliases.push_back(fmt::format("User:{}", subject.name));
  }
  return std::optional(std::move(principal));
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
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
  return owner;
}

Result<std::unique_ptr<TlsContext>> TlsContext::read_server(const TlsOptions& options) {
  WEIR_TRY_ASSIGN(auto owner, create());
  WEIR_TRY(load_identity(owner->context_, options));
  WEIR_TRY(load_trust(owner->context_, options));
  warn_of_validity(own_certificates(owner->context_), options.certificate_file);
  warn_of_validity(trusted_certificates(owner->context_), options.trust_file);
  owner->mapper_ = options.mapper;
  return owner;
}

Result<std::unique_ptr<TlsContext>> TlsContext::read_client(const TlsClientOptions& options) {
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
  SSL_CTX_set_verify(owner->context_, SSL_VERIFY_PEER, note_rejection);
  return owner;
}

Result<std::unique_ptr<TlsContext>> TlsContext::load(const TlsOptions& options) {
  const bool trusts = options.client_certificates != ClientCertificates::kNone;
  return load_watched(
      [options] { return read_server(options); },
      {options.certificate_file, options.key_file, trusts ? options.trust_file : ""},
      options.reload);
}

Result<std::unique_ptr<TlsContext>> TlsContext::load_client(const TlsClientOptions& options) {
  return load_watched([options] { return read_client(options); },
                      {options.certificate_file, options.key_file, options.trust_file},
                      options.reload);
}

Result<std::unique_ptr<TlsContext>> TlsContext::load_watched(const Loader& loader,
                                                             std::vector<std::string> files,
                                                             TlsReload reload) {
  if (reload.interval == Duration::zero()) {
    return loader();
  }
  std::erase(files, "");
  const std::string names = fmt::format("{}", fmt::join(files, ","));
  // First, so that a change during the load is noticed.
  auto watch = std::make_unique<FileWatch>(std::move(files));
  WEIR_TRY_ASSIGN(std::unique_ptr<TlsContext> owner, loader());
  watch->start(reload.interval, [self = owner.get(), loader, reload, names] {
    if (const Status replaced = self->replace_with(loader, reload); replaced.ok()) {
      WEIR_INFO("reloaded the TLS certificates files={}", names);
    } else {
      WEIR_WARN("the changed TLS files are unusable, so the previous certificates stay in use: {}",
                replaced.error().message());
    }
  });
  owner->watch_ = std::move(watch);
  return owner;
}

// Sessions hold their own reference to the previous context.
Status TlsContext::replace_with(const Loader& loader, TlsReload reload) {
  WEIR_TRY_ASSIGN(const std::unique_ptr<TlsContext> fresh, loader());
  if (reload.keeps_subject && fresh->own_name() != own_name()) {
    return Error(
        Errc::kInvalidConfig,
        fmt::format("ssl.keystore.location: the subject would change from {} to {}, but it "
                    "identifies this node; keep the subject, or restart the node",
                    json_string(own_name().value_or("")),
                    json_string(fresh->own_name().value_or(""))));
  }
  const MutexLock lock(mutex_);
  std::swap(context_, fresh->context_);
  return {};
}

TlsContext::~TlsContext() {
  watch_.reset();
  SSL_CTX_free(context_);
}

Result<SSL*> TlsContext::new_ssl(int socket) const {
  const MutexLock lock(mutex_);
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
  return std::make_unique<TlsSession>(ssl, mapper_);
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
  const MutexLock lock(mutex_);
  const X509* const certificate = SSL_CTX_get0_certificate(context_);
  return certificate == nullptr ? std::nullopt : std::optional(subject_of(certificate));
}

}  // namespace weir::log
