#include "state/store/checkpointer.h"
#include "state/store/ordered_index.h"

#include <weir/runtime/endian.h>
#include <weir/state/key_value_store.h>

#include <string>
#include <utility>

// Ordered scans: the hot tier's index merged with the checkpoint.

namespace weir::state {

// A resident key hides the checkpoint's, whatever its value. Keys and values are copied at each
// step, so that nothing that happens to the store between two steps can hurt.
class MergingIterator final : public StoreIterator {
 public:
  MergingIterator(KeyValueStore& store, KeyRange range, ReadView view)
      : store_(store), range_(std::move(range)), view_(view) {
    store_.metrics_.open_iterators.fetch_add(1, std::memory_order_relaxed);
  }
  ~MergingIterator() override {
    store_.metrics_.open_iterators.fetch_sub(1, std::memory_order_relaxed);
  }

  bool valid() const override { return valid_; }
  ByteView key() const override { return key_; }
  ByteView value() const override { return value_; }
  Timestamp timestamp() const override { return timestamp_; }
  Status status() const override { return status_; }

  // The first call moves to the first key.
  void next() override {
    const internal::FairMutex::Lock latch(store_.latch_);
    valid_ = false;
    catch_up();
    while (status_.ok() && step()) {
      if (valid_) {
        return;
      }
    }
  }

 private:
  // Seeks past key_ again if the store's layout has changed.
  void catch_up() {
    const bool is_cold_stale = !seeked_ || checkpoint_version_ != store_.checkpoint_version_;
    if (!is_cold_stale && index_version_ == store_.index_->version()) {
      return;
    }
    if (std::exchange(seeked_, true)) {
      range_.resume_after(key_);
    }
    if (is_cold_stale) {
      store_.update_index();  // keys may have been loaded since the scan began
      checkpoint_version_ = store_.checkpoint_version_;
      seek_checkpoint();
    }
    index_version_ = store_.index_->version();
    hot_.seek(*store_.index_, range_);
  }

  void seek_checkpoint() {
    cold_.reset();
    if (!store_.may_be_checkpointed()) {
      return;
    }
    const std::optional<ByteView> to(range_.to);
    auto opened = range_.reverse ? store_.checkpointer_->stored()->scan_reverse(range_.from, to)
                                 : store_.checkpointer_->stored()->scan(range_.from, to);
    if (!opened.ok()) {
      status_ = Error(opened.error()).with_context("scan store " + store_.options_.name);
      return;
    }
    cold_ = std::move(opened).value();
  }

  // Goes over one key; false at the end. valid_ tells whether it has a value.
  bool step() {
    KeyValueStore::Entry* hot = hot_.entry();
    const bool has_cold = cold_ != nullptr && cold_->valid();
    if (cold_ != nullptr && !has_cold) {
      status_ = cold_->status();
      if (!status_.ok()) {
        return false;
      }
    }
    if (hot == nullptr && !has_cold) {
      return false;
    }
    const bool is_in_both = hot != nullptr && has_cold && KeyValueStore::key(*hot) == cold_->key();
    if (hot == nullptr ||
        (has_cold && !is_in_both && (cold_->key() < KeyValueStore::key(*hot)) != range_.reverse)) {
      return take_cold();
    }
    take_hot(*hot);
    hot_.next();
    if (is_in_both) {
      cold_->next();
    }
    return true;
  }

  void take_hot(const KeyValueStore::Entry& entry) {
    key_ = KeyValueStore::key(entry);
    if (const NullableValue found = store_.read(entry, view_); found.has_value()) {
      value_ = found->value;
      timestamp_ = found->timestamp;
      valid_ = true;
    }
  }

  bool take_cold() {
    const ByteView stored = cold_->value();
    if (stored.size() < sizeof(Timestamp)) {
      status_ = store_.short_value(stored.size());
      return false;
    }
    key_ = cold_->key();
    value_ = stored.substr(sizeof(Timestamp));
    timestamp_ = load_be<Timestamp>(stored.data());
    valid_ = true;
    cold_->next();
    return true;
  }

  KeyValueStore& store_;
  KeyRange range_;
  std::string key_;
  ReadView view_;
  OrderedIndex::Cursor hot_;
  std::unique_ptr<CheckpointIterator> cold_;  // null: nothing there that is not resident
  std::uint64_t index_version_ = 0;
  std::uint64_t checkpoint_version_ = 0;
  bool seeked_ = false;
  bool valid_ = false;
  std::string value_;
  Timestamp timestamp_ = kNoTimestamp;
  Status status_;
};

// Requires: the latch.
void KeyValueStore::update_index() {
  if (!index_->active()) {
    index_->activate();
    table_.for_each([this](Entry* entry) { index_->add(entry); });
  }
  index_->settle();
}

Result<std::unique_ptr<StoreIterator>> KeyValueStore::scan_range(KeyRange range, ReadView view) {
  auto iterator = std::make_unique<MergingIterator>(*this, std::move(range), view);
  iterator->next();
  WEIR_TRY(iterator->status());
  return std::unique_ptr<StoreIterator>(std::move(iterator));
}

Result<std::unique_ptr<StoreIterator>> KeyValueStore::scan(ByteView from,
                                                           std::optional<ByteView> to,
                                                           ReadView view) {
  return scan_range({.from = std::string(from), .to = std::optional<std::string>(to)}, view);
}

Result<std::unique_ptr<StoreIterator>> KeyValueStore::scan_prefix(ByteView prefix, ReadView view) {
  return scan_range(KeyRange::with_prefix(prefix), view);
}

}  // namespace weir::state
