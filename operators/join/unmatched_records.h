#pragma once

#include <weir/state/key_value_store.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace weir::internal {

// The numbers are stored, and order the records of one timestamp.
enum JoinSide : std::uint8_t { kRightSide = 0, kLeftSide = 1 };

inline JoinSide other_side(JoinSide side) {
  return side == kLeftSide ? kRightSide : kLeftSide;
}

// Saturates at the limits of Timestamp.
inline Timestamp shift_time(Timestamp time, std::int64_t by_ms) {
  return by_ms < 0 ? std::max(time, INT64_MIN - by_ms) + by_ms
                   : std::min(time, INT64_MAX - by_ms) + by_ms;
}

// Added to the side in the key of an earlier part of a long list.
inline constexpr char kUnmatchedPartFlag = 2;

struct UnmatchedKey {
  Timestamp timestamp = 0;
  JoinSide side = kLeftSide;
  ByteView key = {};
};
std::string encode_unmatched_key(const UnmatchedKey& key);
Result<UnmatchedKey> parse_unmatched_key(ByteView bytes);
// Adds a value to an encoded list, or starts one if `list` is empty.
void append_unmatched_value(JoinSide side, ByteView value, std::string& list);
Result<std::vector<ByteView>> parse_unmatched_values(ByteView list);

// The records of a left or outer stream-stream join that wait for a partner. Those of one
// timestamp, side and key form a list. When that outgrows its row, the values move to a part of it.
//
// Bounds: those of the store, plus one counter in memory per side and timestamp in an open window.
class UnmatchedRecords {
 public:
  using Visitor = std::function<Status(const UnmatchedKey& key, ByteView value)>;
  using Selector = std::function<bool(ByteView value)>;
  using Pauses = std::function<bool()>;

  // `wait_ms`, by side: a record is released when the join's time exceeds its own by more.
  UnmatchedRecords(state::KeyValueStore& store, const std::array<std::int64_t, 2>& wait_ms)
      : store_(store), wait_ms_(wait_ms) {}

  // Call once, after the store has been restored, with the trigger() of the same commit.
  Status load(Timestamp trigger = kNoTimestamp);
  // Decides is_release_due(), and cannot be derived from the store; kNoTimestamp if there is none.
  Timestamp trigger() const { return trigger_ == INT64_MAX ? kNoTimestamp : trigger_; }
  Status add(const UnmatchedKey& key, ByteView value);
  // Removes the selected records of this key. `now` is the timestamp of a tombstone.
  Status remove(const UnmatchedKey& key, Timestamp now, const Selector& selects);
  // Whether a record that arrives on `side` triggers a release. As in Kafka Streams, this can be
  // false although some window has closed.
  bool is_release_due(JoinSide side, Timestamp time) const;
  // Decides when the release after the one at `time` is due. Call it before that release.
  void begin_release(Timestamp time);
  // Removes and visits the records whose windows have closed, oldest first, until `pauses` returns
  // true. Without `now`, each tombstone has its record's timestamp.
  Status release(Timestamp time, std::optional<Timestamp> now, const Pauses& pauses,
                 const Visitor& visit);
  // The time that closes every window; kNoTimestamp if no record waits.
  Timestamp closing_time() const;
  // The time that closes the first one; INT64_MAX if no record waits.
  Timestamp next_release_time() const;

 private:
  using Counts = std::map<Timestamp, std::size_t>;

  // Leaves the other values in list_, and counts the selected ones as removed.
  Status drop_selected(const UnmatchedKey& key, ByteView list, const Selector& selects);
  Status release_list(const UnmatchedKey& key, ByteView row, Timestamp now, const Visitor& visit);
  bool has_closed(JoinSide side, Timestamp time) const;
  Timestamp first(JoinSide side) const { return counts_[side].begin()->first; }
  void take_closed(Timestamp time);
  Timestamp time_after_both_firsts() const;

  state::KeyValueStore& store_;
  std::array<std::int64_t, 2> wait_ms_;
  std::array<Counts, 2> counts_;  // by side
  std::deque<UnmatchedKey>
      closed_;             // without keys; they have left counts_ and are not released yet
  std::string resume_at_;  // the next row of the first of them
  Timestamp trigger_ = INT64_MAX;
  std::string list_;
};

}  // namespace weir::internal
