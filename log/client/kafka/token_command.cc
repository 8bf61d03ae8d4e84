#include "log/client/kafka/token_command.h"

#include <weir/runtime/clock.h>
#include <weir/runtime/internal/shell_command.h>
#include <weir/runtime/internal/text.h>

#include <nlohmann/json.hpp>

#include <algorithm>
#include <optional>

namespace weir::log::kafka {
namespace {

// For a token that does not state its own. Amazon MSK's last for 15 minutes.
constexpr Timestamp kAssumedTokenLifetimeMs = 300'000;
// Later times are lowered to this one, in the year 5138, so that they cannot overflow.
constexpr double kTokenSecondsMax = 1e11;

Error bad_token_output(const char* cause) {
  return {Errc::kInvalidConfig, std::string(cause) +
                                    "; it must print only a token, or a JSON object with "
                                    "access_token and optionally expires_in and extensions"};
}

// librdkafka's error for any other text would quote it.
bool is_token_text(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

std::optional<Timestamp> seconds_as_ms(const nlohmann::json& object, const char* name) {
  const auto found = object.find(name);
  if (found == object.end()) {
    return std::nullopt;
  }
  // Azure sends its numbers as strings.
  const nlohmann::json seconds =
      found->is_string() ? nlohmann::json::parse(found->get<std::string>(), nullptr, false)
                         : *found;
  if (!seconds.is_number()) {
    return std::nullopt;
  }
  return static_cast<Timestamp>(std::clamp(seconds.get<double>(), 0.0, kTokenSecondsMax) * 1000);
}

// Not an object unless the token is a JWT. Only the broker verifies its signature.
nlohmann::json jwt_claims(std::string_view token) {
  if (std::ranges::count(token, '.') != 2) {
    return {};
  }
  const std::size_t start = token.find('.') + 1;
  const std::optional<std::string> payload = weir::internal::from_base64(
      token.substr(start, token.rfind('.') - start), weir::internal::Base64Form::kUrlSafe);
  return nlohmann::json::parse(payload.value_or(""), nullptr, false);
}

Status read_token_response(const nlohmann::json& response, OAuthToken& token) {
  const auto value = response.find("access_token");
  if (value == response.end() || !value->is_string()) {
    return bad_token_output("its output is not valid JSON, or has no access_token");
  }
  token.value = value->get<std::string>();
  if (response.contains("expires_in") && !seconds_as_ms(response, "expires_in")) {
    return bad_token_output("expires_in is not a number of seconds");
  }
  const auto extensions = response.find("extensions");
  if (extensions == response.end()) {
    return {};
  }
  if (!extensions->is_object()) {
    return bad_token_output("extensions is not an object");
  }
  for (const auto& extension : extensions->items()) {
    const nlohmann::json& text = extension.value();
    if (!text.is_string() || !is_token_text(text.get<std::string>())) {
      return bad_token_output("an extension is not a string of visible ASCII characters");
    }
    token.extensions[extension.key()] = text.get<std::string>();
  }
  return {};
}

}  // namespace

Result<OAuthToken> parse_token_output(std::string_view output, Timestamp now) {
  // librdkafka requires a principal, but the broker takes it from the token.
  OAuthToken token{.value = std::string(weir::internal::trimmed(output, " \t\r\n")),
                   .principal = "weir"};
  std::optional<Timestamp> expiry;
  if (token.value.starts_with('{')) {
    const nlohmann::json response = nlohmann::json::parse(token.value, nullptr, false);
    WEIR_TRY(read_token_response(response, token));
    if (const std::optional<Timestamp> lifetime = seconds_as_ms(response, "expires_in")) {
      expiry = now + *lifetime;
    }
  }
  if (!is_token_text(token.value)) {
    return bad_token_output(token.value.empty()
                                ? "it printed no token"
                                : "the token has spaces, several lines or other than ASCII text");
  }
  if (const std::optional<Timestamp> claimed = seconds_as_ms(jwt_claims(token.value), "exp")) {
    expiry = std::min(*claimed, expiry.value_or(*claimed));
  }
  token.expires_at = expiry.value_or(now + kAssumedTokenLifetimeMs);
  if (token.expires_at <= now) {
    return Error(Errc::kInvalidConfig,
                 "its token has expired; check the command's cache and this machine's clock");
  }
  return token;
}

Result<OAuthToken> run_token_command(const std::string& command, Duration api_timeout) {
  // It ends before the request that waits for it, so that this can report the cause.
  const auto timeout = std::chrono::duration_cast<std::chrono::milliseconds>(api_timeout * 2 / 3);
  const std::atomic<bool> never_cancelled{false};
  const Timestamp started = system_clock().now();
  const Result<std::string> output = weir::internal::run_shell_command(
      command, timeout, "default.api.timeout.ms", never_cancelled);
  Result<OAuthToken> token = output.ok() ? parse_token_output(*output, started) : output.error();
  if (!token.ok()) {
    return std::move(token).error().with_context(kTokenCommandProperty);
  }
  return token;
}

}  // namespace weir::log::kafka
