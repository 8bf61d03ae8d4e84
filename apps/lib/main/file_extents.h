#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <utility>

namespace weir::main_program {

// Assigns the positions in a temporary file, and reuses those that are released.
//
// Bounds: an entry for each gap between the extents that are in use.
class FileExtents {
 public:
  // Returns the start of the smallest gap that has room, or else the end of the used part.
  std::uint64_t take(std::uint64_t size);
  // Requires: take() has returned this extent.
  void release(std::uint64_t position, std::uint64_t size);

 private:
  void add_gap(std::uint64_t position, std::uint64_t size);
  void remove_gap(std::uint64_t position, std::uint64_t size);

  std::uint64_t end_ = 0;
  std::map<std::uint64_t, std::uint64_t> sizes_;            // of the gaps, by position
  std::set<std::pair<std::uint64_t, std::uint64_t>> gaps_;  // size and position
};

}  // namespace weir::main_program
