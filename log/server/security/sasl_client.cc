#include "log/server/security/sasl_client.h"

#include "log/server/security/scram.h"
#include "log/server/security/text_split.h"

#include <fmt/format.h>

#include <charconv>
#include <utility>

namespace weir::log {
namespace {

using NextToken = std::optional<std::string>;

class PlainClient final : public SaslClient {
 public:
  explicit PlainClient(SaslCredentials credentials) : credentials_(std::move(credentials)) {}

  std::string first_token() override {
    return fmt::format("{0}{1}{0}{2}", '\0', credentials_.user, credentials_.password);
  }
  Result<NextToken> respond(std::string_view /*token*/) override { return NextToken(); }

 private:
  const SaslCredentials credentials_;
};

std::string escape_sasl_name(std::string_view name) {
  std::string text;
  for (const char c : name) {
    if (c == ',' || c == '=') {
      text += c == ',' ? "=2C" : "=3D";
    } else {
      text += c;
    }
  }
  return text;
}

class ScramClient final : public SaslClient {
 public:
  ScramClient(ScramHash hash, SaslCredentials credentials, std::string nonce)
      : hash_(hash), credentials_(std::move(credentials)), nonce_(std::move(nonce)) {}

  std::string first_token() override { return fmt::format("n,,{}", first_bare()); }

  Result<NextToken> respond(std::string_view token) override {
    if (expected_final_.empty()) {
      return respond_to_first(token);
    }
    if (split_at(token, ',').front() != expected_final_) {
      return Error(Errc::kUnauthorized, "the server did not prove that it knows the SCRAM user");
    }
    return NextToken();
  }

 private:
  std::string first_bare() const {
    return fmt::format("n={},r={}", escape_sasl_name(credentials_.user), nonce_);
  }

  // "r=NONCE,s=SALT,i=ITERATIONS[,extensions]"
  Result<NextToken> respond_to_first(std::string_view token) {
    const std::vector<std::string_view> parts = split_at(token, ',');
    std::optional<std::string> salt;
    int iterations = 0;
    if (parts.size() >= 3 && parts[0].starts_with(fmt::format("r={}", nonce_)) &&
        parts[1].starts_with("s=") && parts[2].starts_with("i=")) {
      salt = from_base64(parts[1].substr(2));
      std::from_chars(parts[2].data() + 2, parts[2].data() + parts[2].size(), iterations);
    }
    if (!salt || iterations < kScramIterations || iterations > kScramIterationsMax) {
      return Error(Errc::kUnauthorized, "malformed or unsupported SCRAM message from the server");
    }
    const ScramClientKeys keys =
        ScramClientKeys::derive(hash_, credentials_.password, std::move(*salt), iterations);
    const std::string without_proof = fmt::format("c={},{}", to_base64("n,,"), parts[0]);
    const std::string auth_message = fmt::format("{},{},{}", first_bare(), token, without_proof);
    expected_final_ =
        fmt::format("v={}", to_base64(hmac(hash_, keys.verifier.server_key, auth_message)));
    return NextToken(fmt::format("{},p={}", without_proof, to_base64(keys.proof(auth_message))));
  }

  const ScramHash hash_;
  const SaslCredentials credentials_;
  const std::string nonce_;
  std::string expected_final_;
};

}  // namespace

Result<std::unique_ptr<SaslClient>> SaslClient::create(SaslCredentials credentials,
                                                       std::string nonce) {
  if (const std::optional<ScramHash> hash = scram_hash_of(credentials.mechanism)) {
    if (nonce.empty()) {
      nonce = to_base64(secure_random_bytes(18));
    }
    return std::unique_ptr<SaslClient>(
        std::make_unique<ScramClient>(*hash, std::move(credentials), std::move(nonce)));
  }
  if (credentials.mechanism != "PLAIN") {
    return Error(Errc::kInvalidConfig,
                 fmt::format("SASL mechanism \"{}\" is not supported; choose PLAIN, SCRAM-SHA-256 "
                             "or SCRAM-SHA-512",
                             credentials.mechanism));
  }
  return std::unique_ptr<SaslClient>(std::make_unique<PlainClient>(std::move(credentials)));
}

}  // namespace weir::log
