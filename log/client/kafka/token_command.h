#pragma once

#include <weir/log/kafka_backend.h>

#include <string>
#include <string_view>

// OAUTHBEARER tokens from a command (docs/reference/kafka.md). No error quotes the command or its
// output, because both can contain secrets.

namespace weir::log::kafka {

inline constexpr const char* kTokenCommandProperty = "weir.oauth.token.command";

// `output` is a token, or a token response of RFC 6749. Errors: kInvalidConfig.
Result<OAuthToken> parse_token_output(std::string_view output, Timestamp now);

// Errors: those of run_shell_command() and parse_token_output().
Result<OAuthToken> run_token_command(const std::string& command, Duration api_timeout);

}  // namespace weir::log::kafka
