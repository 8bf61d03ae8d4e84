#pragma once

#include <weir/runtime/backend.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <unordered_set>

namespace weir::importing {

// The keys of a topic whose last record is a value before given offsets. If they do not fit, it
// keeps those of a range of hashes that starts at `part`.
class StaleKeys {
 public:
  static constexpr std::size_t kBytesMax = 32U << 20U;

  explicit StaleKeys(std::uint32_t part, std::size_t bytes_max = kBytesMax)
      : first_(part), bytes_max_(bytes_max) {}

  // Reads each partition up to `ends`. Partitions that `before` lacks were added later.
  Status find(Backend& log, const std::string& topic, std::span<const Offset> before,
              std::span<const Offset> ends, const std::function<void()>& on_progress = {});
  const std::unordered_set<std::string>& keys() const { return keys_; }
  // nullopt if the range reaches the last hash.
  std::optional<std::uint32_t> next_part() const {
    return last_ == UINT32_MAX ? std::nullopt : std::optional(last_ + 1);
  }

 private:
  void note(ByteView key, bool is_stale);

  const std::uint32_t first_;
  const std::size_t bytes_max_;
  std::uint32_t last_ = UINT32_MAX;
  std::unordered_set<std::string> keys_;
  std::size_t bytes_ = 0;
};

}  // namespace weir::importing
