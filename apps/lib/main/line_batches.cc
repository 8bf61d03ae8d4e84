#include "apps/lib/main/line_batches.h"

#include <weir/runtime/memory_budget.h>

#include <oneapi/tbb/task_arena.h>
#include <oneapi/tbb/task_group.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace weir::main_program {

struct LineBatches::Batch {
  Batch() = default;
  Batch(const Batch&) = delete;
  Batch& operator=(const Batch&) = delete;
  ~Batch() {
    try {
      task.wait();
    } catch (...) {  // NOLINT(bugprone-empty-catch): an earlier line has ended the run
    }
  }

  std::string_view value(std::size_t index) const {
    const std::size_t begin = index == 0 ? 0 : ends[index - 1];
    return {values.data() + begin, ends[index] - begin};
  }
  void decode_all(const Decode& decode) {
    for (std::size_t i = 0; i < lines.size(); ++i) {
      if (lines[i].problem.ok()) {
        decode(lines[i], value(i));
      }
    }
  }

  std::vector<InputLine> lines;
  std::string values;
  std::vector<std::size_t> ends;  // of the values
  oneapi::tbb::task_group task;
};

LineBatches::LineBatches(Decode decode, Take take, std::size_t concurrency)
    : decode_(std::move(decode)),
      take_(std::move(take)),
      concurrency_(std::min(
          concurrency, static_cast<std::size_t>(oneapi::tbb::this_task_arena::max_concurrency()))),
      // An idle thread of TBB spins for a while after each batch.
      bytes_max_(std::min<std::size_t>(
          MemoryBudget::process().share(MemoryUse::kFetch) / (concurrency_ + 2), 2U << 20U)),
      open_(std::make_unique<Batch>()) {}

LineBatches::~LineBatches() = default;

Status LineBatches::add(InputLine line, std::string_view value) {
  Batch& batch = *open_;
  batch.lines.push_back(std::move(line));
  batch.ends.push_back(batch.values.append(value).size());
  const std::size_t bytes = batch.values.size() + (batch.lines.size() * sizeof(InputLine));
  return bytes < bytes_max_ ? Status() : submit();
}

Status LineBatches::submit() {
  if (concurrency_ == 0) {
    return finish();
  }
  std::unique_ptr<Batch> oldest;
  if (running_.size() == concurrency_) {
    oldest = std::move(running_.front());
    running_.pop_front();
    oldest->task.wait();
  }
  Batch& next = *running_.emplace_back(std::move(open_));
  next.task.run([this, &next] { next.decode_all(decode_); });
  open_ = oldest != nullptr ? std::move(oldest) : std::make_unique<Batch>();
  return take(*open_);
}

Status LineBatches::take(Batch& batch) {
  for (std::size_t i = 0; i < batch.lines.size() && failure_.ok(); ++i) {
    if (Status taken = take_(batch.lines[i], batch.value(i)); !taken.ok()) {
      failure_ = std::move(taken);
    }
  }
  batch.lines.clear();
  batch.values.clear();
  batch.ends.clear();
  return failure_;
}

Status LineBatches::finish() {
  for (; !running_.empty(); running_.pop_front()) {
    running_.front()->task.wait();
    WEIR_TRY(take(*running_.front()));
  }
  open_->decode_all(decode_);
  return take(*open_);
}

}  // namespace weir::main_program
