#pragma once

#include "log/storage/remote/piece_download.h"
#include "log/storage/remote/remote_reader.h"

#include <weir/runtime/memory_budget.h>
#include <weir/runtime/thread_annotations.h>

#include <deque>
#include <list>
#include <map>
#include <memory>
#include <optional>

namespace weir::log {

// Who asks for a piece, and what it has to wait for.
struct PieceLookup {
  RemoteWaiter waiter = nullptr;
  bool blocks = false;  // it calls await(), so it is admitted even if the cache is full
  PieceKey missed = {};
};

// The pieces of tiered segments that are in memory or on their way there.
//
// A piece that was read is evicted by LRU. One that was not read yet is kept, so that a download is
// not repeated, unless it has waited for 10 s and its space is needed.
//
// Threading: thread-safe. No lock is held during a request or a callback.
// Bounds:    see RemoteReader.
class DownloadCache : public std::enable_shared_from_this<DownloadCache> {
 public:
  DownloadCache(ObjectStore& store, Executor& executor, const Clock& clock,
                const RemoteReaderOptions& options)
      : store_(store),
        executor_(executor),
        clock_(clock),
        bytes_max_(options.cache_bytes),
        keeps_read_blocks_(options.keeps_read_blocks) {}

  // One piece. If it is absent, starts its download and returns nullopt. The error of a download is
  // returned once.
  Result<std::optional<SegmentPiece>> get(const PieceRange& range, PieceLookup& lookup);
  // Returns when the piece is no longer being downloaded.
  void await(const PieceKey& key);
  // A reader has reached the end of this block.
  void release(const PieceKey& key);

  // For read-ahead. A piece whose download has just failed counts as present.
  bool contains(const PieceKey& key) const;
  std::shared_ptr<const SegmentMeta> peek_meta(const PieceKey& key) const;
  // False if there is no room.
  bool prefetch(const PieceRange& range);

  // Waits for the running downloads. No other starts afterwards.
  void close();
  RemoteReaderStats stats() const;

 private:
  using Waiters = std::vector<std::weak_ptr<const std::function<void()>>>;
  enum class Stage { kPending, kUnread, kRead, kFailed };
  struct Entry {
    Stage stage = Stage::kPending;
    bool is_wanted = false;  // get() has asked for it
    std::size_t bytes = 0;
    MonotonicTime finished{};
    SegmentPiece piece;
    Status failure;
    Waiters waiters;
    std::list<PieceKey>::iterator place;  // in unread_ or evictable_, unless it is pending

    // Whether it belongs in unread_: eviction must not hide a failure from its reader either.
    bool is_awaited() const {
      return stage == Stage::kUnread || (stage == Stage::kFailed && is_wanted);
    }
  };
  using Entries = std::map<PieceKey, Entry>;

  static void add_waiter(Waiters& waiters, const RemoteWaiter& waiter);
  static void wake(const Waiters& waiters);

  Result<std::optional<SegmentPiece>> find(const PieceRange& range, PieceLookup& lookup,
                                           bool& was_queued) WEIR_REQUIRES(mutex_);
  bool is_absent(const PieceKey& key) const WEIR_REQUIRES(mutex_);
  bool has_room(std::size_t reserved_max) WEIR_REQUIRES(mutex_);
  void reserve(const PieceDownload& download) WEIR_REQUIRES(mutex_);
  void erase(Entries::iterator entry) WEIR_REQUIRES(mutex_);
  void evict() WEIR_REQUIRES(mutex_);
  std::optional<PieceDownload> take_queued(const PieceKey& key) WEIR_REQUIRES(mutex_);
  void defer(const RemoteWaiter& waiter) WEIR_REQUIRES(mutex_);
  void post_download();
  void run_next();
  void run(const PieceDownload& download);
  void finish(const PieceKey& key, Result<SegmentPiece> piece, Waiters& waiters)
      WEIR_REQUIRES(mutex_);

  ObjectStore& store_;
  Executor& executor_;
  const Clock& clock_;
  const std::size_t bytes_max_;
  const bool keeps_read_blocks_;

  mutable Mutex mutex_;
  CondVar finished_;
  Entries entries_ WEIR_GUARDED_BY(mutex_);
  std::list<PieceKey> unread_ WEIR_GUARDED_BY(mutex_);     // oldest first
  std::list<PieceKey> evictable_ WEIR_GUARDED_BY(mutex_);  // least recently used first
  std::deque<PieceDownload> wanted_ WEIR_GUARDED_BY(mutex_);
  std::deque<PieceDownload> ahead_ WEIR_GUARDED_BY(mutex_);  // started after `wanted_`
  Waiters deferred_ WEIR_GUARDED_BY(mutex_);                 // for lack of room
  std::size_t reserved_bytes_ WEIR_GUARDED_BY(mutex_) = 0;   // pending and unread
  std::size_t evictable_bytes_ WEIR_GUARDED_BY(mutex_) = 0;
  MemoryCharge charge_ WEIR_GUARDED_BY(mutex_){MemoryUse::kLog};
  int running_ WEIR_GUARDED_BY(mutex_) = 0;
  bool closed_ WEIR_GUARDED_BY(mutex_) = false;
  RemoteReaderStats stats_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::log
