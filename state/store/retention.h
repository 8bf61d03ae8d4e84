#pragma once

#include <weir/state/key_value_store.h>

#include <atomic>
#include <optional>
#include <set>
#include <string>

namespace weir::state {

// Tracks the time of a timed store and deletes its expired rows through the commit scope. The time
// and the sequence are derived from the rows, so they need no changelog records of their own.
//
// Threading: confined to the store's thread, except committed_time().
// Bounds:    an expiry pass stops at the store's memory limit and resumes at the next commit.
class Retention {
 public:
  using Entry = KeyValueStore::Entry;

  // Numbers the duplicates of a window store.
  struct Sequence {
    std::uint32_t last = 0;
    Timestamp unsure_until = kEarliestTime;  // rows up to this time may have higher numbers
  };

  explicit Retention(KeyValueStore& store) : store_(store), schema_(store.options().schema) {}

  Timestamp committed_time() const { return committed_time_.load(std::memory_order_relaxed); }
  // Whether the last expiry pass stopped at the store's allowance.
  bool is_behind() const { return is_behind_; }
  Sequence& sequence() { return sequence_; }
  void retain_from(Timestamp time) { retained_from_ = time; }
  // Such a row is also accepted, however old it is.
  bool retains(Timestamp time) const { return time >= retained_from_; }
  // As in Kafka's persistent stores, a null duplicate neither advances the time nor is rejected.
  bool ignores(NullableBytes value) const {
    return value.is_null() && schema_.kind == StoreKind::kWindowWithDuplicates &&
           !schema_.has_strict_retention;
  }

  // Events of the store.
  Status on_open();
  void on_write(const Entry& entry);
  void on_out_of_order_version(ByteView key);
  // Adds the deletions that are due to the commit scope.
  Status before_changelog();
  void on_promote();
  void on_roll_back();
  void on_restored_row(ByteView row_key);
  Status after_restore(std::size_t records);
  void on_clear();

 private:
  // Rows before this time can be deleted.
  Timestamp horizon() const;
  bool is_out_of_memory(std::size_t rows_visited);
  void erase(Entry& entry);
  void prune_scope(Timestamp before);
  // The time before which a pass deletes the rows, if one is due.
  std::optional<Timestamp> due_pass(Timestamp before) const;
  bool expires_segments() const;
  void expire_resident(Timestamp before);
  Status expire_stored(Timestamp before);
  Status expire_versions(std::size_t writes);
  Status erase_versions(ByteView key, Timestamp until);
  Status log_latest_versions_last();

  KeyValueStore& store_;
  const StoreSchema& schema_;
  std::atomic<Timestamp> committed_time_{kEarliestTime};
  Sequence sequence_;
  Timestamp retained_from_ = kLatestTime;
  Timestamp expired_before_ = kEarliestTime;  // the horizon of the last complete pass
  std::string resume_at_;                     // the row key at which the next ordered pass starts
  std::size_t writes_since_pass_ = 0;
  std::size_t scope_deletes_ = 0;
  bool is_behind_ = false;
  std::set<std::string> out_of_order_keys_;
};

}  // namespace weir::state
