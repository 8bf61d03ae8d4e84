#pragma once

#include <weir/state/key_range.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

namespace weir::internal {

// Ranges of a store's keys that hold only deleted rows. Such rows stay in the store for a while, and
// a scan that passes them again and again would take quadratic time. The ranges change no result,
// so they are not stored.
//
// Bounds: at about kBytesMax, it forgets all ranges. Threading: confined to the task.
class DeletedRanges {
 public:
  // No row exists from `from` to before `to`, and about `rows` more were deleted there.
  void add(std::string from, std::string to, std::uint64_t rows);
  // Must be called for each new row.
  void note_insert(ByteView key);
  void note_delete(ByteView key);
  // Removes the next part that needs a scan from `rest`, and returns it. That is empty only if
  // nothing is left. Requires: `rest` has an upper bound.
  state::KeyRange take_part(state::KeyRange& rest) const;

 private:
  static constexpr std::size_t kBytesMax = 256U << 10U;

  struct Range {
    std::string to;
    std::uint64_t rows = 0;  // an estimate
  };
  using Ranges = std::map<std::string, Range, std::less<>>;

  // The first range that ends at or after `key`.
  Ranges::const_iterator first_reaching(ByteView key) const;
  // The next range within `rest` that a scan should skip; end() if there is none.
  Ranges::const_iterator next_skipped(const state::KeyRange& rest) const;

  Ranges ranges_;  // by their first keys; no two touch
};

}  // namespace weir::internal
