#include "operators/window/deferred_records.h"
#include "operators/window/window_aggregator.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace weir::internal {
namespace {

// Sliding windows (KIP-450). Each record has a left window, which ends at its timestamp, and a
// right window, which starts just after it and exists once it contains a record. Records are not
// stored: a new window takes over the aggregate of the nearest earlier one. The timestamp of a row
// is that of its latest record. Results have the same order as in Kafka Streams.
//
// With final results that can be merged, a record of a busy key is added at once only to the windows
// that it creates, and to those that they are copied from. The others take it from DeferredRecords
// when they are read or emitted, and before each commit.
// Bounds: they also take it when the HeldMemory is full. At kKeyBytesMax, all keys cease to be busy.
class SlidingAggregator final : public WindowAggregator {
 public:
  explicit SlidingAggregator(const WindowParts& parts)
      : WindowAggregator(parts),
        store_(parts.cache.store()),
        maker_(deferred_merging(parts) == Merging::kNone ? nullptr : parts.input.objects),
        merges_singly_(deferred_merging(parts) == Merging::kSingleRecords),
        memory_(rows(), HeldMemory::kDeferredBytesMax),
        key_memory_(rows(), kKeyBytesMax) {}

 protected:
  bool aggregate(ByteView key, Flow& flow) override {
    const Timestamp time = flow.record.timestamp;
    if (time < open_from()) {
      drop_late(std::max<Timestamp>(flow.record.timestamp - shape().size_ms, 0), flow);
      return false;
    }
    busy_ = find_busy(key);
    load_nearby(key, time);
    steps_.clear();
    if (time < shape().size_ms) {
      plan_near_epoch(time);
    } else {
      plan(time);
    }
    bool is_added = false;
    for (const Step& step : steps_) {
      is_added = apply(step, key, flow) || is_added;
    }
    if (busy_ != nullptr) {
      defer(key, time);
    } else if (maker_ != nullptr && nearby_.size() >= kBusyWindowsMin) {
      make_busy(key);
    }
    return is_added;
  }

  void emit_final(const state::TimedRow& row, const Flow& flow) override {
    state::TimedRow complete = row;
    site().guard(flow, [&] { complete = completed(row, find_busy(row.key)); });
    WindowAggregator::emit_final(complete, flow);
  }

  void store_deferred() override {
    for (const std::size_t number : std::exchange(deferring_, {})) {
      BusyKey& busy = busy_keys_[number];
      const DeferredRecords::Starts starts = busy.records->windows();
      busy.windows = 0;
      check(store_.fetch(numbers_.key(number),
                         {.from = starts.from, .to = starts.to, .includes_expired = true},
                         [&](const state::TimedRow& row) {
                           completed(row, &busy);
                           busy.windows += row.time >= open_from() ? 1U : 0U;
                           return true;
                         }));
      busy.records.reset();
    }
    memory_.clear();
    owed_merges_ = 0;
  }

 private:
  static constexpr std::size_t kOwedMergesMax = 2'000'000;  // so that a commit stays short
  static constexpr std::size_t kBusyWindowsMin = 6;
  static constexpr std::size_t kKeyBytesMax = 8U << 20U;
  static constexpr std::size_t kBytesPerKey = 96;  // in the indexes
  static constexpr std::size_t kBytesPerRecord = 256;

  // It outlasts commits. If each key's first record were slow, the next commit would be due before
  // any key had a second one.
  struct BusyKey {
    std::size_t windows = 0;                        // the open ones, when they were last counted
    std::unique_ptr<DeferredRecords> records = {};  // null if there are none
  };
  struct Row {
    Timestamp start = 0;
    Timestamp latest = 0;
    std::string value;
    std::string states;
  };
  // Writes the window at `start`.
  struct Step {
    Timestamp start;
    const Row* base;  // null: the initial aggregate
  };

  BusyKey* find_busy(ByteView key) {
    const std::size_t number = numbers_.find(key);
    const bool is_busy =
        number < busy_keys_.size() && busy_keys_[number].windows >= kBusyWindowsMin;
    return is_busy ? &busy_keys_[number] : nullptr;
  }

  void make_busy(ByteView key) {
    const std::size_t number = numbers_.find(key);
    if (number == busy_keys_.size()) {
      numbers_.add(key);
      busy_keys_.emplace_back();
      key_memory_.add(kBytesPerKey + key.size());
    }
    busy_keys_[number].windows = nearby_.size();
    if (key_memory_.is_full()) {
      store_deferred();
      busy_keys_.clear();
      numbers_.clear();
      key_memory_.clear();
    }
  }

  // The memory includes what the store will need for the changed rows.
  void defer(ByteView key, Timestamp time) {
    const std::size_t fullest =
        nearby_.empty() ? 0 : nearby_.back().value.size() + nearby_.back().states.size();
    if (busy_->records == nullptr) {
      busy_->records = std::make_unique<DeferredRecords>(*maker_);
      deferring_.push_back(numbers_.find(key));
      memory_.add(busy_->windows * (sizeof(Entry) + key.size() + fullest));
    }
    DeferredRecords& records = *busy_->records;
    std::unique_ptr<AggregateObject> record = maker_->make_aggregate();
    record->add();
    memory_.add(kBytesPerRecord + (2 * maker_->traits.object_bytes));
    if (maker_->traits.can_grow) {
      memory_.add(growth_by(*record, fullest) * (busy_->windows + records.size()));
    }
    records.add(std::move(record), {std::max(time - shape().size_ms, open_from()), time});
    for (const Step& step : steps_) {
      records.mark_complete(step.start);
    }
    owed_merges_ += merges_singly_ ? busy_->windows + records.size() : 0;
    if (memory_.is_full() || owed_merges_ > kOwedMergesMax) {
      store_deferred();
    }
  }

  // What a record may add to each window. A small aggregate does not grow if a full window has about
  // the size of one record, as with the maximum of strings.
  static std::size_t growth_by(AggregateObject& record, std::size_t fullest) {
    const EncodedAggregate encoded = record.encode();
    const std::size_t own = encoded.value.size() + encoded.states.size();
    return own < kBytesPerRecord && fullest <= 2 * own ? 0 : own;
  }

  // Gives the row its deferred records. `busy` may be null. The result is valid until the next write.
  state::TimedRow completed(const state::TimedRow& row, BusyKey* busy) {
    if (busy == nullptr || busy->records == nullptr) {
      return row;
    }
    busy->records->take(row.key, row.time, lacking_);
    if (lacking_.aggregates.empty()) {
      return row;
    }
    Entry* const entry = checked(store_.find_or_load(row.key, row.time));
    merge_deferred(entry, row.time, lacking_.aggregates, lacking_.latest);
    return store_.row_of(*entry);
  }

  // The windows that contain `time` and the one before them. For a busy key, it omits the open ones
  // between the left window and the latest.
  void load_nearby(ByteView key, Timestamp time) {
    const Timestamp left = time - shape().size_ms;
    const Timestamp omitted_above =
        busy_ == nullptr ? time : std::max({left, open_from() - 1, Timestamp{0}});
    nearby_.clear();
    has_right_window_ = false;
    key_ = key;
    state::TimeRange starts{.from = std::max(left - shape().size_ms, readable_from()),
                            .to = time + 1,
                            .reverse = true,
                            .includes_expired = true};
    const state::RowVisitor visit = [&](const state::TimedRow& row) {
      if (row.time > time) {
        has_right_window_ = true;
        return true;
      }
      add_nearby(completed(row, busy_));
      return row.time >= left && row.time <= omitted_above;
    };
    check(store_.fetch(key, starts, visit));
    if (!nearby_.empty() && nearby_.back().start > omitted_above) {
      starts.to = omitted_above;
      check(store_.fetch(key, starts, visit));
    }
  }

  void add_nearby(const state::TimedRow& row) {
    if (const ByteView row_key = store_.row_key(row.key, row.time);
        !has_lost_states(row_key, row.time)) {
      nearby_.push_back(
          {row.time, row.timestamp, std::string(row.value), std::string(states_of(row_key))});
    }
  }

  bool is_omitted(Timestamp start) {
    return busy_ != nullptr && start >= open_from() &&
           !state::KeyValueStore::value(*checked(store_.find_or_load(key_, start))).is_null();
  }

  void plan(Timestamp time) {
    const Timestamp left = time - shape().size_ms;
    const Row* before = nullptr;  // its latest record precedes the current one
    for (const Row& row : nearby_) {
      if (row.start >= left) {
        steps_.push_back({row.start, &row});
      }
      if (row.start == left && row.latest >= time) {
        return;  // an earlier record with this timestamp has created all windows
      }
      if (row.start <= left) {
        before = &row;
      }
    }
    if (before != nullptr && before->latest + 1 >= left) {
      plan_if_new({before->latest + 1, nullptr});
    }
    plan_if_new({left, before != nullptr && before->latest >= left ? before : nullptr});
    plan_right_window(time);
  }

  // No window starts before the epoch, so early records share the left window at 0.
  void plan_near_epoch(Timestamp time) {
    const Row* first = nullptr;
    for (const Row& row : nearby_) {
      if (row.start == 0) {
        first = &row;
      } else {
        steps_.push_back({row.start, &row});
      }
    }
    std::ranges::reverse(steps_);
    plan_right_window(time);
    if (first != nullptr && first->latest < time) {
      plan_if_new({first->latest + 1, nullptr});
    }
    steps_.push_back({0, first});
  }

  void plan_right_window(Timestamp time) {
    if (!has_right_window_ && !nearby_.empty() && nearby_.front().latest > time) {
      steps_.push_back({time + 1, &nearby_.front()});
    }
  }

  void plan_if_new(const Step& step) {
    if (std::ranges::find(steps_, step.start, &Step::start) == steps_.end() &&
        !is_omitted(step.start)) {
      steps_.push_back(step);
    }
  }

  // Returns whether the current record was added to the window.
  bool apply(const Step& step, ByteView key, Flow& flow) {
    if (step.start < open_from()) {
      drop_late(std::max<Timestamp>(flow.record.timestamp - shape().size_ms, 0), flow);
      return false;
    }
    const Timestamp time = flow.record.timestamp;
    const EncodedAggregate base =
        step.base == nullptr ? EncodedAggregate()
                             : EncodedAggregate{ByteView(step.base->value), step.base->states};
    const Timestamp latest = step.base == nullptr ? time : std::max(time, step.base->latest);
    Entry* entry = checked(store_.find_or_load(key, step.start));
    if (step.start > time) {
      write(entry, step.start, base, latest, flow);
      return false;
    }
    update(entry, step.start, base, latest, flow);
    return true;
  }

  state::WindowByteStore store_;
  AggregateMaker* maker_;  // null if no record is deferred
  bool merges_singly_;
  std::size_t owed_merges_ = 0;
  HeldMemory memory_;
  HeldMemory key_memory_;
  KeyNumbers numbers_;
  std::vector<BusyKey> busy_keys_;
  std::vector<std::size_t> deferring_;  // the numbers of those with records
  DeferredRecords::Lacking lacking_;

  // Of the current record.
  ByteView key_;
  BusyKey* busy_ = nullptr;
  std::vector<Row> nearby_;  // latest start first
  bool has_right_window_ = false;
  std::vector<Step> steps_;
};

}  // namespace

std::unique_ptr<WindowLogic> make_sliding_aggregator(const WindowParts& parts) {
  return std::make_unique<SlidingAggregator>(parts);
}

}  // namespace weir::internal
