#include "operators/window/window_aggregator.h"

#include <algorithm>
#include <vector>

namespace weir::internal {
namespace {

// A record replaces the sessions within the gap around it by one that spans them all.
class SessionAggregator final : public WindowAggregator {
 public:
  explicit SessionAggregator(const WindowParts& parts)
      : WindowAggregator(parts), store_(parts.cache.store()) {}

 protected:
  bool aggregate(ByteView key, Flow& flow) override {
    const Timestamp time = flow.record.timestamp;
    find_neighbors(key, time);
    Timestamp start = time;
    Timestamp end = time;
    for (const Neighbor& neighbor : neighbors_) {
      start = std::min(start, neighbor.start);
      end = std::max(end, neighbor.end);
    }
    if (end < open_from()) {
      drop_late(end, flow);
      return false;
    }
    // The user's functions run before the first write, so a skipped record deletes no session.
    sessions_.clear();
    for (const Neighbor& neighbor : neighbors_) {
      sessions_.push_back(aggregate_of(*neighbor.entry));
    }
    const EncodedAggregate value = merge_and_add(sessions_);
    if (start != end) {
      for (const Neighbor& neighbor : neighbors_) {
        write(neighbor.entry, neighbor.end, {}, time, flow);
      }
    }
    write(checked(store_.find_or_load(key, start, end)), end, value, time, flow);
    return true;
  }

 private:
  struct Neighbor {
    Timestamp start;
    Timestamp end;
    Entry* entry;
  };

  void find_neighbors(ByteView key, Timestamp time) {
    // Older rows may or may not have been deleted, which must not affect the results.
    const Timestamp now =
        std::max(store_.observed_time(), open_from() == 0 ? 0 : shape().closes_at(open_from()) - 1);
    const Timestamp kept_from =
        std::min(std::max<Timestamp>(0, now - store_.schema().retention_ms) -
                     store_.schema().extra_retention_ms,
                 needed_from());
    const std::int64_t gap = shape().size_ms;
    neighbors_.clear();
    check(store_.find_sessions(
        key, {.from = std::max(time - gap, kept_from), .includes_expired = true}, time + gap,
        [this](const state::TimedRow& row) {
          Entry* const entry = checked(store_.find_or_load(row.key, row.start, row.time));
          if (!has_lost_states(state::KeyValueStore::key(*entry), row.time)) {
            neighbors_.push_back({row.start, row.time, entry});
          }
          return true;
        }));
  }

  state::SessionByteStore store_;
  std::vector<Neighbor> neighbors_;
  std::vector<EncodedAggregate> sessions_;  // theirs
};

}  // namespace

std::unique_ptr<WindowLogic> make_session_aggregator(const WindowParts& parts) {
  return std::make_unique<SessionAggregator>(parts);
}

}  // namespace weir::internal
