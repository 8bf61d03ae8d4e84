#pragma once

#include "operators/aggregate/decoded_rows.h"
#include "operators/calendar/window_shape.h"
#include "operators/task/node_clock.h"
#include "operators/task/release_pauses.h"

#include <weir/operators/internal/window_node.h>
#include <weir/state/timed_store.h>

#include <array>
#include <memory>
#include <span>
#include <string>

namespace weir::internal {

struct WindowParts {
  NodeSite site;
  StoreCache& cache;
  StoreBounds& bounds;
  ReleasePauses& pauses;
  NodeClock& clock;
  const NodeSlot& slot;          // only for constructors
  const WindowOptions& options;  // owned by the plan
  WindowInput input;
  // Windows at lower positions are closed and, with Emit::kOnClose, emitted. It is committed in
  // place of the event time, so that a longer grace period in a later run reopens no window.
  Timestamp& open_from;
  bool sends_old_values = false;
  ProcessorHost& host;
  // In processing time, chooses the windows of the current record. It is committed with the task,
  // and is ahead of the clock after the end of the input or if the clock was set back.
  Timestamp* processing_time = nullptr;
  RowStates* states = nullptr;  // null unless columns have states
};

// How records may be merged into their windows later; kNone if each must be added at once.
inline Merging deferred_merging(const WindowParts& parts) {
  return !parts.input.holds_objects || !parts.slot.choices.shares_panes
             ? Merging::kNone
             : parts.input.objects->traits.merging;
}

// What all kinds of windows share: event time, writing aggregates, and emitting them on update or
// on close. A subclass assigns records to windows. Threading: confined to the task.
class WindowAggregator : public WindowLogic, public StoreCache::Emission {
 public:
  using Entry = StoreCache::Entry;

  explicit WindowAggregator(const WindowParts& parts);

  bool init() final;
  bool process(ByteView key, Flow& flow) final;
  void receive_run(std::span<const RecordView> records, Flow& flow, std::size_t& progress) final;
  void advance_time(Timestamp time, Flow& flow) final;
  void flush_buffered(Timestamp stream_time, bool early) final;
  Timestamp closing_time() final;
  Timestamp next_release_time() final;
  OperatorClock clock() final;
  void emit(const Entry& entry, NullableBytes old_value, Flow& flow) final;

 protected:
  static constexpr std::size_t kRowsInCpuCache = 16'384;  // smaller stores need no prefetching

  // Adds the current record to its open windows. Returns false if they are all closed.
  virtual bool aggregate(ByteView key, Flow& flow) = 0;
  // Announces records that aggregate() is about to receive.
  virtual void prefetch(std::span<const RecordView> /*records*/) {}
  // The same, earlier, while rows may be only in the checkpoint.
  virtual void load_rows(std::span<const RecordView> /*records*/) {}
  // Adds the records that a subclass has deferred to their rows. Called before each commit, and
  // before aligned windows close.
  virtual void store_deferred() {}
  // The lowest position at which that may create a row.
  virtual Timestamp deferred_from() const { return INT64_MAX; }
  // Called for the rows of closed windows, ordered by position and key.
  virtual void emit_final(const state::TimedRow& row, const Flow& flow) {
    forward(row, {.key = row.key, .value = row.value}, flow);
  }
  // Whether emit_final() can start at this row without having seen the earlier ones.
  virtual bool can_resume_at(const state::TimedRow& /*row*/) const { return true; }
  void forward(const state::TimedRow& row, WindowResult result, Flow flow);

  // As in WindowTypes.
  std::int64_t weight() const { return input_.types.weight; }
  // The aggregate of the sessions, earliest first, and the current record. Valid until the next call.
  EncodedAggregate merge_and_add(std::span<const EncodedAggregate> sessions);
  NullableBytes add_count(NullableBytes aggregate, std::int64_t records) {
    store_be(count_.data(), count_of(aggregate) + records);
    return ByteView(count_.data(), count_.size());
  }

  // The column states of a row that has a value; valid until it is written.
  ByteView states_of(ByteView row_key) {
    return states_ == nullptr ? ByteView() : states_->get(row_key);
  }
  EncodedAggregate aggregate_of(const Entry& entry) {
    const NullableBytes value = state::KeyValueStore::value(entry);
    return {value, value.is_null() ? ByteView() : states_of(state::KeyValueStore::key(entry))};
  }
  // The two stores delete expired rows separately, and a longer grace period can reach one that is
  // half deleted.
  bool has_lost_states(ByteView row_key, Timestamp position) {
    return states_ != nullptr && position < open_from_ && !states_->has(row_key);
  }

  // Adds the current record to `base` and writes the result. Null is the initial aggregate.
  void update(Entry* entry, Timestamp position, const EncodedAggregate& base, Timestamp timestamp,
              Flow& flow);
  // Adds the current record to the row's object. Returns false if the row needs update() instead.
  bool update_decoded(Entry* entry, Timestamp position, Timestamp timestamp, Flow& flow);
  // Merges the aggregates of deferred records into a row. `latest` is their highest timestamp.
  void merge_deferred(Entry* entry, Timestamp position,
                      std::span<const AggregateObject* const> aggregates, Timestamp latest);
  // Stores a window's aggregate and, with Emit::kOnUpdate, passes it on.
  void write(Entry* entry, Timestamp position, const EncodedAggregate& aggregate,
             Timestamp timestamp, Flow& flow);
  // Called for each closed window that the current record misses.
  // `position` is that of the earliest window that the record misses.
  void drop_late(Timestamp position, const Flow& flow);

  // On an error of the store, these fail the task and unwind to it.
  void check(const Status& status) {
    if (!status.ok()) [[unlikely]] {
      fail(status.error(), FailureKind::kInfrastructure);
    }
  }
  Entry* checked(const Result<Entry*>& entry) {
    if (!entry.ok()) [[unlikely]] {
      fail(entry.error(), FailureKind::kInfrastructure);
    }
    return *entry;
  }

  // The time that chooses the record's windows.
  Timestamp window_time(const Flow& flow) const {
    return processing_time_ == nullptr ? flow.record.timestamp : *processing_time_;
  }
  const NodeSite& site() const { return site_; }
  const WindowShape& shape() const { return shape_; }
  Timestamp open_from() const { return open_from_; }
  // Time windows at lower positions count as absent.
  Timestamp readable_from() const;
  // The rows from here on count although later ones have expired them. INT64_MAX if none can have.
  Timestamp needed_from() const;
  // Whether other inputs can cause windows to expire that are still open for this one.
  bool can_lag() const { return options_.clock == WindowClock::kPerInput; }
  bool emits_on_close() const { return options_.emit == Emit::kOnClose; }
  state::KeyValueStore& rows() const { return rows_.rows(); }

 private:
  [[noreturn]] void fail(Error error, FailureKind kind);
  std::int64_t count_of(NullableBytes aggregate) {
    if (aggregate.size() == sizeof(std::int64_t)) [[likely]] {
      return load_be<std::int64_t>(aggregate.view().data());
    }
    if (!aggregate.is_null()) {
      fail(wrong_size("count", sizeof(std::int64_t), aggregate.size()), FailureKind::kRecord);
    }
    return 0;
  }
  EncodedAggregate add(const EncodedAggregate& base) {
    if (input_.is_count) {
      return {add_count(base.value, weight())};
    }
    object_->load(base);
    object_->add();
    return object_->encode();
  }
  void store_held();
  bool forwards_delete(Timestamp position) const;
  void receive_raw(const RecordView& record, Flow& flow);
  void refuse_early_loss(const Flow& flow);
  void emit_closed(ByteView first_row, const Flow& flow);
  void retain_unemitted();
  Timestamp last_closed_at() const;
  bool tracks_oldest_position() const;
  std::optional<Timestamp> oldest_open_position();

  NodeSite site_;
  StoreCache& cache_;
  Release& release_;  // its cursor is the key of the next row
  const WindowOptions& options_;
  const WindowShape& shape_;
  WindowInput input_;
  state::TimedStore rows_;
  Timestamp& open_from_;
  ProcessorHost& host_;
  const Timestamp* processing_time_;
  RowStates* states_;
  StoreBounds& bounds_;
  NodeClock& clock_;
  std::optional<DecodedRows> decoded_;
  std::unique_ptr<AggregateObject> object_;  // null in a top-N
  Timestamp next_close_ = 0;                 // open_from_ does not change before this time
  Timestamp pending_from_ = 0;               // no open or unemitted window has a lower position
  Timestamp time_ = 0;                       // the highest seen in this run
  bool is_late_ = false;                     // the current record was counted as late
  std::array<char, sizeof(std::int64_t)> count_{};
  std::optional<std::string> seed_;  // of the update in progress
  std::string old_value_;
};

std::unique_ptr<WindowLogic> make_aligned_aggregator(const WindowParts& parts);
// For hopping windows. Requires: deferred_merging() is at least kAssociative.
std::unique_ptr<WindowLogic> make_pane_aggregator(const WindowParts& parts);
std::unique_ptr<WindowLogic> make_sliding_aggregator(const WindowParts& parts);
std::unique_ptr<WindowLogic> make_session_aggregator(const WindowParts& parts);
std::unique_ptr<WindowLogic> make_window_top(const WindowParts& parts);
// Drives `windows` with the clock.
std::unique_ptr<WindowLogic> make_processing_time_windows(std::unique_ptr<WindowLogic> windows,
                                                          const WindowParts& parts);

}  // namespace weir::internal
