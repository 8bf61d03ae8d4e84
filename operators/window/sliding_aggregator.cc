#include "operators/window/window_aggregator.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

namespace weir::internal {
namespace {

// Sliding windows (KIP-450). Each record has a left window, which ends at its timestamp, and a
// right window, which starts just after it and exists once it contains a record. Records are not
// stored: a new window takes over the aggregate of the nearest earlier one. The timestamp of a row
// is that of its latest record. Results have the same order as in Kafka Streams.
class SlidingAggregator final : public WindowAggregator {
 public:
  explicit SlidingAggregator(const WindowParts& parts)
      : WindowAggregator(parts), store_(parts.cache.store()) {}

 protected:
  bool aggregate(ByteView key, Flow& flow) override {
    const Timestamp time = flow.record.timestamp;
    if (time < open_from()) {
      drop_late(flow);
      return false;
    }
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
    return is_added;
  }

 private:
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

  // The windows that contain `time` and the one before them.
  void load_nearby(ByteView key, Timestamp time) {
    const Timestamp left = time - shape().size_ms;
    nearby_.clear();
    has_right_window_ = false;
    const state::TimeRange starts{.from = std::max(left - shape().size_ms, readable_from()),
                                  .to = time + 1,
                                  .reverse = true,
                                  .includes_expired = true};
    check(store_.fetch(key, starts, [this, time](const state::TimedRow& row) {
      if (row.time > time) {
        has_right_window_ = true;
      } else if (const ByteView row_key = store_.row_key(row.key, row.time);
                 !has_lost_states(row_key, row.time)) {
        nearby_.push_back(
            {row.time, row.timestamp, std::string(row.value), std::string(states_of(row_key))});
      }
      return row.time >= time - shape().size_ms;
    }));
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
    if (std::ranges::find(steps_, step.start, &Step::start) == steps_.end()) {
      steps_.push_back(step);
    }
  }

  // Returns whether the current record was added to the window.
  bool apply(const Step& step, ByteView key, Flow& flow) {
    if (step.start < open_from()) {
      drop_late(flow);
      return false;
    }
    const Timestamp time = flow.record.timestamp;
    const NullableBytes base =
        step.base == nullptr ? NullableBytes() : NullableBytes(step.base->value);
    const Timestamp latest = step.base == nullptr ? time : std::max(time, step.base->latest);
    Entry* entry = checked(store_.find_or_load(key, step.start));
    use_states(step.base == nullptr ? ByteView() : ByteView(step.base->states));
    if (step.start > time) {
      write(entry, step.start, base, latest, flow);
      return false;
    }
    update(entry, step.start, base, latest, flow);
    return true;
  }

  state::WindowByteStore store_;
  std::vector<Row> nearby_;  // latest start first
  bool has_right_window_ = false;
  std::vector<Step> steps_;
};

}  // namespace

std::unique_ptr<WindowLogic> make_sliding_aggregator(const WindowParts& parts) {
  return std::make_unique<SlidingAggregator>(parts);
}

}  // namespace weir::internal
