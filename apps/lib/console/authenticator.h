#pragma once

#include "apps/lib/console/caller.h"
#include "apps/lib/console/sign_ins.h"
#include "apps/lib/console/slots.h"

#include <weir/console/console.h>
#include <weir/log/http_access.h>

#include <memory>
#include <optional>
#include <string>

namespace weir::console {

// Decides who has sent a request. If the server has users or requires certificates, only those are
// accepted. Otherwise the token is.
// Threading: thread-safe.
class Authenticator {
 public:
  // Limits the processor time and the rate of guessing, since a wrong password keeps its slot for
  // the server's delay. Sessions are not affected.
  static constexpr Slots::Limits kPasswordChecks = {
      .running_max = 2, .waiting_max = 4, .wait_max = std::chrono::seconds(2)};

  struct Sender {
    Caller caller;
    std::string_view method;
  };
  struct Session {
    std::string token;
    std::string user;
  };

  // `access` outlives the result. It is null if this process has no server.
  // Errors: kInvalidConfig, kIo.
  static Result<std::unique_ptr<Authenticator>> create(log::HttpAccess* access,
                                                       const ConsoleOptions& options);

  // "token", "password" or "certificate".
  std::string_view method() const { return method_; }
  // Empty unless it was drawn at random, in which case it must be shown to the user.
  std::string generated_token() const { return is_token_random_ ? token_ : std::string(); }

  // Both return nullopt if the credentials are missing or wrong. Errors: kUnavailable, kExhausted.
  Result<std::optional<Sender>> authenticate(const HttpRequest& request);
  Result<std::optional<Session>> sign_in(const std::string& user, std::string_view password,
                                         const std::string& host);
  void sign_out(const HttpRequest& request);

 private:
  explicit Authenticator(log::HttpAccess* access) : access_(access) {}
  Result<Slots::Slot> begin_password_check();
  Result<std::optional<log::HttpIdentity>> identify(const HttpRequest& request);

  log::HttpAccess* const access_;
  std::string_view method_;
  std::string token_;  // empty: none is accepted
  bool is_token_random_ = false;
  SignIns sign_ins_;
  Slots password_checks_{kPasswordChecks, "too many passwords are being checked; try again"};
};

}  // namespace weir::console
