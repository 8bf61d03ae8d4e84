#include "state/store/checkpointer.h"

#include "state/spill/spilled_checkpoint.h"
#include "state/store/entries.h"
#include "state/store/indexed_checkpoint.h"
#include "state/store/key_index.h"

#include <weir/runtime/logger.h>

#include <utility>

namespace weir::state {
namespace {

constexpr std::int64_t kRefreshAfterMs = 3'600'000;

// Whether both stand at the same record, whenever they were made.
bool same_place(StorePosition a, const StorePosition& b) {
  a.time = b.time;
  return a == b;
}

}  // namespace

Checkpointer::Checkpointer(const StoreOptions& options, StoreMetrics& metrics,
                           CheckpointStore* stored, Executor* background, const Clock& clock,
                           OnWritten on_written)
    : options_(options),
      metrics_(metrics),
      background_(background),
      clock_(clock),
      on_written_(std::move(on_written)),
      stored_(stored) {
  if (stored == nullptr) {
    return;
  }
  if (KeyIndex::is_needed(options.schema)) {
    indexed_ = std::make_unique<IndexedCheckpoint>(*stored, options.schema.kind);
    stored_ = indexed_.get();
  }
  if (options.mode == StoreMode::kHot) {
    if (std::optional<ScratchPlace> place = stored->scratch_place(); place.has_value()) {
      spilled_ = std::make_unique<SpilledCheckpoint>(*stored_, std::move(*place));
      stored_ = spilled_.get();
    }
  }
}

Checkpointer::~Checkpointer() {
  if (job_ != nullptr && !job_->cancel()) {
    job_->wait();
  }
}

Status Checkpointer::open() {
  if (stored_ != nullptr) {
    WEIR_TRY_ASSIGN(checkpointed_, stored_->position());
  }
  position_ = checkpointed_;
  checkpoint_time_ = checkpointed_.has_value() ? checkpointed_->time : kNoTimestamp;
  return {};
}

void Checkpointer::catch_up(const StorePosition& at) {
  position_ = at;
  promoted_at_ = clock_.now();
  is_caught_up_ = true;
}

void Checkpointer::fall_behind() {
  if (std::exchange(is_caught_up_, false)) {
    checkpoint_time_ = promoted_at_;
  }
}

Status Checkpointer::write(const std::vector<StoreChange>& changes, StorePosition after,
                           Progress progress) {
  after.time = progress == Progress::kCaughtUp ? clock_.now() : checkpoint_time_;
  return stored_->write(changes, after);
}

void Checkpointer::mark_dirty(Entry& entry) {
  if (options_.mode != StoreMode::kHot) {
    return;
  }
  entry.dirty.store(generation(), std::memory_order_relaxed);
  dirty_.push_back(&entry);
  dirty_bytes_ += entry.footprint();
}

void Checkpointer::preserve_frozen(Entry& entry) {
  const std::uint8_t dirty = entry.dirty.load(std::memory_order_acquire);
  if (dirty == Entry::kBusy || dirty == job_->generation()) {
    job_->preserve(entry);
  }
}

void Checkpointer::forget_unstored_deletes() {
  std::erase_if(dirty_, [&](Entry* entry) {
    if (entry->committed_size != Entry::kNull || (entry->flags & Entry::kStored) != 0) {
      return false;
    }
    dirty_bytes_ -= entry->footprint();
    entry->dirty.store(Entry::kClean, std::memory_order_relaxed);
    return true;
  });
}

void Checkpointer::find_dirty(const internal::EntryTable& table) {
  std::vector<Entry*>().swap(dirty_);
  for (std::uint32_t index = 0; index < table.end_index(); ++index) {
    if (table.at(index)->dirty.load(std::memory_order_relaxed) != Entry::kClean) {
      dirty_.push_back(table.at(index));
    }
  }
}

Status Checkpointer::clear() {
  if (stored_ != nullptr) {
    WEIR_TRY(stored_->clear());
  }
  dirty_.clear();
  dirty_bytes_ = 0;
  position_.reset();
  checkpointed_.reset();
  checkpoint_time_ = kNoTimestamp;
  is_caught_up_ = false;
  failure_ = Status();
  return {};
}

// A position ages although nothing changes. If it is written again while it is surely right, it
// stays valid for a backend that only knows delete.retention.ms.
bool Checkpointer::is_current() const {
  return dirty_.empty() && checkpointed_.has_value() && same_place(*position_, *checkpointed_) &&
         (!is_caught_up_ || clock_.now() - checkpoint_time_ < kRefreshAfterMs);
}

Status Checkpointer::start(bool is_logging) {
  if (options_.mode == StoreMode::kMemory || !position_.has_value() || job_ != nullptr ||
      is_current()) {
    return {};
  }
  // At this time nothing had been appended after the position, so later records and their
  // tombstones are younger. During a restore it is the time of the checkpoint that it began with.
  StorePosition position = *position_;
  position.time = checkpoint_time_;
  if (is_caught_up_) {
    position.time = is_logging ? promoted_at_ : clock_.now();
  }
  const bool is_direct = options_.mode == StoreMode::kDirect;
  if (is_direct) {
    WEIR_TRY(stored_->write({}, position));
  }
  job_ = std::make_shared<CheckpointJob>(*stored_, std::exchange(dirty_, {}), generation(),
                                         position, is_direct);
  frozen_bytes_ = std::exchange(dirty_bytes_, 0);
  is_odd_ = !is_odd_;
  if (background_ == nullptr) {
    job_->run_if_waiting();
    return settle();
  }
  background_->post([job = job_] { job->run_if_waiting(); });
  return {};
}

void Checkpointer::poll() {
  if (job_ != nullptr && job_->done()) {
    remember(settle());
  }
}

void Checkpointer::finish() {
  if (job_ == nullptr) {
    return;
  }
  // The executor may be busy or stopped, so the checkpoint is built here unless it has begun.
  job_->run_if_waiting();
  job_->wait();
  remember(settle());
}

void Checkpointer::remember(Status failure) {
  if (!failure.ok()) {
    failure_ = std::move(failure);
  }
}

// Requires: the job is done.
Status Checkpointer::settle() {
  const std::shared_ptr<CheckpointJob> job = std::exchange(job_, nullptr);
  frozen_bytes_ = 0;
  has_failed_ = !job->result().ok();
  for (std::size_t i = 0; i < job->entries().size(); ++i) {
    prefetch_behind(job->entries(), i);
    job->entries()[i]->flags |= Entry::kStored;
  }
  if (has_failed_) {
    metrics_.checkpoint_failures.add(1);
    for (Entry* entry : job->entries()) {
      if (entry->dirty.load(std::memory_order_acquire) == Entry::kClean) {
        mark_dirty(*entry);
      }
    }
    return Error(job->result().error()).with_context("checkpoint of store " + options_.name);
  }
  metrics_.checkpoints.add(1);
  checkpointed_ = job->position();
  checkpoint_time_ = job->position().time;
  on_written_(*job);
  WEIR_DEBUG("checkpoint done store={} keys={} next_offset={}", options_.name,
             job->entries().size(), job->position().next_offset.value());
  return {};
}

}  // namespace weir::state
