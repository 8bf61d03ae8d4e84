#include "apps/lib/console/token.h"

#include <weir/runtime/file_system.h>
#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <system_error>
#include <unistd.h>

namespace weir::console {

Result<std::string> random_token() {
  std::array<char, 24> bytes{};
  if (::getentropy(bytes.data(), bytes.size()) != 0) {
    return Error(Errc::kIo, fmt::format("cannot get random bytes for a token: {}",
                                        std::generic_category().message(errno)));
  }
  return hex_text({bytes.data(), bytes.size()});
}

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

}  // namespace weir::console
