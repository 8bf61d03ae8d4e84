#include "log/server/broker/authorizer.h"
#include "log/server/security/stored_credentials.h"
#include "log/server/security/user_store.h"
#include "log/server/shared/node_log.h"
#include "log/server/socket/socket_server.h"
#include "log/storage/partition/notifier.h"

#include <weir/log/http_access.h>
#include <weir/runtime/json_text.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <atomic>

namespace weir::log {
namespace {

// A failed authentication is logged at most this often.
constexpr Duration kHttpWarningInterval = std::chrono::seconds(1);

class HttpTlsAdapter final : public HttpTlsSession {
 public:
  explicit HttpTlsAdapter(std::unique_ptr<TlsSession> session) : session_(std::move(session)) {}

  Result<Progress> read(std::span<char> out) override { return convert(session_->read(out)); }
  Result<Progress> write(std::string_view bytes) override {
    return convert(session_->write(bytes));
  }
  Result<std::vector<std::string>> peer_principals() const override {
    WEIR_TRY_ASSIGN(const std::optional<TlsPrincipal> peer, session_->peer_principal());
    std::vector<std::string> names;
    if (peer) {
      names.push_back(peer->name);
      names.insert(names.end(), peer->aliases.begin(), peer->aliases.end());
    }
    return names;
  }

 private:
  static Result<Progress> convert(const Result<TlsSession::Progress>& progress) {
    WEIR_TRY(progress.status());
    return Progress{.bytes = progress->bytes, .awaits_write = progress->awaits_write};
  }

  const std::unique_ptr<TlsSession> session_;
};

broker::Operation acl_operation(TopicOperation operation) {
  switch (operation) {
    case TopicOperation::kWrite:
      return broker::Operation::kWrite;
    case TopicOperation::kDelete:
      return broker::Operation::kDelete;
    case TopicOperation::kAlterConfigs:
      return broker::Operation::kAlterConfigs;
    case TopicOperation::kRead:
      break;
  }
  return broker::Operation::kRead;
}

// "user:password" of an Authorization header (RFC 7617).
std::optional<std::string> basic_credentials(std::string_view header) {
  constexpr std::string_view kScheme = "basic ";
  const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c; };
  if (!std::ranges::equal(header.substr(0, kScheme.size()), kScheme, {}, lower)) {
    return std::nullopt;
  }
  std::optional<std::string> text = from_base64(header.substr(kScheme.size()));
  return text && text->find(':') != std::string::npos ? text : std::nullopt;
}

class ServerHttpAccess final : public HttpAccess {
 public:
  using ServerUse = std::function<Status(const Server&)>;
  // Calls its argument with the server, if that is running and its ACLs are current.
  using WithServer = std::function<Status(const ServerUse&)>;

  static Result<std::unique_ptr<HttpAccess>> create(const ServerConfig& config,
                                                    WithServer with_server) {
    auto access = std::make_unique<ServerHttpAccess>(config, std::move(with_server));
    if (config.tls) {
      WEIR_TRY_ASSIGN(access->tls_, TlsContext::load(*config.tls));
    }
    return std::unique_ptr<HttpAccess>(std::move(access));
  }

  ServerHttpAccess(const ServerConfig& config, WithServer with_server)
      : with_server_(std::move(with_server)),
        has_users_(!config.users_file.empty()),
        requires_certificate_(config.tls &&
                              config.tls->client_certificates == ClientCertificates::kRequired),
        accepts_certificate_(std::ranges::any_of(
            config.listeners,
            [](const ListenerConfig& one) { return one.uses_tls && !one.uses_sasl; })),
        failure_delay_(config.limits.failed_authentication_delay),
        users_(posix_file_system(), config.users_file,
               [this](const std::string& user) { return find_stored(user); }) {}

  Result<HttpEndpointOptions> endpoint_options(std::string_view listen,
                                               bool allow_unauthenticated) const override {
    WEIR_TRY_ASSIGN(HttpEndpointOptions options, HttpEndpointOptions::parse(listen));
    WEIR_TRY_ASSIGN(const SocketAddress address,
                    SocketAddress::resolve(options.host, options.port));
    options.host = address.host();
    if (!address.is_loopback() && !has_users_ && !requires_certificate_ && !allow_unauthenticated) {
      return Error(Errc::kInvalidConfig,
                   fmt::format("anyone on the network could use {}; use a loopback address, a "
                               "listener with SASL or ssl.client.auth=required, or pass "
                               "--allow-unauthenticated",
                               address.to_string()));
    }
    if (tls_ != nullptr) {
      options.start_tls = [this](int socket) -> Result<std::unique_ptr<HttpTlsSession>> {
        WEIR_TRY_ASSIGN(std::unique_ptr<TlsSession> session, tls_->accept(socket));
        return std::unique_ptr<HttpTlsSession>(new HttpTlsAdapter(std::move(session)));
      };
    } else if (has_users_ && !address.is_loopback()) {
      WEIR_WARN("HTTP clients send their passwords to {} unencrypted; use a SASL_SSL listener",
                address.to_string());
    }
    return options;
  }

  Result<Verdict> check(const HttpRequest& request, std::string_view topic,
                        std::span<const TopicOperation> operations) override {
    WEIR_TRY_ASSIGN(const std::optional<ClientInfo> client, identify(request));
    if (!client) {
      return Verdict::kUnauthenticated;
    }
    bool is_allowed = false;
    const Status checked = with_server_([&](const Server& server) {
      const auto& own = dynamic_cast<const SocketServer&>(server);
      const broker::Authorizer acls(own.directory(), own.config().broker, *client);
      is_allowed = std::ranges::all_of(operations, [&](TopicOperation operation) {
        return acls.allows_topic(acl_operation(operation), topic);
      });
      return Status();
    });
    if (!checked.ok()) {
      return Error(Errc::kUnavailable, checked.error().message());
    }
    return is_allowed ? Verdict::kAllowed : Verdict::kDenied;
  }

 private:
  Result<std::optional<ClientInfo>> identify(const HttpRequest& request) {
    ClientInfo client;
    client.host = request.client_host;
    const auto header = request.headers.find("authorization");
    if (has_users_ && header != request.headers.end()) {
      WEIR_TRY_ASSIGN(const auto user, authenticate(header->second, request.client_host));
      client.principal = "User:" + user.value_or("");
      return user ? std::optional(client) : std::nullopt;
    }
    if (accepts_certificate_ && !request.tls_principals.empty()) {
      client.principal = request.tls_principals.front();
      client.principal_aliases.assign(request.tls_principals.begin() + 1,
                                      request.tls_principals.end());
      return std::optional(client);
    }
    return has_users_ ? std::nullopt : std::optional(client);
  }

  Result<std::optional<std::string>> authenticate(std::string_view header,
                                                  const std::string& host) {
    const std::optional<std::string> credentials = basic_credentials(header);
    if (!credentials) {
      return std::optional<std::string>();
    }
    const std::string user = credentials->substr(0, credentials->find(':'));
    const Result<ScramVerifier> verifier = find_verifier(user);
    if (!verifier.ok()) {
      warn(host, verifier.error().message());
      return Error(Errc::kUnavailable, "the server cannot read its users; see its log");
    }
    if (verifier->accepts_password(credentials->substr(user.size() + 1))) {
      return std::optional(user);
    }
    warn(host, "unknown user or wrong password for " + json_string(user.substr(0, 64)));
    Notifier().wait(0, failure_delay_);
    return std::optional<std::string>();
  }

  Result<std::vector<ScramVerifier>> find_stored(const std::string& user) const {
    std::vector<ScramVerifier> verifiers;
    WEIR_TRY(with_server_([&](const Server& server) {
      verifiers =
          stored_verifiers(dynamic_cast<const SocketServer&>(server).directory().metadata(), user);
      return Status();
    }));
    return verifiers;
  }

  Result<ScramVerifier> find_verifier(const std::string& user) {
    const MutexLock lock(mutex_);  // across the read of the file, because the store caches it
    return users_.find(user, std::nullopt);
  }

  void warn(const std::string& host, const std::string& cause) {
    const MonotonicTime now = system_clock().monotonic();
    if (MonotonicTime due = next_warning_.load();
        now >= due && next_warning_.compare_exchange_strong(due, now + kHttpWarningInterval)) {
      WEIR_WARN("HTTP authentication failed: {} host={}", cause, host);
    }
  }

  const WithServer with_server_;
  const bool has_users_;
  const bool requires_certificate_;
  const bool accepts_certificate_;
  const Duration failure_delay_;
  std::unique_ptr<TlsContext> tls_;
  std::atomic<MonotonicTime> next_warning_ = MonotonicTime::min();
  Mutex mutex_;
  UserStore users_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace

Result<std::unique_ptr<HttpAccess>> HttpAccess::of(const Server& server) {
  return ServerHttpAccess::create(
      dynamic_cast<const SocketServer&>(server).config(),
      [&server](const ServerHttpAccess::ServerUse& use) { return use(server); });
}

Result<std::unique_ptr<HttpAccess>> HttpAccess::of(SharedLog& node) {
  auto* const log = dynamic_cast<NodeLog*>(&node);
  if (log == nullptr) {
    return Error(Errc::kInvalidArgument,
                 "this process is not a node of a cluster; start a log::Server and pass that");
  }
  ServerConfig config;
  WEIR_TRY(log->with_server([&config](const Server& server) {
    config = dynamic_cast<const SocketServer&>(server).config();
    return Status();
  }));
  return ServerHttpAccess::create(config, [log](const ServerHttpAccess::ServerUse& use) -> Status {
    if (!log->wait_until_ready([] { return true; }).ok()) {
      return Error(Errc::kUnavailable,
                   "this node has not joined its cluster, or has stopped; try another node");
    }
    return log->with_server(use);
  });
}

}  // namespace weir::log
