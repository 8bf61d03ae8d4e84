#include "state/store/key_index.h"

#include "state/store/checkpointer.h"
#include "state/store/indexed_checkpoint.h"

#include <weir/runtime/endian.h>
#include <weir/state/row_key.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <iterator>
#include <optional>
#include <vector>

namespace weir::state {
namespace {

// The sizes of the containers' nodes and slots, with allocator overhead.
constexpr std::size_t kIndexBytesPerRow = 64;
constexpr std::size_t kIndexBytesPerKey = 80;
constexpr std::size_t kIndexBytesPerMap = 64;

constexpr std::size_t kFetchRowsMax = 1024;
constexpr std::size_t kFetchBytesMax = 256U << 10U;
constexpr std::size_t kRowsReadTogether = 16;

}  // namespace

// The state of one fetch: the remaining range and a copy of its next rows.
class KeyIndex::Page {
 public:
  // The buffer starts with a copy of the key, because the visitor may overwrite the original.
  // Reverse fetches start with one row, because most of them look for the latest one.
  Page(KeyIndex& index, ByteView key, const TimeRange& range, ReadView view, std::string& buffer)
      : index_(index),
        store_(index.store_),
        buffer_(buffer.assign(key)),
        key_size_(key.size()),
        hash_(KeyValueStore::hash(key)),
        view_(view),
        reverse_(range.reverse),
        first_(range.from, index.position_of({.start = kEarliestTime}).second),
        last_(range.to, index.position_of({.start = kLatestTime, .sequence = UINT32_MAX}).second),
        limit_(range.reverse ? 1 : 16) {}

  Status fill() {
    // Only the store's own thread changes the rows.
    std::optional<internal::FairMutex::Lock> latch;
    if (view_ == ReadView::kCommitted) {
      latch.emplace(store_.latch_);
    }
    WEIR_TRY(open_stored());
    const Key* const found = index_.find(key(), hash_);
    if (found != nullptr && found->rows == nullptr) {
      const std::array only{std::pair(index_.position_in(*found->any), found->any)};
      if (only[0].first >= first_ && only[0].first <= last_) {
        WEIR_TRY(merge(only.begin(), only.end()));
      }
    } else if (found != nullptr) {
      const auto begin = found->rows->lower_bound(first_);
      const auto end = found->rows->upper_bound(last_);
      WEIR_TRY(reverse_ ? merge(std::reverse_iterator(end), std::reverse_iterator(begin))
                        : merge(begin, end));
    }
    return stored_ == nullptr ? Status() : add_stored_before(nullptr);
  }

  // Returns whether the fetch continues with another page.
  bool drain(const RowVisitor& visit) {
    for (std::size_t at = key_size_; at < buffer_.size();) {
      Header header{};
      std::memcpy(&header, buffer_.data() + at, sizeof(header));
      visited_ = Position(header.time, header.rank);
      TimedRow row = index_.row_at(key(), visited_);
      row.value = ByteView(buffer_).substr(at + sizeof(header), header.size);
      row.timestamp = header.timestamp;
      if (!visit(row)) {
        return false;
      }
      at += sizeof(header) + header.size;
    }
    const bool has_more = is_full();
    (reverse_ ? last_ : first_) = visited_;
    buffer_.resize(key_size_);
    rows_ = 0;
    limit_ = std::min(limit_ * 8, kFetchRowsMax);
    return has_more;
  }

 private:
  struct Header {
    Timestamp time;
    std::int64_t rank;
    Timestamp timestamp;
    std::size_t size;
  };

  ByteView key() const { return {buffer_.data(), key_size_}; }
  bool is_full() const { return rows_ == limit_ || buffer_.size() - key_size_ > kFetchBytesMax; }

  void add(const Position& position, const NullableValue& value) {
    if (!value.has_value() || position == visited_ || is_full()) {
      return;
    }
    const Header header{position.first, position.second, value->timestamp, value->value.size()};
    buffer_.append(reinterpret_cast<const char*>(&header), sizeof(header)).append(value->value);
    ++rows_;
  }

  template <class Iterator>
  Status merge(Iterator resident, const Iterator& end) {
    for (; resident != end && !is_full(); ++resident) {
      if (stored_ != nullptr) {
        WEIR_TRY(add_stored_before(&resident->first));
      }
      add(resident->first, store_.read(*resident->second, view_));
    }
    return {};
  }

  Status open_stored() {
    stored_.reset();
    if (store_.may_be_checkpointed() && store_.may_be_cold({hash_, first_.first})) {
      const auto bound = [&](const Position& position) {
        return IndexedCheckpoint::index_key(index_.kind_, index_.row_at(key(), position));
      };
      const std::string from = bound(first_);
      const std::string to = KeyRange::after(bound(last_));
      WEIR_TRY_ASSIGN(stored_, reverse_ ? store_.checkpointer_->stored()->scan_reverse(from, to)
                                        : store_.checkpointer_->stored()->scan(from, to));
    }
    return {};
  }

  // Adds the rows that are only in the checkpoint, up to `end` if it is not null.
  Status add_stored_before(const Position* end) {
    do {
      find_stored_before(end);
      WEIR_TRY(add_found());
    } while (!found_.empty() && !is_full());
    return stored_->status();
  }

  void find_stored_before(const Position* end) {
    found_.clear();
    const std::size_t wanted = is_full() ? 0 : std::min(limit_ - rows_, kRowsReadTogether);
    for (; stored_->valid() && found_.size() < wanted; stored_->next()) {
      std::string row_key(
          stored_->key().substr(stored_->key().size() - row_prefix_size(index_.kind_)));
      row_key += key();
      const Position position = index_.position_of(parse_row_key(index_.kind_, row_key));
      if (end != nullptr && (reverse_ ? position < *end : position > *end)) {
        break;
      }
      if (store_.table_.lookup(row_key, KeyValueStore::hash(row_key)) == nullptr) {
        found_.push_back(std::move(row_key));
      }
    }
  }

  Status add_found() {
    if (found_.empty()) {
      return {};
    }
    WEIR_TRY_ASSIGN(const std::vector<std::optional<std::string>> rows,
                    store_.checkpointer_->stored()->get_many(
                        std::vector<ByteView>(found_.begin(), found_.end())));
    for (std::size_t i = 0; i < rows.size(); ++i) {
      const std::optional<std::string>& row = rows[i];
      if (!row.has_value()) {
        continue;  // a direct store has just committed its deletion
      }
      if (row->size() < sizeof(Timestamp)) {
        return store_.short_value(row->size());
      }
      add(index_.position_of(parse_row_key(index_.kind_, found_[i])),
          ValueView{ByteView(*row).substr(sizeof(Timestamp)), load_be<Timestamp>(row->data())});
    }
    return {};
  }

  KeyIndex& index_;
  KeyValueStore& store_;
  std::string& buffer_;
  const std::size_t key_size_;
  const std::uint64_t hash_;
  const ReadView view_;
  const bool reverse_;
  Position first_;
  Position last_;
  Position visited_ = {INT64_MIN, 0};
  std::size_t limit_;
  std::size_t rows_ = 0;
  std::unique_ptr<CheckpointIterator> stored_;
  std::vector<std::string> found_;  // row keys whose values are read next
};

KeyIndex::Position KeyIndex::position_of(const TimedRow& row) const {
  return {row.time, kind_ == StoreKind::kSession ? row.start : std::int64_t{row.sequence}};
}

KeyIndex::Position KeyIndex::position_in(const Entry& entry) const {
  return position_of(parse_row_key(kind_, KeyValueStore::key(entry)));
}

KeyIndex::Key* KeyIndex::find(ByteView key, std::uint64_t hash) {
  return keys_.find(hash, [&](const Key& known) { return record_key(*known.any) == key; });
}

void KeyIndex::prefetch_deletion_behind(const std::vector<Entry*>& scope, std::size_t i) const {
  constexpr std::size_t kAhead = 4;  // the entry itself is prefetched before that
  if (i + kAhead < scope.size() && scope[i + kAhead]->open_size == Entry::kNull) {
    prefetch(*scope[i + kAhead]);
  }
}

TimedRow KeyIndex::row_at(ByteView key, const Position& position) const {
  const auto [time, rank] = position;
  if (kind_ == StoreKind::kSession) {
    return {.key = key, .time = time, .start = rank};
  }
  return {.key = key, .time = time, .start = time, .sequence = static_cast<std::uint32_t>(rank)};
}

bool KeyIndex::is_stale(const Entry& entry) {
  const bool has_value =
      entry.committed_size != Entry::kNull || !KeyValueStore::value(entry).is_null();
  return has_value != ((entry.flags & Entry::kIndexed) != 0);
}

void KeyIndex::update(Entry& entry) {
  if (!is_stale(entry)) {
    return;
  }
  if ((entry.flags & Entry::kIndexed) != 0) {
    remove(entry);
    return;
  }
  const std::uint64_t hash = KeyValueStore::hash(record_key(entry));
  if (Key* const found = find(record_key(entry), hash); found == nullptr) {
    keys_.insert(hash, {.any = &entry});
    bytes_ += kIndexBytesPerKey;
  } else {
    if (found->rows == nullptr) {
      found->rows = std::make_unique<Rows>(Rows{{position_in(*found->any), found->any}});
      bytes_ += kIndexBytesPerMap + kIndexBytesPerRow;
    }
    found->rows->emplace_hint(found->rows->end(), position_in(entry), &entry);
    bytes_ += kIndexBytesPerRow;
  }
  entry.flags |= Entry::kIndexed;
}

void KeyIndex::remove(Entry& entry) {
  const ByteView key = record_key(entry);
  Key* const found = keys_.find(KeyValueStore::hash(key), [&](const Key& known) {
    return known.any == &entry || record_key(*known.any) == key;
  });
  WEIR_ASSERT(found != nullptr);
  if (found->rows != nullptr) {
    found->rows->erase(position_in(entry));
    bytes_ -= kIndexBytesPerRow + (found->rows->empty() ? kIndexBytesPerMap : 0);
  }
  if (found->rows == nullptr || found->rows->empty()) {
    keys_.erase(found);
    bytes_ -= kIndexBytesPerKey;
  } else if (found->any == &entry) {
    found->any = found->rows->rbegin()->second;
  }
  entry.clear_flag(Entry::kIndexed);
}

void KeyIndex::clear() {
  keys_ = {};
  bytes_ = 0;
}

Status KeyIndex::fetch(ByteView key, const TimeRange& range, ReadView view, std::string& buffer,
                       const RowVisitor& visit) {
  Page page(*this, key, range, view, buffer);
  do {
    WEIR_TRY(page.fill());
  } while (page.drain(visit));
  return {};
}

}  // namespace weir::state
