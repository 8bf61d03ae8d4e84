#pragma once

#include <cstdint>

namespace weir::internal {

// The optimizations that a run may use. None changes a result.
enum class Pass : std::uint8_t {
  kWaves,
  kDirectCalls,
  kKeyedInput,
  kPackedRows,
  kOmittedValues,
  kCombinedCounts,
  kHeldObjects,
  kPanes,
};

// Tests and benchmarks turn passes off with it. It is no setting.
class PassSet {
 public:
  static constexpr PassSet none() { return from_bits(0); }
  // Bit i stands for the pass with the value i.
  static constexpr PassSet from_bits(std::uint32_t bits) {
    PassSet set;
    set.bits_ = bits;
    return set;
  }

  constexpr bool has(Pass pass) const { return (bits_ & bit(pass)) != 0; }
  constexpr PassSet without(Pass pass) const { return from_bits(bits_ & ~bit(pass)); }
  friend bool operator==(const PassSet&, const PassSet&) = default;

 private:
  static constexpr std::uint32_t bit(Pass pass) { return 1U << static_cast<unsigned>(pass); }

  std::uint32_t bits_ = (2 * bit(Pass::kPanes)) - 1;
};

}  // namespace weir::internal
