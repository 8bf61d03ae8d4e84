#include "log/server/security/sasl_mechanism.h"

#include "log/server/security/text_split.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <utility>

namespace weir::log {
namespace {

Error wrong_credentials(std::string_view user) {
  return {Errc::kUnauthorized,
          fmt::format("unknown user or wrong password for {}", json_string(user.substr(0, 64)))};
}

Error malformed_token(std::string_view which) {
  return {Errc::kUnauthorized, fmt::format("malformed or unsupported {} message", which)};
}

class PlainMechanism final : public SaslMechanism {
 public:
  explicit PlainMechanism(UserStore& users) : users_(users) {}

  Result<SaslChallenge> respond(std::string_view token) override {
    const std::vector<std::string_view> parts = split_at(token, '\0');
    // The first part would ask to act as another user.
    if (parts.size() != 3 || (!parts[0].empty() && parts[0] != parts[1]) || parts[2].empty()) {
      return malformed_token("PLAIN");
    }
    const std::string user(parts[1]);
    WEIR_TRY_ASSIGN(const ScramVerifier verifier, users_.find(user, std::nullopt));
    if (!verifier.accepts_password(parts[2])) {
      return wrong_credentials(user);
    }
    return SaslChallenge{.token = "", .user = user};
  }

 private:
  UserStore& users_;
};

std::optional<std::string> unescape_sasl_name(std::string_view text) {
  std::string name;
  while (!text.empty()) {
    if (text.starts_with("=2C") || text.starts_with("=3D")) {
      name += text[1] == '2' ? ',' : '=';
      text.remove_prefix(3);
    } else if (text.front() == '=') {
      return std::nullopt;
    } else {
      name += text.front();
      text.remove_prefix(1);
    }
  }
  return name;
}

class ScramMechanism final : public SaslMechanism {
 public:
  ScramMechanism(ScramHash hash, UserStore& users, std::string nonce)
      : hash_(hash), users_(users), server_nonce_(std::move(nonce)) {}

  Result<SaslChallenge> respond(std::string_view token) override {
    return transcript_.empty() ? respond_to_first(token) : respond_to_final(token);
  }

 private:
  // "n,[a=USER],n=USER,r=NONCE[,extensions]"
  Result<SaslChallenge> respond_to_first(std::string_view token) {
    const std::vector<std::string_view> parts = split_at(token, ',');
    if (parts.size() < 4 || (parts[0] != "n" && parts[0] != "y") || !parts[2].starts_with("n=") ||
        !parts[3].starts_with("r=") || parts[3].size() == 2) {
      return malformed_token("first SCRAM");
    }
    std::optional<std::string> user = unescape_sasl_name(parts[2].substr(2));
    if (!user || (!parts[1].empty() && parts[1] != fmt::format("a={}", parts[2].substr(2)))) {
      return malformed_token("first SCRAM");
    }
    user_ = std::move(*user);
    WEIR_TRY_ASSIGN(verifier_, users_.find(user_, hash_));
    header_ = token.substr(0, parts[0].size() + parts[1].size() + 2);
    client_nonce_ = parts[3].substr(2);
    std::string challenge = fmt::format("r={}{},s={},i={}", client_nonce_, server_nonce_,
                                        to_base64(verifier_.salt), verifier_.iterations);
    transcript_ = fmt::format("{},{}", token.substr(header_.size()), challenge);
    return SaslChallenge{.token = std::move(challenge)};
  }

  // "c=HEADER,r=NONCE[,extensions],p=PROOF"
  Result<SaslChallenge> respond_to_final(std::string_view token) const {
    const std::vector<std::string_view> parts = split_at(token, ',');
    if (parts.size() < 3 || parts[0] != fmt::format("c={}", to_base64(header_)) ||
        !is_expected_nonce(parts[1]) || !parts.back().starts_with("p=")) {
      return malformed_token("final SCRAM");
    }
    const std::string auth_message =
        fmt::format("{},{}", transcript_, token.substr(0, token.rfind(',')));
    if (!verifier_.accepts_proof(from_base64(parts.back().substr(2)).value_or(""), auth_message)) {
      return wrong_credentials(user_);
    }
    return SaslChallenge{
        .token = fmt::format("v={}", to_base64(hmac(hash_, verifier_.server_key, auth_message))),
        .user = user_};
  }

  // Before version 2.6.1, librdkafka repeats its own nonce.
  bool is_expected_nonce(std::string_view attribute) const {
    return attribute == fmt::format("r={}{}", client_nonce_, server_nonce_) ||
           attribute == fmt::format("r={0}{0}{1}", client_nonce_, server_nonce_);
  }

  const ScramHash hash_;
  UserStore& users_;
  const std::string server_nonce_;
  std::string client_nonce_;
  std::string user_;
  std::string header_;
  std::string transcript_;
  ScramVerifier verifier_;
};

}  // namespace

std::unique_ptr<SaslMechanism> SaslMechanism::create(std::string_view name, UserStore& users,
                                                     std::string nonce) {
  if (const std::optional<ScramHash> hash = scram_hash_of(name)) {
    return std::make_unique<ScramMechanism>(*hash, users, std::move(nonce));
  }
  WEIR_ASSERT(name == "PLAIN");
  return std::make_unique<PlainMechanism>(users);
}

}  // namespace weir::log
