#include "apps/lib/console/authenticator.h"

#include "apps/lib/console/token.h"

#include <weir/runtime/internal/http_token.h>

#include <utility>

namespace weir::console {
namespace {

std::string_view authentication_method(const log::HttpIdentity& identity) {
  if (identity.principal.empty()) {
    return "token";
  }
  return identity.password_version.empty() ? "certificate" : "password";
}

}  // namespace

Result<std::unique_ptr<Authenticator>> Authenticator::create(log::HttpAccess* access,
                                                             const ConsoleOptions& options) {
  std::unique_ptr<Authenticator> made(new Authenticator(access));
  const auto methods = access != nullptr ? access->methods() : log::HttpAccess::Methods();
  if (methods.requires_certificate && !options.certificate_file.empty()) {
    return Error(Errc::kInvalidConfig,
                 "this server requires client certificates, so the console must use the server's "
                 "TLS settings; remove the console's certificate setting");
  }
  if (!methods.password && !(methods.requires_certificate && methods.accepts_certificate)) {
    made->method_ = "token";
    made->is_token_random_ = options.token_file.empty();
    WEIR_TRY_ASSIGN(made->token_, made->is_token_random_
                                      ? random_token()
                                      : weir::internal::read_token_file(options.token_file));
    return made;
  }
  if (!options.token_file.empty()) {
    return Error(Errc::kInvalidConfig,
                 "this server authenticates its clients, and a token would bypass that; remove "
                 "the token file setting and sign in as one of the server's users");
  }
  made->method_ = methods.password ? "password" : "certificate";
  return made;
}

Result<Slots::Slot> Authenticator::begin_password_check() {
  const std::atomic<bool> is_stopping = false;  // the wait is short
  return password_checks_.acquire(is_stopping);
}

Result<std::optional<log::HttpIdentity>> Authenticator::identify(const HttpRequest& request) {
  using Found = std::optional<log::HttpIdentity>;
  const std::optional<std::string_view> bearer = weir::internal::bearer_token(request);
  if (!token_.empty() && !(bearer && weir::internal::is_same_token(*bearer, token_))) {
    return Found();
  }
  if (method_ == "password" && bearer) {
    Found identity = sign_ins_.find(*bearer, system_clock().monotonic());
    if (!identity) {
      return Found();
    }
    WEIR_TRY_ASSIGN(const bool is_current, access_->is_current(*identity));
    return is_current ? std::move(identity) : Found();
  }
  if (access_ == nullptr) {
    return Found(log::HttpIdentity());
  }
  Slots::Slot check;
  if (method_ == "password" && request.headers.contains("authorization")) {
    WEIR_TRY_ASSIGN(check, begin_password_check());
  }
  WEIR_TRY_ASSIGN(Found identity, access_->authenticate(request));
  return identity && identity->principal.empty() && token_.empty() ? Found() : std::move(identity);
}

Result<std::optional<Authenticator::Sender>> Authenticator::authenticate(
    const HttpRequest& request) {
  WEIR_TRY_ASSIGN(const std::optional<log::HttpIdentity> identity, identify(request));
  if (!identity) {
    return std::optional<Sender>();
  }
  std::unique_ptr<log::HttpPermissions> permissions;
  if (access_ != nullptr) {
    WEIR_TRY_ASSIGN(permissions, access_->permissions(*identity, request.client_host));
  }
  return std::optional(Sender{Caller(identity->principal, std::move(permissions)),
                              authentication_method(*identity)});
}

Result<std::optional<Authenticator::Session>> Authenticator::sign_in(const std::string& user,
                                                                     std::string_view password,
                                                                     const std::string& host) {
  if (method_ != "password") {
    return std::optional<Session>();
  }
  WEIR_TRY_ASSIGN(const Slots::Slot check, begin_password_check());
  WEIR_TRY_ASSIGN(const std::optional<log::HttpIdentity> identity,
                  access_->authenticate_user(user, password, host));
  if (!identity) {
    return std::optional<Session>();
  }
  WEIR_TRY_ASSIGN(const std::string token, random_token());
  sign_ins_.add(token, *identity, system_clock().monotonic());
  return std::optional(Session{token, identity->principal});
}

void Authenticator::sign_out(const HttpRequest& request) {
  if (const std::optional<std::string_view> bearer = weir::internal::bearer_token(request)) {
    sign_ins_.remove(*bearer);
  }
}

}  // namespace weir::console
