#include "log/storage/wal/write_ahead_log.h"

#include "log/storage/wal/flush_logs.h"
#include "log/storage/wal/flush_marks.h"
#include "log/storage/wal/handover.h"
#include "log/storage/wal/wal_files.h"
#include "log/storage/wal/wal_framer.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/memory_budget.h>
#include <weir/runtime/rng.h>
#include <weir/runtime/thread_annotations.h>

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <deque>
#include <functional>
#include <iterator>
#include <optional>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

namespace weir::log {
namespace {

constexpr std::size_t kFrameBytes = 1U << 20U;
constexpr std::size_t kLargeFrameBytes = 4U << 20U;
constexpr std::size_t kLargeFrameFrom = 8U << 20U;  // waiting bytes
// Runs are synced one after another while all appends wait, so a round flushes only its largest.
constexpr std::size_t kRunsPerRoundMax = 8;
// The flush of a run also writes the log's earlier batches, while all appends wait. If those exceed
// the run by more than this factor, they are left to the next checkpoint and the run is copied.
constexpr std::size_t kCopiedPerRunMax = 8;

std::size_t queue_budget_bytes() {
  return MemoryBudget::process().share(MemoryUse::kLog) / 4;
}

}  // namespace

// One thread at a time drives the log: whoever finds it idle, then whoever completes the write.
// What is marked as the driver's is touched by that thread alone; running_ hands it on.
class WriteAheadLog::Core : public std::enable_shared_from_this<Core> {
 public:
  Core(FileSystem& files, const std::string& folder, const WalOptions& options)
      : disk_(files),
        options_(options),
        files_(files, folder, options),
        framer_(std::min(kLargeFrameBytes, options.file_bytes_min / 2) - kWalFrameHeaderBytes) {}

  Status open(const WalContents& contents, bool fresh, std::uint64_t seed) {
    if (fresh || contents.files.empty()) {
      Rng rng(seed + contents.generation);
      return files_.begin(contents, rng.next());
    }
    const MutexLock lock(mutex_);
    sequence_ = contents.next_sequence;
    previous_crc_ = contents.previous_crc;
    bytes_since_checkpoint_ = contents.bytes;
    return files_.adopt(contents);
  }

  void attach(WalHost host) { host_ = std::move(host); }

  Status admit();
  void add(std::span<Entry> entries, bool is_group);
  void start();
  void start_deferred();
  void note_unflushed(std::shared_ptr<DurableLog> log) {
    const MutexLock lock(mutex_);
    unflushed_.insert(std::move(log));
  }
  void drain();
  void stop();
  Status checkpoint();
  Metrics metrics() const {
    const MutexLock lock(mutex_);
    return metrics_;
  }

 private:
  // What is durable and not told yet: the rest of its group is not.
  struct Held {
    std::shared_ptr<DurableLog> log;
    Offset end;
    std::uint32_t generation = 0;
  };
  enum class Step { kStarted, kIdle, kStalled, kLost };
  enum class Work { kNone, kRuns, kFrame };
  enum class Flusher { kDriver, kCheckpoint };

  // --- The driver
  void run();
  Step write_next(const Handover& handover);
  Step write_frame(const Handover& handover);
  Work take_work();
  void begin_round() WEIR_REQUIRES(mutex_);
  WalRound round() WEIR_REQUIRES(mutex_) {
    return {queue_.begin(), queue_.begin() + static_cast<std::ptrdiff_t>(round_entries_)};
  }
  void start_runs(const Handover& handover);
  void flush_runs(const Status& started);
  void finish_write(const Status& status);
  std::size_t tell_durable(const std::vector<WalQueued>& whole);
  Step stall();

  void tell_late_losers();
  bool begin_driving();
  // Frees files by a checkpoint. Whether the driver can go on.
  bool relieve();
  Result<FlushedEnds> flush(const std::vector<std::shared_ptr<DurableLog>>& logs, Flusher who);
  Status write_checkpoint();
  void make_all_due() WEIR_REQUIRES(mutex_) {
    due_entries_ = queue_.size();
    deferred_bytes_ = 0;
  }
  enum class Loser { kDriver, kFlush };
  void lose(const Error& error, Loser who = Loser::kDriver);

  FileSystem& disk_;
  const WalOptions options_;
  WalHost host_;

  // The driver's.
  WalFiles files_;
  WalBuffer buffer_;
  WalFramer framer_;
  std::uint32_t previous_crc_ = 0;
  bool begins_ = true;  // nothing was written since the start
  std::vector<Held> held_;
  std::vector<std::shared_ptr<DurableLog>> runs_;  // to be flushed before this round's frames

  Mutex checkpoint_mutex_;  // one checkpoint at a time; taken before mutex_

  mutable Mutex mutex_;
  CondVar changed_;
  std::deque<WalQueued> queue_ WEIR_GUARDED_BY(mutex_);
  // The queue starts with the rest of the current round, which is part of the entries that are due.
  // The deferred ones follow.
  std::size_t round_entries_ WEIR_GUARDED_BY(mutex_) = 0;
  std::size_t due_entries_ WEIR_GUARDED_BY(mutex_) = 0;
  std::size_t deferred_bytes_ WEIR_GUARDED_BY(mutex_) = 0;
  std::size_t waiting_bytes_ WEIR_GUARDED_BY(mutex_) = 0;
  MemoryCharge waiting_charge_ WEIR_GUARDED_BY(mutex_){MemoryUse::kLog};
  std::uint64_t added_ WEIR_GUARDED_BY(mutex_) = 0;    // entries
  std::uint64_t settled_ WEIR_GUARDED_BY(mutex_) = 0;  // durable or lost, and told
  bool running_ WEIR_GUARDED_BY(mutex_) = false;
  bool stalled_ WEIR_GUARDED_BY(mutex_) = false;        // no file for the next frame
  std::optional<Error> stall_ WEIR_GUARDED_BY(mutex_);  // why a checkpoint did not end the stall
  std::atomic<bool> trouble_{false};                    // stalled or failed
  std::optional<Error> failure_ WEIR_GUARDED_BY(mutex_);
  std::unordered_set<std::shared_ptr<DurableLog>> unflushed_ WEIR_GUARDED_BY(mutex_);
  // Of each log in unflushed_, what frames have taken since its last flush.
  std::unordered_map<const DurableLog*, std::size_t> copied_bytes_ WEIR_GUARDED_BY(mutex_);
  // A log takes one flush at a time. A checkpoint waits for the driver's; the driver never waits.
  bool is_flushing_runs_ WEIR_GUARDED_BY(mutex_) = false;
  bool is_checkpointing_ WEIR_GUARDED_BY(mutex_) = false;
  // Of the frame that is taken: a checkpoint may have flushed them, yet they wait for its write.
  std::vector<std::shared_ptr<DurableLog>> writing_ WEIR_GUARDED_BY(mutex_);
  std::uint64_t sequence_ WEIR_GUARDED_BY(mutex_) = 0;  // of the next frame
  // The first frame of the group of which only a part is written: it must stay.
  std::optional<std::uint64_t> group_sequence_ WEIR_GUARDED_BY(mutex_);
  // The frame that was waiting for a file when the last successful checkpoint began.
  std::optional<std::uint64_t> relieved_sequence_ WEIR_GUARDED_BY(mutex_);
  std::uint64_t trim_ WEIR_GUARDED_BY(mutex_) = 0;
  std::uint64_t bytes_since_checkpoint_ WEIR_GUARDED_BY(mutex_) = 0;
  bool checkpoint_asked_ WEIR_GUARDED_BY(mutex_) = false;
  Metrics metrics_ WEIR_GUARDED_BY(mutex_);
};

// --- Adding

Status WriteAheadLog::Core::admit() {
  if (!trouble_.load(std::memory_order_acquire)) {
    return Status();
  }
  start();  // the disk may have room again
  const MutexLock lock(mutex_);
  if (failure_) {
    return *failure_;
  }
  // A stall alone is no reason to refuse: another thread's checkpoint is about to end it.
  return stalled_ && stall_ ? *stall_ : Status();
}

void WriteAheadLog::Core::add(std::span<Entry> entries, bool is_group) {
  const MutexLock lock(mutex_);
  for (Entry& entry : entries) {
    if (failure_) {  // admitted before the failure
      unflushed_.insert(std::move(entry.log));
      continue;
    }
    ++added_;
    waiting_bytes_ += entry.bytes().size();
    deferred_bytes_ += entry.bytes().size();
    const bool is_due =
        is_group || !entry.is_deferred ||
        deferred_bytes_ >= std::min(options_.deferred_bytes_max, queue_budget_bytes());
    const bool goes_on = is_group && &entry != &entries.back();
    const bool follows = is_group && &entry != &entries.front();
    queue_.push_back({std::move(entry), goes_on, follows});
    if (is_due) {
      make_all_due();
    }
  }
  waiting_charge_.set(waiting_bytes_);
}

void WriteAheadLog::Core::start() {
  if (begin_driving()) {
    run();
  }
  tell_late_losers();
  const std::size_t waiting_max = std::min(options_.waiting_bytes_max, queue_budget_bytes());
  const MutexLock lock(mutex_);
  while (waiting_bytes_ > waiting_max && running_) {
    changed_.wait(mutex_);
  }
}

void WriteAheadLog::Core::start_deferred() {
  {
    const MutexLock lock(mutex_);
    if (due_entries_ == queue_.size()) {
      return;
    }
    make_all_due();
  }
  start();
}

void WriteAheadLog::Core::drain() {
  std::uint64_t end = 0;
  {
    const MutexLock lock(mutex_);
    make_all_due();
    end = added_;
  }
  start();
  const MutexLock lock(mutex_);
  while (running_ && (settled_ < end || failure_)) {
    changed_.wait(mutex_);
  }
}

// Nothing of the driver is under way afterwards: it calls its host even behind the last entry.
void WriteAheadLog::Core::stop() {
  drain();
  {
    const MutexLock lock(mutex_);
    while (running_) {
      changed_.wait(mutex_);
    }
  }
  files_.stop();
}

// Logs that were added after the failure.
void WriteAheadLog::Core::tell_late_losers() {
  if (!trouble_.load(std::memory_order_acquire)) {
    return;
  }
  std::unordered_set<std::shared_ptr<DurableLog>> logs;
  std::optional<Error> failure;
  {
    const MutexLock lock(mutex_);
    failure = failure_;
    if (failure) {
      logs.swap(unflushed_);
    }
  }
  for (const std::shared_ptr<DurableLog>& log : in_name_order(logs)) {
    log->on_durability_lost(*failure);
  }
}

bool WriteAheadLog::Core::begin_driving() {
  bool stalled = false;
  {
    const MutexLock lock(mutex_);
    if (running_ || failure_ || (due_entries_ == 0 && !framer_.has_frame())) {
      return false;
    }
    stalled = stalled_;
    running_ = !stalled;
  }
  return !stalled || relieve();
}

bool WriteAheadLog::Core::relieve() {
  if (Status done = checkpoint(); !done.ok()) {
    WEIR_WARN("write-ahead log waits for room error=\"{}\"", done.error().message());
    const MutexLock lock(mutex_);
    stall_ = Error(done.error().code(),
                   fmt::format("the write-ahead log waits for room until its checkpoint can be "
                               "written, then append again: {}",
                               done.error().message()));
    return false;
  }
  const MutexLock lock(mutex_);
  if (running_ || failure_) {
    return false;
  }
  running_ = true;
  return true;
}

// --- The driver

void WriteAheadLog::Core::run() {
  while (true) {
    const Handover handover;  // of a write, or of the wait for a file
    switch (write_next(handover)) {
      case Step::kStarted:
        if (!handover.arrive()) {
          return;
        }
        break;
      case Step::kStalled:
        if (!relieve()) {
          return;
        }
        break;
      case Step::kIdle:
      case Step::kLost:
        return;
    }
  }
}

WriteAheadLog::Core::Step WriteAheadLog::Core::write_next(const Handover& handover) {
  std::uint64_t trim = 0;
  {
    const MutexLock lock(mutex_);
    if (failure_) {
      running_ = false;
      changed_.notify_all();
      return Step::kLost;
    }
    WEIR_ASSERT(running_);
    WEIR_ASSERT(trim_ <= sequence_);
    trim = trim_;
    trim_ = 0;
  }
  if (trim != 0) {
    if (Status trimmed = files_.trim(trim); !trimmed.ok()) {
      lose(trimmed.error());
      return Step::kLost;
    }
  }
  const Work work = take_work();
  if (work == Work::kNone) {
    return Step::kIdle;
  }
  if (work == Work::kRuns) {
    start_runs(handover);
    return Step::kStarted;
  }
  return write_frame(handover);
}

WriteAheadLog::Core::Step WriteAheadLog::Core::write_frame(const Handover& handover) {
  WalFrameHeader header;
  header.wal_id = files_.wal_id();
  header.previous_crc = previous_crc_;
  header.begins = begins_;
  WalFileHeader next;
  next.previous_crc = previous_crc_;
  {
    const MutexLock lock(mutex_);
    header.sequence = sequence_;
  }
  next.first_sequence = header.sequence;
  const std::size_t frame_bytes = framer_.frame_bytes();
  Result<WalFiles::Place> place = files_.place(frame_bytes, next);
  if (!place.ok() && !is_shortage(place.error().code())) {
    lose(place.error());
    return Step::kLost;
  }
  if (place.ok() && place->made != nullptr) {
    place->made->then([self = shared_from_this(), handover] {
      if (handover.arrive()) {
        self->run();
      }
    });
    return Step::kStarted;
  }
  if (!place.ok() || place->file == nullptr) {
    return stall();
  }
  previous_crc_ = framer_.encode(header, buffer_.reserve(frame_bytes));
  IoRequest request;
  request.kind = IoRequest::Kind::kWrite;
  request.file = place->file;
  request.position = place->position;
  request.bytes.bytes = {buffer_.data(), frame_bytes};
  disk_.submit(std::move(request), [self = shared_from_this(), handover](const Status& status) {
    self->finish_write(status);
    if (handover.arrive() && status.ok()) {
      self->run();
    }
  });
  return Step::kStarted;
}

// Fills runs_ or framer_. With kNone the driver has stopped.
WriteAheadLog::Core::Work WriteAheadLog::Core::take_work() {
  if (framer_.has_frame()) {
    return Work::kFrame;
  }
  const MutexLock lock(mutex_);
  WEIR_ASSERT(running_);
  if (due_entries_ == 0) {
    WEIR_ASSERT(failure_ || settled_ + queue_.size() == added_);
    WEIR_ASSERT(failure_ || waiting_bytes_ == deferred_bytes_);
    WEIR_ASSERT(failure_ || held_.empty());
    running_ = false;
    changed_.notify_all();
    return Work::kNone;
  }
  if (round_entries_ == 0) {
    begin_round();
    if (!runs_.empty()) {
      return Work::kRuns;
    }
  }
  framer_.take(queue_, waiting_bytes_ > kLargeFrameFrom ? kLargeFrameBytes : kFrameBytes,
               round_entries_);
  round_entries_ -= framer_.entries().size();
  due_entries_ -= framer_.entries().size();
  const DurableLog* before = nullptr;
  std::size_t* copied = nullptr;
  for (const WalQueued& queued : framer_.entries()) {
    const std::shared_ptr<DurableLog>& log = queued.entry.log;
    if (std::exchange(before, log.get()) != log.get()) {
      unflushed_.insert(log);
      writing_.push_back(log);
      copied = &copied_bytes_[log.get()];
    }
    *copied += queued.entry.bytes().size();
  }
  return Work::kFrame;
}

void WriteAheadLog::Core::begin_round() {
  round_entries_ = due_entries_;
  if (waiting_bytes_ - deferred_bytes_ < options_.run_bytes_min) {
    return;
  }
  std::vector<WalRun> runs = find_large_runs(round(), options_.run_bytes_min);
  std::ranges::stable_sort(runs, std::greater(), &WalRun::saved_bytes);
  for (WalRun& run : runs) {
    if (runs_.size() == kRunsPerRoundMax) {
      break;
    }
    const auto copied = copied_bytes_.find(run.log.get());
    if (copied == copied_bytes_.end() || copied->second <= kCopiedPerRunMax * run.saved_bytes) {
      runs_.push_back(std::move(run.log));
    }
  }
}

// The driver may be on a thread that must not block. An empty write moves it to the file system's.
void WriteAheadLog::Core::start_runs(const Handover& handover) {
  IoRequest request;
  request.kind = IoRequest::Kind::kWrite;
  request.file = files_.active_file();
  request.bytes.bytes = ByteView(buffer_.reserve(kWalBlockBytes), kWalBlockBytes).substr(0, 0);
  disk_.submit(std::move(request), [self = shared_from_this(), handover](const Status& status) {
    self->flush_runs(status);
    if (handover.arrive()) {
      self->run();
    }
  });
}

// During a checkpoint, or if a shortage prevents their syncs, the runs are copied instead.
void WriteAheadLog::Core::flush_runs(const Status& started) {
  const std::vector<std::shared_ptr<DurableLog>> logs = std::exchange(runs_, {});
  {
    const MutexLock lock(mutex_);
    if (is_checkpointing_ || failure_) {
      return;
    }
    is_flushing_runs_ = true;
  }
  const Result<FlushedEnds> flushed =
      started.ok() ? flush(logs, Flusher::kDriver) : started.error();
  if (!flushed.ok() && !is_shortage(flushed.error().code())) {
    lose(flushed.error(), Loser::kFlush);  // before a checkpoint can repeat the failed sync
  }
  const MutexLock lock(mutex_);
  is_flushing_runs_ = false;
  changed_.notify_all();
  if (flushed.ok()) {
    const std::size_t saved = replace_by_flush_marks(round(), *flushed);
    waiting_bytes_ -= saved;
    waiting_charge_.set(waiting_bytes_);
    metrics_.saved_bytes += saved;
    bytes_since_checkpoint_ += saved;  // a start after a crash reads the runs too
    for (const auto& [log, end] : *flushed) {
      copied_bytes_.erase(log);
    }
  }
}

void WriteAheadLog::Core::finish_write(const Status& status) {
  if (!status.ok()) {
    lose(status.error());
    return;
  }
  const std::size_t frame_bytes = framer_.frame_bytes();
  files_.written(frame_bytes);
  begins_ = false;
  const std::vector<WalQueued> whole = framer_.written();
  const WalQueued* const split = framer_.has_frame() ? &framer_.entries().front() : nullptr;
  const std::size_t bytes = tell_durable(whole);
  bool ask = false;
  {
    const MutexLock lock(mutex_);
    WEIR_ASSERT(running_);
    const bool is_torn =
        !held_.empty() || (split != nullptr && (split->group_goes_on || split->group_follows));
    if (!is_torn) {
      group_sequence_.reset();
    } else if (!group_sequence_) {
      group_sequence_ = sequence_;
    }
    ++sequence_;
    if (split == nullptr && held_.empty()) {
      writing_.clear();
    }
    if (!failure_) {
      WEIR_ASSERT(settled_ + whole.size() <= added_);
      WEIR_ASSERT(waiting_bytes_ >= bytes);
      settled_ += whole.size();
      waiting_bytes_ -= bytes;
      waiting_charge_.set(waiting_bytes_);
    }
    bytes_since_checkpoint_ += frame_bytes;
    ++metrics_.writes;
    metrics_.bytes += frame_bytes;
    metrics_.entries += whole.size();
    metrics_.files = files_.count();
    metrics_.file_bytes = files_.total_bytes();
    ask = host_.checkpoint_due && !checkpoint_asked_ &&
          bytes_since_checkpoint_ >= options_.checkpoint_bytes;
    checkpoint_asked_ |= ask;
    changed_.notify_all();
  }
  if (ask) {
    host_.checkpoint_due();
  }
}

// A group is told of as a whole. Returns the bytes that were written.
std::size_t WriteAheadLog::Core::tell_durable(const std::vector<WalQueued>& whole) {
  std::size_t bytes = 0;
  std::vector<Held> ready;
  for (const WalQueued& queued : whole) {
    WEIR_ASSERT(queued.group_follows == !held_.empty());
    bytes += queued.entry.bytes().size();
    held_.push_back({queued.entry.log, queued.entry.end, queued.entry.generation});
    if (!queued.group_goes_on) {
      ready.insert(ready.end(), std::make_move_iterator(held_.begin()),
                   std::make_move_iterator(held_.end()));
      held_.clear();
    }
  }
  const auto last =
      std::unique(ready.rbegin(), ready.rend(),
                  [](const Held& later, const Held& held) { return later.log == held.log; });
  ready.erase(ready.begin(), last.base());  // of neighbours of one log the last one
  for (const Held& held : ready) {
    held.log->on_durable(held.end, held.generation);
  }
  for (const Held& held : ready) {
    held.log->wake_waiters();
  }
  return bytes;
}

// Stops the driver. If a checkpoint has already failed to free a file for this frame, the next one
// is left to the next append or checkpoint.
WriteAheadLog::Core::Step WriteAheadLog::Core::stall() {
  const MutexLock lock(mutex_);
  WEIR_ASSERT(running_);
  WEIR_ASSERT(framer_.has_frame());
  running_ = false;
  stalled_ = true;
  trouble_.store(true, std::memory_order_release);
  changed_.notify_all();
  if (relieved_sequence_ != sequence_ || trim_ != 0) {
    stall_.reset();
    return Step::kStalled;
  }
  stall_ = Error(Errc::kNoSpace,
                 "disk full: the write-ahead log has no room until its checkpoint can be written; "
                 "free space and try again");
  return Step::kIdle;
}

// Stops the driver if that is the caller. After a failed flush, the driver finds failure_ at its
// next step.
void WriteAheadLog::Core::lose(const Error& error, Loser who) {
  std::vector<std::shared_ptr<DurableLog>> logs;
  Error lost(Errc::kIo,
             fmt::format("the write-ahead log failed, restart to recover: {}", error.message()));
  {
    const MutexLock lock(mutex_);
    if (failure_) {
      running_ = running_ && who != Loser::kDriver;
      changed_.notify_all();
      return;
    }
    failure_ = lost;
    trouble_.store(true, std::memory_order_release);
    logs = in_name_order(unflushed_);
    for (const WalQueued& queued : queue_) {
      logs.push_back(queued.entry.log);
    }
    logs.insert(logs.end(), writing_.begin(), writing_.end());
    unflushed_.clear();
    queue_.clear();
    round_entries_ = due_entries_ = deferred_bytes_ = 0;
    waiting_bytes_ = 0;
    waiting_charge_.set(0);
  }
  WEIR_ERROR("write-ahead log lost error=\"{}\"", error.message());
  for (const std::shared_ptr<DurableLog>& log : logs) {
    log->on_durability_lost(lost);
  }
  const MutexLock lock(mutex_);
  settled_ = added_;
  running_ = running_ && who != Loser::kDriver;
  changed_.notify_all();
}

// --- Checkpoints

// Appends wait for the driver's flush, so it takes the shortest way and syncs no other files.
Result<FlushedEnds> WriteAheadLog::Core::flush(const std::vector<std::shared_ptr<DurableLog>>& logs,
                                               Flusher who) {
  const bool is_background = who == Flusher::kCheckpoint;
  std::size_t count = 0;
  for (const auto& log : logs) {
    count += log->unflushed_count();
  }
  const FlushMode mode =
      is_background && count > options_.flush_by_file_max && disk_.can_sync_disk(host_.log_folder)
          ? FlushMode::kByDisk
          : FlushMode::kByFile;
  return flush_logs(disk_, logs, {mode, is_background, host_.log_folder});
}

Status WriteAheadLog::Core::checkpoint() {
  const MutexLock one(checkpoint_mutex_);
  {
    const MutexLock lock(mutex_);
    is_checkpointing_ = true;
    while (is_flushing_runs_) {
      changed_.wait(mutex_);
    }
  }
  Status done = write_checkpoint();
  const MutexLock lock(mutex_);
  is_checkpointing_ = false;
  return done;
}

Status WriteAheadLog::Core::write_checkpoint() {
  std::vector<std::shared_ptr<DurableLog>> logs;
  std::uint64_t mark = 0;
  std::optional<std::uint64_t> stalled_sequence;
  {
    const MutexLock lock(mutex_);
    if (failure_) {
      return *failure_;
    }
    logs = in_name_order(unflushed_);
    // What is being written is not told durable yet, and may stay above its log's recovery point.
    unflushed_.clear();
    unflushed_.insert(writing_.begin(), writing_.end());
    copied_bytes_.clear();
    mark = std::min(sequence_, group_sequence_.value_or(sequence_));
    if (stalled_) {
      stalled_sequence = sequence_;
    }
    bytes_since_checkpoint_ = 0;
    checkpoint_asked_ = false;
  }
  // What is in frames below `mark` was in its log's file before: it is flushed now.
  const auto attempt = [&] {
    Status status = flush(logs, Flusher::kCheckpoint).status();
    return status.ok() && host_.write_recovery_points ? host_.write_recovery_points() : status;
  };
  Status done = attempt();
  if (!done.ok() && done.error().code() == Errc::kNoSpace && host_.make_room && host_.make_room()) {
    done = attempt();
  }
  if (!done.ok()) {
    {
      const MutexLock lock(mutex_);
      unflushed_.insert(logs.begin(), logs.end());
    }
    if (!is_shortage(done.error().code())) {
      lose(done.error(), Loser::kFlush);
    }
    return done;
  }
  const MutexLock lock(mutex_);
  WEIR_ASSERT(mark >= trim_);
  WEIR_ASSERT(mark <= group_sequence_.value_or(sequence_));
  trim_ = mark;
  relieved_sequence_ = stalled_sequence;
  if (stalled_) {
    stalled_ = false;
    trouble_.store(failure_.has_value(), std::memory_order_release);
  }
  ++metrics_.checkpoints;
  return Status();
}

// --- WriteAheadLog

Result<std::unique_ptr<WriteAheadLog>> WriteAheadLog::open(FileSystem& files,
                                                           const std::string& folder,
                                                           WalOptions options,
                                                           const WalContents& contents, bool fresh,
                                                           std::uint64_t seed) {
  WEIR_ASSERT(options.file_bytes_min % kWalBlockBytes == 0 &&
              options.file_bytes_min >= 4 * kWalBlockBytes &&
              options.file_bytes_max >= options.file_bytes_min);
  auto core = std::make_shared<Core>(files, folder, options);
  WEIR_TRY(core->open(contents, fresh, seed));
  return std::unique_ptr<WriteAheadLog>(new WriteAheadLog(std::move(core)));
}

WriteAheadLog::~WriteAheadLog() {
  core_->stop();
}

void WriteAheadLog::attach(WalHost host) {
  core_->attach(std::move(host));
}
Status WriteAheadLog::admit() const {
  return core_->admit();
}
void WriteAheadLog::add_each(std::span<Entry> entries) {
  core_->add(entries, false);
}
void WriteAheadLog::add_group(std::vector<Entry> group) {
  WEIR_ASSERT(!group.empty());
  core_->add(group, true);
}
void WriteAheadLog::start() {
  core_->start();
}
void WriteAheadLog::start_deferred() {
  core_->start_deferred();
}
void WriteAheadLog::note_unflushed(std::shared_ptr<DurableLog> log) {
  core_->note_unflushed(std::move(log));
}
void WriteAheadLog::drain() {
  core_->drain();
}
Status WriteAheadLog::checkpoint() {
  core_->start_deferred();
  Status done = core_->checkpoint();
  core_->start();  // what waited for the room that it made
  return done;
}
WriteAheadLog::Metrics WriteAheadLog::metrics() const {
  return core_->metrics();
}

}  // namespace weir::log
