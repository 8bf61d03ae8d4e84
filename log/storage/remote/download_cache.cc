#include "log/storage/remote/download_cache.h"

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

constexpr std::chrono::seconds kUnreadPieceAgeMax{10};
// An older failure says little about the store, so the download is repeated instead.
constexpr std::chrono::seconds kDownloadFailureAgeMax{5};
constexpr std::chrono::seconds kReadAheadRetryPause{1};
constexpr std::chrono::milliseconds kFullCachePause{50};
constexpr std::size_t kWantedDownloadsMax = 4096;  // further readers are deferred

}  // namespace

void DownloadCache::add_waiter(Waiters& waiters, const RemoteWaiter& waiter) {
  if (waiter == nullptr) {
    return;
  }
  std::erase_if(waiters, [&waiter](const auto& other) {
    return other.expired() || (!other.owner_before(waiter) && !waiter.owner_before(other));
  });
  waiters.emplace_back(waiter);
}

void DownloadCache::wake(const Waiters& waiters) {
  for (const auto& waiter : waiters) {
    if (const RemoteWaiter alive = waiter.lock()) {
      (*alive)();
    }
  }
}

Result<std::optional<SegmentPiece>> DownloadCache::get(const PieceRange& range,
                                                       PieceLookup& lookup) {
  bool was_queued = false;
  auto found = [&] {
    const MutexLock lock(mutex_);
    return find(range, lookup, was_queued);
  }();
  // A blocking reader runs its download itself.
  if (was_queued && !lookup.blocks) {
    post_download();
  }
  return found;
}

Result<std::optional<SegmentPiece>> DownloadCache::find(const PieceRange& range,
                                                        PieceLookup& lookup, bool& was_queued) {
  const PieceKey key = range.key();
  lookup.missed = key;
  auto found = entries_.find(key);
  if (found != entries_.end() && found->second.stage == Stage::kFailed) {
    const Entry failed = found->second;
    erase(std::exchange(found, entries_.end()));
    if (failed.is_wanted && clock_.monotonic() - failed.finished < kDownloadFailureAgeMax) {
      return failed.failure.error();
    }
  }
  if (found == entries_.end()) {
    // A .meta object needs no room, or unread blocks could wait for the one that locates them.
    const bool fits =
        wanted_.size() < kWantedDownloadsMax && (range.blocks.empty() || has_room(bytes_max_));
    if (!fits && !lookup.blocks) {
      defer(lookup.waiter);
      return std::optional<SegmentPiece>();
    }
    reserve(wanted_.emplace_back(range));
    was_queued = true;
    found = entries_.find(key);
  }
  Entry& entry = found->second;
  if (entry.stage == Stage::kPending) {
    if (!std::exchange(entry.is_wanted, true) && !was_queued) {
      if (std::optional<PieceDownload> queued = take_queued(key)) {
        wanted_.push_back(*std::move(queued));
      }
    }
    add_waiter(entry.waiters, lookup.waiter);
    return std::optional<SegmentPiece>();
  }
  const bool was_unread = std::exchange(entry.stage, Stage::kRead) == Stage::kUnread;
  if (was_unread) {
    reserved_bytes_ -= entry.bytes;
    evictable_bytes_ += entry.bytes;
  }
  evictable_.splice(evictable_.end(), was_unread ? unread_ : evictable_, entry.place);
  return std::optional(entry.piece);
}

void DownloadCache::await(const PieceKey& key) {
  std::optional<PieceDownload> download;
  {
    const MutexLock lock(mutex_);
    download = take_queued(key);
    while (!download) {
      const auto found = entries_.find(key);
      if (found == entries_.end() || found->second.stage != Stage::kPending) {
        return;
      }
      finished_.wait(mutex_);
      download = take_queued(key);
    }
    ++running_;
  }
  run(*download);
}

void DownloadCache::release(const PieceKey& key) {
  if (keeps_read_blocks_) {
    return;
  }
  const MutexLock lock(mutex_);
  if (const auto found = entries_.find(key);
      found != entries_.end() && found->second.stage == Stage::kRead) {
    erase(found);
  }
}

bool DownloadCache::is_absent(const PieceKey& key) const {
  const auto found = entries_.find(key);
  return found == entries_.end() ||
         (found->second.stage == Stage::kFailed && !found->second.is_wanted &&
          clock_.monotonic() - found->second.finished > kReadAheadRetryPause);
}

bool DownloadCache::contains(const PieceKey& key) const {
  const MutexLock lock(mutex_);
  return !is_absent(key);
}

std::shared_ptr<const SegmentMeta> DownloadCache::peek_meta(const PieceKey& key) const {
  const MutexLock lock(mutex_);
  const auto found = entries_.find(key);
  return found == entries_.end() ? nullptr : found->second.piece.meta;
}

bool DownloadCache::prefetch(const PieceRange& range) {
  PieceDownload download(range);
  {
    const MutexLock lock(mutex_);
    for (std::size_t i = 0; i < download.size(); ++i) {
      if (!is_absent(download.key(i))) {
        return true;  // another reader was faster
      }
    }
    if (!has_room(bytes_max_ / 4 * 3)) {
      return false;
    }
    reserve(ahead_.emplace_back(std::move(download)));
  }
  post_download();
  return true;
}

bool DownloadCache::has_room(std::size_t reserved_max) {
  while (reserved_bytes_ >= reserved_max && !unread_.empty()) {
    const auto oldest = entries_.find(unread_.front());
    if (clock_.monotonic() - oldest->second.finished < kUnreadPieceAgeMax) {
      break;
    }
    erase(oldest);
  }
  return reserved_bytes_ < reserved_max || reserved_bytes_ == 0;
}

void DownloadCache::reserve(const PieceDownload& download) {
  for (std::size_t i = 0; i < download.size(); ++i) {
    if (const auto failed = entries_.find(download.key(i)); failed != entries_.end()) {
      erase(failed);
    }
    entries_[download.key(i)].bytes = download.memory_bytes(i);
    reserved_bytes_ += download.memory_bytes(i);
  }
  evict();
}

// Requires: the entry is not pending.
void DownloadCache::erase(Entries::iterator entry) {
  const bool is_unread = entry->second.is_awaited();
  (is_unread ? reserved_bytes_ : evictable_bytes_) -= entry->second.bytes;
  (is_unread ? unread_ : evictable_).erase(entry->second.place);
  entries_.erase(entry);
  charge_.set(reserved_bytes_ + evictable_bytes_);
}

void DownloadCache::evict() {
  while (reserved_bytes_ + evictable_bytes_ > bytes_max_ && !evictable_.empty()) {
    erase(entries_.find(evictable_.front()));
  }
  charge_.set(reserved_bytes_ + evictable_bytes_);
}

std::optional<PieceDownload> DownloadCache::take_queued(const PieceKey& key) {
  const auto covers = [&key](const PieceDownload& download) {
    return download.key(0) <= key && key <= download.key(download.size() - 1);
  };
  for (std::deque<PieceDownload>* queue : {&wanted_, &ahead_}) {
    if (const auto found = std::ranges::find_if(*queue, covers); found != queue->end()) {
      PieceDownload download = std::move(*found);
      queue->erase(found);
      return download;
    }
  }
  return std::nullopt;
}

void DownloadCache::defer(const RemoteWaiter& waiter) {
  const bool has_timer = !deferred_.empty();
  add_waiter(deferred_, waiter);
  if (has_timer || deferred_.empty()) {
    return;
  }
  executor_.post_after(kFullCachePause, [weak = weak_from_this()] {
    Waiters waiters;
    if (const std::shared_ptr<DownloadCache> cache = weak.lock()) {
      const MutexLock lock(cache->mutex_);
      waiters.swap(cache->deferred_);
    }
    wake(waiters);
  });
}

void DownloadCache::post_download() {
  executor_.post([weak = weak_from_this()] {
    if (const std::shared_ptr<DownloadCache> cache = weak.lock()) {
      cache->run_next();
    }
  });
}

// Runs until the queues are empty, because the download that this task was posted for may come
// after one that a blocking reader has queued without a task.
void DownloadCache::run_next() {
  while (true) {
    std::optional<PieceDownload> download;
    {
      const MutexLock lock(mutex_);
      std::deque<PieceDownload>& queue = wanted_.empty() ? ahead_ : wanted_;
      if (closed_ || queue.empty()) {
        return;
      }
      download = std::move(queue.front());
      queue.pop_front();
      ++running_;
    }
    run(*download);
  }
}

void DownloadCache::run(const PieceDownload& download) {
  std::vector<Result<SegmentPiece>> pieces = download.run(store_);
  Waiters waiters;
  {
    const MutexLock lock(mutex_);
    ++stats_.requests;
    stats_.errors += std::ranges::all_of(pieces, &Result<SegmentPiece>::ok) ? 0U : 1U;
    for (std::size_t i = 0; i < pieces.size(); ++i) {
      finish(download.key(i), std::move(pieces[i]), waiters);
    }
    evict();
  }
  wake(waiters);
  const MutexLock lock(mutex_);
  --running_;
  finished_.notify_all();
}

void DownloadCache::finish(const PieceKey& key, Result<SegmentPiece> piece, Waiters& waiters) {
  Entry& entry = entries_.at(key);
  reserved_bytes_ -= entry.bytes;
  entry.failure = piece.status();
  entry.piece = piece.ok() ? *std::move(piece) : SegmentPiece();
  entry.stage = entry.failure.ok() ? Stage::kUnread : Stage::kFailed;
  entry.bytes = entry.piece.memory_bytes();
  entry.finished = clock_.monotonic();
  std::list<PieceKey>& list = entry.is_awaited() ? unread_ : evictable_;
  entry.place = list.insert(list.end(), key);
  (entry.is_awaited() ? reserved_bytes_ : evictable_bytes_) += entry.bytes;
  stats_.downloaded_bytes += entry.piece.bytes.size();
  waiters.insert(waiters.end(), entry.waiters.begin(), entry.waiters.end());
  entry.waiters = {};
}

void DownloadCache::close() {
  const MutexLock lock(mutex_);
  closed_ = true;
  deferred_.clear();
  while (running_ > 0) {
    finished_.wait(mutex_);
  }
}

RemoteReaderStats DownloadCache::stats() const {
  const MutexLock lock(mutex_);
  RemoteReaderStats now = stats_;
  now.cached_bytes = reserved_bytes_ + evictable_bytes_;
  return now;
}

}  // namespace weir::log
