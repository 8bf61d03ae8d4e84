#include "operators/window/aligned_aggregator.h"

#include <weir/operators/internal/key_numbers.h>

#include <algorithm>
#include <vector>

namespace weir::internal {
namespace {

// Aggregates the records of a key that share all their windows (a pane) with one lookup each, and
// merges the sum into those windows before one of them closes and before each commit. The store
// therefore holds whole windows for queries and for the changelog.
// Bounds: the sums are also merged when they and their rows could fill the HeldMemory.
class PaneAggregator final : public AlignedAggregator {
 public:
  explicit PaneAggregator(const WindowParts& parts)
      : AlignedAggregator(parts),
        maker_(*parts.input.objects),
        is_count_(parts.input.is_count),
        has_large_states_(parts.states != nullptr && parts.states->moves_values()),
        memory_(rows(), HeldMemory::kDeferredBytesMax) {}

 protected:
  Timestamp deferred_from() const override { return first_start_; }

  void store_deferred() override {
    if (sums_.empty()) {
      return;
    }
    for (std::size_t number = 0; number < sums_.size(); ++number) {
      if (number % kSumsLoadedTogether == 0 && rows().may_be_checkpointed()) {
        load_sums(number);
      }
      prefetch_rows(number + (2 * kSumsAhead), &state::KeyValueStore::prefetch);
      prefetch_rows(number + kSumsAhead, &state::KeyValueStore::prefetch_entry);
      const Sum& sum = sums_[number];
      for (Timestamp start = sum.first; start <= sum.last; start += shape().advance_ms) {
        add_sum(checked(store_.find_or_load(keys_.key(number), start)), start, sum);
      }
    }
    keys_.clear();
    sums_.clear();
    memory_.clear();
    first_start_ = INT64_MAX;
  }

  void prefetch(std::span<const RecordView> /*records*/) override {}
  void load_rows(std::span<const RecordView> /*records*/) override {}

  void add_to_windows(ByteView key, Timestamp first, Timestamp last, Flow& flow) override {
    // If the order matters, a record can only join the latest sum of its key.
    std::size_t number = keys_.find(key, maker_.traits.merging == Merging::kCommutative ? last : 0);
    if (number == sums_.size() || sums_[number].first != first || sums_[number].last != last) {
      number = sums_.size();
      keys_.add(key);
      sums_.push_back({first, last, 0, 0, is_count_ ? HeldAggregate() : HeldAggregate(maker_)});
      first_start_ = std::min(first_start_, first);
      charge(sums_.back(),
             sizeof(Entry) + key.size() + (is_count_ ? 0 : maker_.traits.object_bytes));
    }
    Sum& sum = sums_[number];
    sum.count += weight();
    sum.latest = std::max(sum.latest, flow.record.timestamp);
    if (!is_count_) {
      sum.aggregate->add();
      if (maker_.traits.can_grow) {
        charge(sum, 2 * sum.aggregate.measure(flow, {site(), rows(), key}));
      }
    }
    if (memory_.is_full() || (has_large_states_ && sum.aggregate.encoded_bytes() > kSumBytesMax)) {
      store_deferred();
    }
  }

 private:
  static constexpr std::size_t kSumBytesMax = 32U << 10U;  // each record copies the states
  static constexpr std::size_t kSumsAhead = 2;
  static constexpr std::size_t kSumsLoadedTogether = 32;

  struct Sum {
    Timestamp first = 0;  // window starts
    Timestamp last = 0;
    std::int64_t count = 0;
    Timestamp latest = 0;
    HeldAggregate aggregate;  // a count needs no object
  };

  // Charges the bytes once for the sum and once for each of its rows.
  void charge(const Sum& sum, std::size_t bytes) {
    memory_.add(bytes *
                (static_cast<std::size_t>((sum.last - sum.first) / shape().advance_ms) + 2));
  }

  void add_sum(Entry* entry, Timestamp start, const Sum& sum) {
    if (const AggregateObject* const aggregate = sum.aggregate.get()) {
      merge_deferred(entry, start, {&aggregate, 1}, sum.latest);
      return;
    }
    const NullableBytes stored = state::KeyValueStore::value(*entry);
    const Timestamp latest =
        stored.is_null() ? kNoTimestamp : state::KeyValueStore::timestamp(*entry);
    write(entry, start, {add_count(stored, sum.count)}, std::max(latest, sum.latest), no_record_);
  }

  void load_sums(std::size_t first) {
    for (std::size_t i = first; i < std::min(sums_.size(), first + kSumsLoadedTogether); ++i) {
      want_rows(keys_.key(i), sums_[i].first, sums_[i].last);
    }
    load_wanted();
  }

  void prefetch_rows(std::size_t number, void (state::KeyValueStore::*load)(std::uint64_t) const) {
    if (number >= sums_.size() || rows().entries() <= kRowsInCpuCache) {
      return;
    }
    const Sum& sum = sums_[number];
    for (Timestamp start = sum.first; start <= sum.last; start += shape().advance_ms) {
      (rows().*load)(state::KeyValueStore::hash(store_.row_key(keys_.key(number), start)));
    }
  }

  AggregateMaker& maker_;
  bool is_count_;
  bool has_large_states_;
  HeldMemory memory_;
  KeyNumbers keys_;
  std::vector<Sum> sums_;
  Timestamp first_start_ = INT64_MAX;
  Flow no_record_;
};

}  // namespace

std::unique_ptr<WindowLogic> make_pane_aggregator(const WindowParts& parts) {
  return std::make_unique<PaneAggregator>(parts);
}

}  // namespace weir::internal
