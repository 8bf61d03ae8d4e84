#include "state/store/key_index.h"

#include "state/store/checkpointer.h"
#include "state/store/entries.h"
#include "state/store/indexed_checkpoint.h"

#include <weir/runtime/endian.h>
#include <weir/state/row_key.h>
#include <weir/state/timed_store.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <iterator>
#include <optional>
#include <vector>

namespace weir::state {
namespace {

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
        first_(range.from, position_of({.start = kEarliestTime}).second),
        last_(range.to, position_of({.start = kLatestTime, .sequence = UINT32_MAX}).second),
        limit_(range.reverse ? 1 : 16) {}

  Status fill() {
    // Only the store's own thread changes the rows.
    std::optional<internal::FairMutex::Lock> latch;
    if (view_ == ReadView::kCommitted) {
      latch.emplace(store_.latch_);
    }
    WEIR_TRY(open_stored());
    const auto begin = index_.segments_.lower_bound(index_.segment_of(first_.first));
    const auto end = index_.segments_.upper_bound(index_.segment_of(last_.first));
    for (auto segment = begin; segment != end; ++segment) {
      segment->second.prefetch(hash_);
    }
    WEIR_TRY(reverse_ ? add_segments(std::reverse_iterator(end), std::reverse_iterator(begin))
                      : add_segments(begin, end));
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

  Position position_of(const TimedRow& row) const {
    return IndexSegment::position_of(index_.kind_, row);
  }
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
  Status add_segments(Iterator segment, const Iterator& end) {
    for (; segment != end && !is_full(); ++segment) {
      if (const IndexSegment::Key* const found = segment->second.find(key(), hash_)) {
        WEIR_TRY(add_rows(segment->second, *found));
      }
    }
    return {};
  }

  Status add_rows(const IndexSegment& segment, const IndexSegment::Key& found) {
    if (found.rows == nullptr) {
      const std::array only{std::pair(segment.position_in(*found.any), found.any)};
      const bool is_in_range = only[0].first >= first_ && only[0].first <= last_;
      return is_in_range ? merge(only.begin(), only.end()) : Status();
    }
    const auto begin = found.rows->lower_bound(first_);
    const auto end = found.rows->upper_bound(last_);
    return reverse_ ? merge(std::reverse_iterator(end), std::reverse_iterator(begin))
                    : merge(begin, end);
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
      const Position position = position_of(parse_row_key(index_.kind_, row_key));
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
      add(position_of(parse_row_key(index_.kind_, found_[i])),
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

std::int64_t KeyIndex::segment_of(Timestamp time) const {
  return expires_segments() ? (time / segment_ms_) - (time % segment_ms_ < 0 ? 1 : 0) : 0;
}

std::int64_t KeyIndex::segment_of(const Entry& entry) const {
  return segment_of(TimedStore::load_time(entry.key_view().data()));
}

Timestamp KeyIndex::segment_start(Timestamp time) const {
  return segment_of(time) * segment_ms_;
}

void KeyIndex::visit_segments_before(Timestamp start,
                                     const std::function<void(Entry&)>& visit) const {
  const auto end = segments_.lower_bound(segment_of(start));
  for (auto segment = segments_.begin(); segment != end; ++segment) {
    const std::vector<Entry*>& rows = segment->second.rows();
    for (std::size_t i = 0; i < rows.size(); ++i) {
      prefetch_behind(rows, i);
      visit(*rows[i]);
    }
  }
}

void KeyIndex::drop_deleted_segments() {
  const auto is_deleted = [](const Entry* row) { return KeyValueStore::value(*row).is_null(); };
  while (expires_segments() && !segments_.empty() &&
         std::ranges::all_of(segments_.begin()->second.rows(), is_deleted)) {
    for (Entry* const row : segments_.begin()->second.rows()) {
      row->clear_flag(Entry::kIndexed);
    }
    bytes_ -= segments_.begin()->second.bytes();
    segments_.erase(segments_.begin());
  }
}

void KeyIndex::prefetch(ByteView key, Timestamp time) const {
  if (const auto segment = segments_.find(segment_of(time)); segment != segments_.end()) {
    segment->second.prefetch(KeyValueStore::hash(key));
  }
}

void KeyIndex::prefetch(const Entry& entry) const {
  if ((entry.flags & Entry::kIndexed) != 0) {
    const TimedRow row = parse_row_key(kind_, entry.key_view());
    prefetch(row.key, row.time);
  }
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
  const auto [segment, is_new] = segments_.try_emplace(segment_of(entry), kind_);
  bytes_ -= is_new ? 0 : segment->second.bytes();
  segment->second.add(entry);
  bytes_ += segment->second.bytes();
}

void KeyIndex::remove(Entry& entry) {
  const auto segment = segments_.find(segment_of(entry));
  WEIR_ASSERT(segment != segments_.end());
  bytes_ -= segment->second.bytes();
  segment->second.remove(entry);
  if (segment->second.empty()) {
    segments_.erase(segment);
  } else {
    bytes_ += segment->second.bytes();
  }
}

void KeyIndex::clear() {
  segments_.clear();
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
