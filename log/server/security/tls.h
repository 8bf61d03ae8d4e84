#pragma once

#include "log/server/security/file_watch.h"
#include "log/server/security/principal_mapper.h"

#include <weir/runtime/bytes.h>
#include <weir/runtime/result.h>
#include <weir/runtime/thread_annotations.h>

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

// NOLINTBEGIN(readability-identifier-naming): the names are OpenSSL's
struct ssl_st;
struct ssl_ctx_st;
// NOLINTEND(readability-identifier-naming)

namespace weir::log {

enum class ClientCertificates { kNone, kRequested, kRequired };

// How a context follows changes of its files. Open connections keep what they began with.
struct TlsReload {
  Duration interval = {};      // zero: the files are read only once
  bool keeps_subject = false;  // the subject is an identity, so another one is refused
};

// All files are in PEM format.
struct TlsOptions {
  std::string certificate_file;  // the chain, and the key if key_file is empty
  std::string key_file;
  std::string key_password;
  std::string trust_file;  // issuers of client certificates
  ClientCertificates client_certificates = ClientCertificates::kNone;
  // Null: the user name is the subject. The listeners and the node transport share it.
  std::shared_ptr<const PrincipalMapper> mapper = {};
  TlsReload reload = {};
};

// Who a peer is, by its certificate.
struct TlsPrincipal {
  std::string name;                       // "User:..."
  std::vector<std::string> aliases = {};  // other principals that also mean this peer
};

// All files are in PEM format.
struct TlsClientOptions {
  std::string trust_file = {};        // issuers of server certificates; empty: the system's
  std::string certificate_file = {};  // as in TlsOptions; empty: no client certificate
  std::string key_file = {};
  std::string key_password = {};
  bool verifies_host = true;  // ssl.endpoint.identification.algorithm is not empty
  TlsReload reload = {};
};

// One side of TLS on a socket, usually a non-blocking one. OpenSSL drives the socket itself because
// asio::ssl::stream keeps about 70 KiB of buffers for each idle connection.
// Threading: one thread at a time, on which SIGPIPE is blocked.
// Errors: kClosed if the peer is gone, otherwise kIo.
class TlsSession {
 public:
  struct Progress {
    std::size_t bytes = 0;      // 0: repeat the call when the socket is ready
    bool awaits_write = false;  // which readiness
  };

  explicit TlsSession(ssl_st* ssl, std::shared_ptr<const PrincipalMapper> mapper = {});
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;
  // Sends close_notify if possible, so the socket must still be open.
  ~TlsSession();

  // `bytes` is 1 when the handshake is complete.
  Result<Progress> handshake();
  Result<Progress> read(std::span<char> out);
  // A repeated call must pass at least the same bytes; they may have moved.
  Result<Progress> write(ByteView bytes);
  // nullopt if the peer has no certificate. The aliases are the other spellings of a subject that no
  // rule changes. A peer with this side's own subject always has that subject among its names.
  // Errors: as PrincipalMapper::map().
  Result<std::optional<TlsPrincipal>> peer_principal() const;

 private:
  Result<Progress> interpret(int result);

  ssl_st* const ssl_;
  const std::shared_ptr<const PrincipalMapper> mapper_;
  std::string rejection_;  // why the peer's certificate failed verification
  bool has_failed_ = false;
};

// Threading: thread-safe.
class TlsContext {
 public:
  // Every certificate of a trust store is a trust anchor, as in Java. load() warns of each
  // certificate of the key store and the trust store that is not valid now or expires soon.
  // Errors: kInvalidConfig, which names the setting and the file.
  static Result<std::unique_ptr<TlsContext>> load(const TlsOptions& options);
  static Result<std::unique_ptr<TlsContext>> load_client(const TlsClientOptions& options);
  TlsContext(const TlsContext&) = delete;
  TlsContext& operator=(const TlsContext&) = delete;
  ~TlsContext();

  // Does not take ownership of `socket`.
  Result<std::unique_ptr<TlsSession>> accept(int socket) const;
  // The same for a context of load_client(). The server's certificate must name `host`.
  Result<std::unique_ptr<TlsSession>> connect(int socket, const std::string& host) const;
  // The subject of this side's certificate.
  std::optional<std::string> own_name() const;

 private:
  explicit TlsContext(ssl_ctx_st* context) : context_(context) {}
  using Loader = std::function<Result<std::unique_ptr<TlsContext>>()>;

  static Result<std::unique_ptr<TlsContext>> create();
  static Result<std::unique_ptr<TlsContext>> read_server(const TlsOptions& options);
  static Result<std::unique_ptr<TlsContext>> read_client(const TlsClientOptions& options);
  static Result<std::unique_ptr<TlsContext>> load_watched(const Loader& loader,
                                                          std::vector<std::string> files,
                                                          TlsReload reload);
  Status replace_with(const Loader& loader, TlsReload reload);
  Result<ssl_st*> new_ssl(int socket) const;

  mutable Mutex mutex_;
  ssl_ctx_st* context_;  // under mutex_ once the object is shared
  std::shared_ptr<const PrincipalMapper> mapper_;
  bool verifies_host_ = false;
  std::unique_ptr<FileWatch> watch_;
};

}  // namespace weir::log
