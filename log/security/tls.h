#pragma once

#include <weir/runtime/bytes.h>
#include <weir/runtime/result.h>

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string>

struct ssl_st;
struct ssl_ctx_st;

namespace weir::log {

enum class ClientCertificates { kNone, kRequested, kRequired };

// All files are in PEM format.
struct TlsOptions {
  std::string certificate_file;  // the chain, and the key if key_file is empty
  std::string key_file;
  std::string key_password;
  std::string trust_file;  // issuers of client certificates
  ClientCertificates client_certificates = ClientCertificates::kNone;
};

// The server's side of TLS on a non-blocking socket. OpenSSL drives the socket itself because
// asio::ssl::stream keeps about 70 KiB of buffers for each idle connection.
// Threading: confined to one thread, on which SIGPIPE is blocked.
// Errors: kClosed if the peer is gone, otherwise kIo.
class TlsSession {
 public:
  struct Progress {
    std::size_t bytes = 0;      // 0: repeat the call when the socket is ready
    bool awaits_write = false;  // which readiness
  };

  explicit TlsSession(ssl_st* ssl) : ssl_(ssl) {}
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;
  // Sends close_notify if possible, so the socket must still be open.
  ~TlsSession();

  // `bytes` is 1 when the handshake is complete.
  Result<Progress> handshake();
  Result<Progress> read(std::span<char> out);
  // A repeated call must pass at least the same bytes; they may have moved.
  Result<Progress> write(ByteView bytes);
  // The subject of the verified client certificate (RFC 2253).
  std::optional<std::string> peer_name() const;

 private:
  Result<Progress> interpret(int result);

  ssl_st* const ssl_;
  bool has_failed_ = false;
};

// Threading: thread-safe.
class TlsContext {
 public:
  // Errors: kInvalidConfig, which names the setting and the file.
  static Result<std::unique_ptr<TlsContext>> load(const TlsOptions& options);
  TlsContext(const TlsContext&) = delete;
  TlsContext& operator=(const TlsContext&) = delete;
  ~TlsContext();

  // Does not take ownership of `socket`.
  Result<std::unique_ptr<TlsSession>> accept(int socket) const;

 private:
  explicit TlsContext(ssl_ctx_st* context) : context_(context) {}

  ssl_ctx_st* const context_;
};

}  // namespace weir::log
