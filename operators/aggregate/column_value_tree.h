#pragma once

#include "operators/aggregate/quantile_sketch.h"

#include <weir/operators/internal/row_states.h>

#include <array>
#include <cstdint>
#include <memory>
#include <string>

namespace weir::internal {

// The state of a quantile (docs/internals/formats/top.md).
struct QuantileState {
  ByteView root;    // of the ValueTree that has its earlier values; empty if there is none
  ByteView sketch;  // of the other values; may be empty

  // Any other state is returned as the sketch.
  static QuantileState parse(ByteView state);
  // Appends what precedes the sketch.
  static void append_root(ByteView root, std::string& out);
};

// The values of a quantile in rows of their own. Each level divides them by four more bits, so a
// rank is found with at most 17 lookups, however many values there are.
//
// Errors: the functions throw. Ownership: borrows the rows. Threading: confined to the task.
class ValueTree {
 public:
  ValueTree(RowStates& rows, ByteView root) : rows_(rows), key_(root), root_size_(root.size()) {}

  // With `is_new`, it ignores what the rows hold.
  void add(QuantileSketch values, bool is_new, Timestamp timestamp);
  // Among its values and those of the sketch `others`, which may be empty.
  double quantile(double fraction, ByteView others);
  // Appends the sketch of all values. Returns false if a row is missing.
  bool collect(std::string& out);
  void erase(Timestamp timestamp);

 private:
  static constexpr std::size_t kLeafValuesMax = 256;
  using Counts = std::array<std::uint64_t, 16>;

  static bool is_branch(ByteView node);
  static Counts counts_of(ByteView node);
  // Where the buckets of `digit` end, if they begin at `from`.
  std::size_t end_of_digit(QuantileSketch values, std::size_t from, std::size_t digit) const;
  ByteView node();
  bool collect_buckets(std::string& buckets);

  RowStates& rows_;
  std::string key_;  // of the current node: the root, and a byte for each digit
  std::size_t root_size_;
};

// Returns states that move the values of large quantiles from `states` to trees.
std::unique_ptr<RowStates> with_value_trees(std::unique_ptr<RowStates> states, const NodeSlot& slot,
                                            Wiring& wiring);

}  // namespace weir::internal
