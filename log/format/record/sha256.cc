#include "log/format/record/sha256.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/json_text.h>

#include <openssl/evp.h>

namespace weir::log {

std::array<std::uint8_t, 32> sha256(ByteView bytes) {
  std::array<std::uint8_t, 32> digest{};
  const bool openssl_computed_sha256 =
      EVP_Digest(bytes.data(), bytes.size(), digest.data(), nullptr, EVP_sha256(), nullptr) == 1;
  WEIR_ASSERT(openssl_computed_sha256);
  return digest;
}

std::string sha256_hex(ByteView bytes) {
  const std::array<std::uint8_t, 32> digest = sha256(bytes);
  return hex_text({reinterpret_cast<const char*>(digest.data()), digest.size()});
}

}  // namespace weir::log
