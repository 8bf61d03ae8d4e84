#pragma once

#include "operators/task/input_progress.h"
#include "operators/task/stamp.h"

#include <weir/runtime/record.h>

#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <span>
#include <vector>

namespace weir::internal {

// Removes the stamps of a block and the records that `cursor` covers. Appends the places of the
// others to `places`, unless it is null.
void unstamp(RecordBlock& block, const Cursor& cursor, std::vector<Place>* places);

// The fetched and unprocessed records of one partition of an ordered topic, lowest OrderKey first.
// A block consists of runs that are sorted already, and a heap merges them.
//
// Pure. Threading: confined to the task. Bounds: the writers pause (OutputBacklog), and the caller
// fetches no more while records can be released.
class OrderedInput {
 public:
  // Valid until the next call of take(), release() or start().
  struct Released {
    std::span<const RecordView> records;
    std::span<const Place> places;
  };

  // Discards all records. Fetching starts at `position`.
  void start(Offset position, LeaderEpoch epoch, Cursor cursor);
  void add(RecordBlock block);

  // Borrows sorted records that are not in the topic. They come first, and do not count toward
  // position() or cursor(). Requires: empty().
  void pass(const Released& records);
  std::size_t passed() const { return passed_.records.size(); }
  // Forgets those that are left.
  void take_back();

  // After a restart, nothing may be released until the cursor's records are fetched again.
  bool is_refetching() const { return fetched_ < cursor_.end(); }
  bool empty() const { return held_ == 0; }
  // The next record. Requires: !empty().
  Stamp head_stamp() const;
  Timestamp head_timestamp() const;
  // The next records below `frontier`. Requires: head_stamp() < frontier and !is_refetching().
  Released release(Stamp frontier);
  // The first `count` of them were processed.
  void take(std::size_t count);

  std::size_t held() const { return held_; }
  // The highest stamp that was fetched.
  Stamp highest() const { return highest_; }
  Offset fetched() const { return fetched_; }
  // What to commit: the lowest offset that is held, or fetched().
  Offset position() const;
  LeaderEpoch leader_epoch() const { return epoch_; }
  Cursor cursor() const;
  std::size_t cursor_steps() const { return cursor_.steps().size(); }

 private:
  struct Block {
    RecordBlock fetched;
    std::vector<Place> places;
    std::size_t runs = 0;  // that are in the heap
  };
  using Blocks = std::list<Block>;
  struct Run {
    Stamp stamp;  // of its first record
    const Place* place = nullptr;
    const RecordView* record = nullptr;
    std::size_t size = 0;
    Blocks::iterator block;

    OrderKey key() const { return order_key(*place, record->offset); }
  };

  static bool follows(const Run& a, const Run& b);
  void push_run(Blocks::iterator block, std::size_t begin, std::size_t end);
  void advance_first_run();
  Cursor::Step last_step() const;
  void merge_cursor();

  Released passed_;
  Blocks blocks_;
  Blocks spent_;  // all their records are released, but not all are taken
  std::vector<Run> heap_;
  std::vector<RecordView> released_;
  std::vector<Place> released_places_;
  std::size_t taken_ = 0;  // of released_
  Offset released_end_;    // fetched_ when they were chosen
  Cursor cursor_;          // without released_
  std::size_t held_ = 0;
  Stamp highest_ = kUnstamped;
  Offset fetched_ = kNoOffset;
  LeaderEpoch epoch_ = kNoLeaderEpoch;
  mutable std::optional<Offset> position_;  // a cache
};

}  // namespace weir::internal
