#include "operators/aggregate/column_value_tree.h"

#include "operators/task/byte_fields.h"

#include <weir/operators/internal/store_cache.h>
#include <weir/state/row_key.h>

#include <algorithm>
#include <bit>
#include <map>
#include <numeric>
#include <vector>

namespace weir::internal {
namespace {

constexpr ByteView kValueTreeMark = "\xff\xff\xff\xff\xff\xff\xff\xff";
constexpr std::size_t kValueDigits = 16;

[[noreturn]] void throw_damaged_tree() {
  throw_returned(Error(Errc::kCorrupt,
                       "the stored values of a quantile are incomplete, so its result would be "
                       "wrong; reset the application"));
}

// The digits sort as the values do.
std::size_t digit_of_value(double value, std::size_t depth) {
  const auto bits = std::bit_cast<std::uint64_t>(value);
  const std::uint64_t ordered = value < 0 ? ~bits : bits | (std::uint64_t{1} << 63U);
  return (ordered >> (4 * (kValueDigits - 1 - depth))) & 15U;
}

std::vector<ByteView> split_states(ByteView states) {
  std::vector<ByteView> all;
  ByteFieldReader fields(states);
  for (std::size_t read = 0; read < states.size() && fields.is_valid();) {
    all.push_back(fields.with_length().view_or_empty());
    read += sizeof(std::int32_t) + all.back().size();
  }
  return all;
}

std::vector<std::string> roots_in(ByteView states) {
  std::vector<std::string> roots;
  if (states.contains(kValueTreeMark)) {
    for (const ByteView state : split_states(states)) {
      if (const ByteView root = QuantileState::parse(state).root; !root.empty()) {
        roots.emplace_back(root);
      }
    }
  }
  return roots;
}

// A tree belongs to one row. Sliding windows and sessions hand their states on to other rows, so
// they get all values, and use trees only for what a changelog record could not hold.
class StatesWithTrees final : public RowStates {
 public:
  StatesWithTrees(std::unique_ptr<RowStates> states, const NodeSlot& slot, Wiring& wiring)
      : states_(std::move(states)), values_(make_value_rows(slot, wiring)) {
    const state::StoreSchema& schema = wiring.store(slot.stores.front()).store().options().schema;
    time_bytes_ = schema.is_timed() ? state::row_prefix_size(schema.kind) : 0;
    is_copied_ = schema.is_timed() && !schema.is_aligned;
  }

  bool has(ByteView row_key) override {
    std::string whole;
    return states_->has(row_key) && (!is_copied_ || roots_in(states_->get(row_key)).empty() ||
                                     collect(states_->get(row_key), whole));
  }

  ByteView get(ByteView row_key) override {
    const ByteView states = states_->get(row_key);
    if (!is_copied_ || roots_in(states).empty()) {
      return states;
    }
    std::string& whole = collected_[std::string(row_key)];
    if (whole.empty() && !collect(states, whole)) {
      collected_.clear();
      throw_damaged_tree();
    }
    return whole;
  }

  bool put(ByteView row_key, NullableBytes states, Timestamp timestamp) override {
    std::vector<std::string> roots = roots_in(states.view_or_empty());
    for (const std::string& old : roots_in(states_->has(row_key) ? states_->get(row_key) : "")) {
      if (!std::ranges::contains(roots, old)) {
        ValueTree(*values_, old).erase(timestamp);
      }
    }
    const bool has_moved = states.size() > (is_copied_ ? kCopiedBytesMax : kRecentBytesMax) &&
                           move_values(row_key, states.view(), roots, timestamp);
    states_->put(row_key, has_moved ? NullableBytes(ByteView(rest_)) : states, timestamp);
    collected_.clear();
    return has_moved;
  }

  bool moves_values() const override { return true; }

  void retain_from(Timestamp time) override {
    states_->retain_from(time);
    values_->retain_from(time);
  }

 private:
  static constexpr std::size_t kCopiedBytesMax = 256U << 10U;
  static constexpr std::size_t kRecentBytesMax = 2048;  // of a state that has a tree

  // No state of another kind is large enough to pass for such a sketch.
  static bool is_due(const QuantileState& state) {
    if (state.sketch.size() <= kRecentBytesMax || !QuantileSketch::is_valid(state.sketch)) {
      return false;
    }
    const QuantileSketch sketch(state.sketch);
    return !state.root.empty() ||
           (sketch.is_exact() && sketch.buckets() > QuantileSketch::kExactValuesMax);
  }

  std::string unused_root(ByteView row_key, std::vector<std::string>& roots) const {
    for (std::uint16_t number = 0;; ++number) {
      std::string root(row_key.substr(0, time_bytes_));
      append_element(row_key.substr(time_bytes_), root);
      append_number(number, root);
      if (!std::ranges::contains(roots, root)) {
        return roots.emplace_back(std::move(root));
      }
    }
  }

  // Leaves the other bytes in rest_. Returns false if no state is due.
  bool move_values(ByteView row_key, ByteView states, std::vector<std::string>& roots,
                   Timestamp timestamp) {
    const std::vector<ByteView> all = split_states(states);
    if (std::ranges::none_of(all, is_due, QuantileState::parse)) {
      return false;
    }
    rest_.clear();
    for (const ByteView bytes : all) {
      const QuantileState state = QuantileState::parse(bytes);
      if (!is_due(state)) {
        append_with_length(bytes, rest_);
        continue;
      }
      const std::string root =
          state.root.empty() ? unused_root(row_key, roots) : std::string(state.root);
      ValueTree tree(*values_, root);
      if (state.root.empty()) {
        tree.erase(timestamp);  // a column that was removed may have left one
      }
      tree.add(QuantileSketch(state.sketch), state.root.empty(), timestamp);
      std::string moved;
      QuantileState::append_root(root, moved);
      append_with_length(ByteView(moved), rest_);
    }
    return true;
  }

  // Requires: is_copied_, so that a state with a tree has no other values.
  bool collect(ByteView states, std::string& whole) {
    for (const ByteView state : split_states(states)) {
      const ByteView root = QuantileState::parse(state).root;
      std::string sketch;
      if (!root.empty() && !ValueTree(*values_, root).collect(sketch)) {
        return false;
      }
      append_with_length(root.empty() ? state : ByteView(sketch), whole);
    }
    return true;
  }

  std::unique_ptr<RowStates> states_;
  std::unique_ptr<RowStates> values_;
  std::size_t time_bytes_ = 0;  // before the record key in a row key
  bool is_copied_ = false;
  std::map<std::string, std::string> collected_;  // by row key, since the last put()
  std::string rest_;
};

}  // namespace

QuantileState QuantileState::parse(ByteView state) {
  if (!state.starts_with(kValueTreeMark)) {
    return {{}, state};
  }
  ByteFieldReader fields(state.substr(kValueTreeMark.size()));
  const QuantileState parts{fields.with_length().view_or_empty(), fields.all_but(0)};
  return parts.root.empty() ? QuantileState{{}, state} : parts;
}

void QuantileState::append_root(ByteView root, std::string& out) {
  if (!root.empty()) {
    append_with_length(root, out.append(kValueTreeMark));
  }
}

// A sketch begins with a set bit.
bool ValueTree::is_branch(ByteView node) {
  return node.size() == sizeof(Counts) && load_be<std::int64_t>(node.data()) >= 0;
}

ValueTree::Counts ValueTree::counts_of(ByteView node) {
  Counts counts{};
  for (std::size_t digit = 0; is_branch(node) && digit < counts.size(); ++digit) {
    counts[digit] = load_be<std::uint64_t>(node.data() + (digit * sizeof(std::uint64_t)));
  }
  return counts;
}

std::size_t ValueTree::end_of_digit(QuantileSketch values, std::size_t from,
                                    std::size_t digit) const {
  const std::size_t depth = key_.size() - root_size_;
  while (from < values.buckets() && digit_of_value(values.value_at(from), depth) == digit) {
    ++from;
  }
  return from;
}

ByteView ValueTree::node() {
  const ByteView bytes = rows_.get(key_);
  if (is_branch(bytes) ? key_.size() - root_size_ == kValueDigits
                       : bytes.empty() || !QuantileSketch::is_valid(bytes)) {
    throw_damaged_tree();
  }
  return bytes;
}

void ValueTree::add(QuantileSketch values, bool is_new, Timestamp timestamp) {
  const ByteView stored = is_new ? ByteView() : node();
  Counts counts = counts_of(stored);
  std::string leaf;
  if (!is_branch(stored)) {
    std::string added;
    QuantileSketch::append_buckets(values.slice(0, values.buckets()), is_new ? leaf : added);
    if (!is_new) {
      QuantileSketch(stored).merge(QuantileSketch(added), leaf);
    }
    values = QuantileSketch(leaf);
    if (values.buckets() <= kLeafValuesMax) {
      rows_.put(key_, ByteView(leaf), timestamp);
      return;
    }
  }
  std::string branch;
  std::string part;
  for (std::size_t digit = 0, from = 0; digit < counts.size(); ++digit) {
    if (const std::size_t to = end_of_digit(values, from, digit); to > from) {
      part.clear();
      QuantileSketch::append_buckets(values.slice(from, to), part);
      key_.push_back(static_cast<char>(digit));
      add(QuantileSketch(part), counts[digit] == 0, timestamp);
      key_.pop_back();
      counts[digit] += QuantileSketch(part).count();
      from = to;
    }
    append_number(counts[digit], branch);
  }
  rows_.put(key_, ByteView(branch), timestamp);
}

double ValueTree::quantile(double fraction, ByteView others) {
  const QuantileSketch recent(others);
  std::size_t from = 0;
  std::size_t to = others.empty() ? 0 : recent.buckets();
  ByteView bytes = node();
  Counts counts = counts_of(bytes);
  const std::uint64_t stored = is_branch(bytes)
                                   ? std::reduce(counts.begin(), counts.end(), std::uint64_t{0})
                                   : QuantileSketch(bytes).count();
  std::uint64_t rank =
      QuantileSketch::rank_of(fraction, stored + (others.empty() ? 0 : recent.count()));
  for (std::size_t digit = 0; is_branch(bytes);) {
    if (digit == counts.size()) {
      throw_damaged_tree();
    }
    const std::size_t end = from == to ? to : std::min(to, end_of_digit(recent, from, digit));
    std::uint64_t inside = counts[digit];
    for (std::size_t i = from; i < end; ++i) {
      inside += recent.count_at(i);
    }
    if (rank > inside) {
      rank -= inside;
      from = end;
      ++digit;
      continue;
    }
    to = end;
    key_.push_back(static_cast<char>(digit));
    bytes = counts[digit] == 0 ? ByteView() : node();
    counts = counts_of(bytes);
    digit = 0;
  }
  key_.resize(root_size_);
  if (from == to) {
    return QuantileSketch(bytes).value_of_rank(rank);
  }
  std::string part;
  QuantileSketch::append_buckets(recent.slice(from, to), part);
  std::string all;
  if (!bytes.empty()) {
    QuantileSketch(bytes).merge(QuantileSketch(part), all);
  }
  return QuantileSketch(bytes.empty() ? part : all).value_of_rank(rank);
}

bool ValueTree::collect(std::string& out) {
  std::string buckets;
  const bool is_complete = collect_buckets(buckets);
  if (is_complete) {
    QuantileSketch::append_buckets(buckets, out);
  }
  return is_complete;
}

bool ValueTree::collect_buckets(std::string& buckets) {
  if (rows_.get(key_).empty()) {
    return false;
  }
  const ByteView bytes = node();
  if (!is_branch(bytes)) {
    const QuantileSketch leaf(bytes);
    buckets.append(leaf.slice(0, leaf.buckets()));
  }
  const Counts counts = counts_of(bytes);
  bool is_complete = true;
  for (std::size_t digit = 0; digit < counts.size(); ++digit) {
    key_.push_back(static_cast<char>(digit));
    is_complete = is_complete && (counts[digit] == 0 || collect_buckets(buckets));
    key_.pop_back();
  }
  return is_complete;
}

void ValueTree::erase(Timestamp timestamp) {
  const Counts counts = counts_of(rows_.get(key_));
  rows_.put(key_, {}, timestamp);
  for (std::size_t digit = 0; digit < counts.size(); ++digit) {
    if (counts[digit] > 0) {
      key_.push_back(static_cast<char>(digit));
      erase(timestamp);
      key_.pop_back();
    }
  }
}

std::unique_ptr<RowStates> with_value_trees(std::unique_ptr<RowStates> states, const NodeSlot& slot,
                                            Wiring& wiring) {
  return std::make_unique<StatesWithTrees>(std::move(states), slot, wiring);
}

}  // namespace weir::internal
