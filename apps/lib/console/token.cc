#include "apps/lib/console/token.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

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

}  // namespace weir::console
