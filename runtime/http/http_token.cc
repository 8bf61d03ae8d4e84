#include <weir/runtime/file_system.h>
#include <weir/runtime/internal/http_token.h>

#include <fmt/format.h>

#include <algorithm>
#include <strings.h>

namespace weir::internal {

Result<std::string> read_token_file(const std::string& path) {
  constexpr std::size_t kTokenBytesMin = 16;
  constexpr std::size_t kTokenBytesMax = 1024;
  Result<std::string> token = read_file(posix_file_system(), path, kTokenBytesMax);
  if (!token.ok()) {
    return Error(Errc::kInvalidConfig, "cannot read the token file: " + token.error().message());
  }
  token->erase(token->find_last_not_of(" \t\r\n") + 1);
  if (token->size() < kTokenBytesMin ||
      !std::ranges::all_of(*token, [](char c) { return c > ' ' && c <= '~'; })) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("the token in {} must be one word of at least {} ASCII characters; "
                             "create one with: openssl rand -hex 24",
                             path, kTokenBytesMin));
  }
  return token;
}

bool is_same_token(std::string_view a, std::string_view b) {
  if (a.size() != b.size()) {
    return false;
  }
  unsigned difference = 0;
  for (std::size_t i = 0; i < a.size(); ++i) {
    difference |= static_cast<unsigned char>(a[i] ^ b[i]);
  }
  return difference == 0;
}

std::optional<std::string_view> bearer_token(const HttpRequest& request) {
  constexpr std::string_view kScheme = "Bearer ";
  const auto header = request.headers.find("authorization");
  if (header == request.headers.end() ||
      ::strncasecmp(header->second.c_str(), kScheme.data(), kScheme.size()) != 0) {
    return std::nullopt;
  }
  return std::string_view(header->second).substr(kScheme.size());
}

}  // namespace weir::internal
