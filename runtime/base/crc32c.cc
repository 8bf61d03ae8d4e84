#include <weir/runtime/crc32c.h>

#include <isa-l/crc.h>

namespace weir {

std::uint32_t crc32c_extend(std::uint32_t crc, ByteView bytes) {
  // ISA-L takes the length as an int, and leaves the initial and the final XOR to its caller.
  constexpr std::size_t kPartBytesMax = std::size_t{1} << 30U;
  crc = ~crc;
  while (!bytes.empty()) {
    const ByteView part = bytes.substr(0, kPartBytesMax);
    // ISA-L only reads the buffer.
    crc = crc32_iscsi(reinterpret_cast<unsigned char*>(const_cast<char*>(part.data())),
                      static_cast<int>(part.size()), crc);
    bytes.remove_prefix(part.size());
  }
  return ~crc;
}

std::uint32_t crc32c(ByteView bytes) {
  return crc32c_extend(0, bytes);
}

}  // namespace weir
