#include "operators/window/aligned_aggregator.h"
#include "operators/window/standings.h"

#include <weir/operators/internal/top_input.h>

#include <algorithm>
#include <string>

namespace weir::internal {
namespace {

// The top-N of each key and window. Each candidate is a row whose key sorts by rank, so any number
// of ties fits, and a closing window is read in order. A head row before them has the N best
// standings. Displaced candidates are deleted whenever the number of rows has doubled.
class WindowTop final : public AlignedAggregator {
 public:
  explicit WindowTop(const WindowParts& parts)
      : AlignedAggregator(parts), top_(*parts.input.top), store_bounds_(parts.bounds) {}

 protected:
  void add_to_windows(ByteView key, Timestamp first, Timestamp last, Flow& flow) override {
    head_key_.clear();
    append_element(key, head_key_);
    for (Timestamp start = first; start <= last; start += shape().advance_ms) {
      check(add_to_window(start, flow));
    }
  }

  void emit_final(const state::TimedRow& row, const Flow& flow) override {
    check(emit_candidate(row, flow));
  }

  // Ranks are counted from the head row.
  bool can_resume_at(const state::TimedRow& row) const override {
    ByteView rest = row.key;
    return take_bytes(rest).ok() && rest.empty();
  }

 private:
  static constexpr std::size_t kCountsSize = 8;
  static constexpr std::uint32_t kRowsBeforePruningMin = 16;

  // A row's value starts with two numbers. In a head, they are the number of candidate rows and the
  // number at which they are pruned. In a candidate, its copies and the size of its score.
  struct Counts {
    std::uint32_t first = 0;
    std::uint32_t second = 0;
  };
  static Counts counts_of(ByteView value) {
    return value.size() < kCountsSize ? Counts()
                                      : Counts{load_be<std::uint32_t>(value.data()),
                                               load_be<std::uint32_t>(value.data() + 4)};
  }
  static void store_counts(const Counts& counts, char* out) {
    store_be(out, counts.first);
    store_be(out + 4, counts.second);
  }

  Status add_to_window(Timestamp start, Flow& flow) {
    WEIR_TRY_ASSIGN(Entry* const head, store_.find_or_load(head_key_, start));
    const ByteView stored = state::KeyValueStore::value(*head).view_or_empty();
    const ByteView list = stored.substr(std::min(stored.size(), kCountsSize));
    head_.assign(kCountsSize, '\0');
    WEIR_TRY_ASSIGN(const Admission admission,
                    offer_standing(list, top_.top().ranks(), top_.standing(), head_));
    if (admission == Admission::kRejected) {
      return {};
    }
    if (admission == Admission::kTied) {
      head_.append(list);
    }
    row_key_.assign(head_key_).append(top_.score_and_time()).append(top_.value());
    WEIR_TRY_ASSIGN(Entry* const row, store_.find_or_load(row_key_, start));
    const std::uint32_t copies = counts_of(state::KeyValueStore::value(*row).view_or_empty()).first;
    std::array<char, kCountsSize> value{};
    store_counts({copies + 1, static_cast<std::uint32_t>(top_.score().size())}, value.data());
    write(row, start, {ByteView(value.data(), value.size())}, flow.record.timestamp, flow);

    Counts counts = counts_of(stored);
    counts.first += copies == 0 ? 1 : 0;
    const auto ranks = static_cast<std::uint32_t>(top_.top().ranks());
    if (counts.first > std::max(counts.second, (2 * ranks) + kRowsBeforePruningMin)) {
      WEIR_TRY_ASSIGN(counts.first, prune(start, flow));
      counts.second = 2 * counts.first;
    }
    store_counts(counts, head_.data());
    write(head, start, {ByteView(head_)}, flow.record.timestamp, flow);
    return {};
  }

  // Returns the number of remaining candidate rows.
  Result<std::uint32_t> prune(Timestamp start, Flow& flow) {
    WEIR_TRY_ASSIGN(const ByteView worst, worst_standing(ByteView(head_).substr(kCountsSize)));
    const std::string prefix(store_.row_key(head_key_, start));
    WEIR_TRY_ASSIGN(const auto found, rows().scan_prefix(prefix));
    std::uint32_t remaining = 0;
    for (; found->valid(); found->next()) {
      const ByteView standing = found->key().substr(prefix.size(), worst.size());
      if (standing > worst) {
        store_bounds_.make_room();
        WEIR_TRY_ASSIGN(
            Entry* const row,
            rows().find_or_load(found->key(), state::KeyValueStore::hash(found->key())));
        write(row, start, {}, flow.record.timestamp, flow);
      } else if (!standing.empty()) {
        ++remaining;
      }
    }
    WEIR_TRY(found->status());
    return remaining;
  }

  Status emit_candidate(const state::TimedRow& row, const Flow& flow) {
    ByteView rest = row.key;
    WEIR_TRY_ASSIGN(const ByteView key, take_bytes(rest));
    if (rest.empty()) {  // a head
      passed_ = 0;
      last_score_.clear();
      return {};
    }
    const auto [copies, score_size] = counts_of(row.value);
    if (rest.size() < score_size + sizeof(Timestamp)) {
      return malformed_value("row of a top-N", row.key);
    }
    const ByteView score = rest.substr(0, score_size);
    Flow result = flow;
    result.record.headers = {};
    for (std::uint32_t copy = 0; copy < copies; ++copy) {
      ++passed_;
      if (!top_.top().has_ties() || score != last_score_) {
        rank_ = passed_;
        last_score_.assign(score);
      }
      if (std::cmp_greater(rank_, top_.top().ranks())) {
        break;
      }
      forward(row,
              {.key = key, .value = rest.substr(score_size + sizeof(Timestamp)), .rank = rank_},
              result);
    }
    return {};
  }

  TopInput& top_;
  StoreBounds& store_bounds_;
  std::string head_key_;
  std::string head_;
  std::string row_key_;
  // Of the key and window that are being emitted.
  std::int64_t passed_ = 0;
  std::int64_t rank_ = 0;
  std::string last_score_;
};

}  // namespace

std::unique_ptr<WindowLogic> make_window_top(const WindowParts& parts) {
  return std::make_unique<WindowTop>(parts);
}

}  // namespace weir::internal
