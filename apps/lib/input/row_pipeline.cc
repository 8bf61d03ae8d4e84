#include "apps/lib/input/row_pipeline.h"

#include <weir/runtime/memory_budget.h>
#include <weir/runtime/thread_annotations.h>

#include <oneapi/tbb/global_control.h>
#include <oneapi/tbb/parallel_pipeline.h>
#include <oneapi/tbb/task_arena.h>

#include <algorithm>
#include <deque>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

namespace weir::cli {
namespace {

std::size_t permitted_threads() {
  constexpr std::size_t kThreadsMax = 8;  // more than the serial stages can supply
  using oneapi::tbb::global_control;
  return std::min(global_control::active_value(global_control::max_allowed_parallelism),
                  kThreadsMax);
}

// A batch is converted with the memory of the last delivered one. That rarely changes; if it has,
// the batch is converted again in its turn.
class RowPipeline {
 public:
  RowPipeline(const RowSource& source, const Decoding& decoding, Notices& notices)
      : source_(source),
        decoding_(decoding),
        notices_(notices),
        deferring_(notices.deferring()),
        batches_max_(std::min(decoding.decoders_max, (2 * permitted_threads()) - 1)),
        batch_bytes_(std::min(
            decoding.batch_bytes,
            (MemoryBudget::process().share(MemoryUse::kFetch) / (4 * batches_max_)) + 1)) {}

  // A small file starts no thread.
  Status run() {
    while (Batch* const batch = read()) {
      deliver(*batch);
      if (batches_max_ > 1 && !is_at_end_) {
        run_in_parallel();
      }
    }
    const MutexLock lock(mutex_);
    return failure_;
  }

 private:
  struct Batch {
    RawRows rows;
    Notices notices;
    std::unique_ptr<BatchDecoder> decoder;
    std::unique_ptr<RowConverter> converter = {};
    Status read = {};  // of what follows the rows
    std::vector<Notices::Deferred> warnings = {};
    std::optional<ReaderMemory> before = {};  // none: it is converted in its turn
    ReaderMemory after = {};
  };

  void run_in_parallel() {
    using oneapi::tbb::filter_mode, oneapi::tbb::make_filter;
    const auto read_next = [this](oneapi::tbb::flow_control& flow) {
      Batch* const batch = read();
      if (batch == nullptr) {
        flow.stop();
      }
      return batch;
    };
    const auto convert_ahead = [](Batch* batch) {
      if (batch->before.has_value()) {
        convert(*batch, *batch->before);
      }
      return batch;
    };
    const auto stages = make_filter<void, Batch*>(filter_mode::serial_in_order, read_next) &
                        make_filter<Batch*, Batch*>(filter_mode::parallel, convert_ahead) &
                        make_filter<Batch*, void>(filter_mode::serial_in_order,
                                                  [this](Batch* batch) { deliver(*batch); });
    oneapi::tbb::task_arena arena(static_cast<int>(std::min(permitted_threads(), batches_max_)));
    arena.execute([&] { oneapi::tbb::parallel_pipeline(batches_max_, stages); });
  }

  // Returns null if the reading is over.
  Batch* take_free_batch() {
    const MutexLock lock(mutex_);
    if (is_at_end_ || !failure_.ok()) {
      return nullptr;
    }
    if (free_.empty()) {
      Batch& added = batches_.emplace_back(Batch{RawRows(batch_bytes_, decoding_.object_bytes),
                                                 deferring_, decoding_.make_decoder()});
      added.converter = source_.make_converter(added.notices);
      if (batches_.size() == 1) {
        memory_.swap_with(*added.converter);
      }
      free_.push_back(&added);
    }
    Batch* const batch = free_.back();
    free_.pop_back();
    batch->before = steady_memory_;
    return batch;
  }

  Batch* read() {
    Batch* const batch = take_free_batch();
    if (batch != nullptr) {
      batch->rows.clear();
      batch->read = source_.fill(batch->rows);
      is_at_end_ = !batch->read.ok() || !batch->rows.is_full();
      if (source_.deferring != nullptr) {
        batch->warnings = source_.deferring->take_deferred();
      }
    }
    return batch;
  }

  static void convert(Batch& batch, const ReaderMemory& memory) {
    batch.notices.take_deferred();
    batch.decoder->clear();
    batch.after = memory;
    batch.after.swap_with(*batch.converter);
    batch.converter->convert(batch.rows, *batch.decoder);
    batch.after.swap_with(*batch.converter);
  }

  Status deliver_rows(Batch& batch) {
    if (batch.before != memory_) {
      convert(batch, memory_);
    }
    std::vector<Notices::Deferred> warnings = std::exchange(batch.warnings, {});
    std::ranges::move(batch.notices.take_deferred(), std::back_inserter(warnings));
    std::ranges::stable_sort(warnings, {}, &Notices::Deferred::line);
    for (const Notices::Deferred& warning : warnings) {
      WEIR_TRY(batch.decoder->deliver(warning.line));
      warning.repeat(notices_);
      WEIR_TRY(Status(notices_.certainty()));
    }
    WEIR_TRY(batch.decoder->deliver(UINT64_MAX));
    return batch.read;
  }

  void deliver(Batch& batch) {
    if (const MutexLock lock(mutex_); !failure_.ok()) {
      return;
    }
    Status delivered = deliver_rows(batch);
    const bool is_steady = batches_max_ > 1 && batch.after == memory_;
    memory_ = batch.after;
    const MutexLock lock(mutex_);
    failure_ = std::move(delivered);
    steady_memory_ = is_steady ? std::optional(memory_) : std::nullopt;
    free_.push_back(&batch);
  }

  const RowSource& source_;
  const Decoding& decoding_;
  Notices& notices_;
  const Notices deferring_;
  const std::size_t batches_max_;
  const std::size_t batch_bytes_;
  // Of the stage that reads.
  std::deque<Batch> batches_;
  bool is_at_end_ = false;
  // Of the stage that delivers.
  ReaderMemory memory_;
  Mutex mutex_;
  std::vector<Batch*> free_ WEIR_GUARDED_BY(mutex_);
  std::optional<ReaderMemory> steady_memory_ WEIR_GUARDED_BY(mutex_);  // unless it has just changed
  Status failure_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace

Status decode_rows(const RowSource& source, const Decoding& decoding, Notices& notices) {
  return RowPipeline(source, decoding, notices).run();
}

}  // namespace weir::cli
