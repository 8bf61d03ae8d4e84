#pragma once

#include <weir/operators/internal/exact_time.h>
#include <weir/runtime/result.h>
#include <weir/runtime/types.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace weir::main_program {

// A line of a file on its way to becoming a record.
struct InputLine {
  std::uint64_t line = 0;
  std::int64_t number = 0;  // of the record
  Status problem = {};      // why it is no record
  std::optional<std::string> key = {};
  // Or the error of the serde or the timestamp function.
  Result<internal::ExactTime> time = internal::ExactTime();
};

// Decodes batches of lines on TBB's threads while its owner reads on, and returns them in order.
//
// Bounds:    `concurrency` batches of 2 MiB and the open one, within the budget's share for fetches.
// Threading: confined to its owner, on whose thread `take` runs.
class LineBatches {
 public:
  using Decode = std::function<void(InputLine&, std::string_view value)>;
  using Take = std::function<Status(const InputLine&, std::string_view value)>;

  // At most `concurrency` calls of `decode` run at once. With 1, it sees the lines in order, and with
  // 0 also on the owner's thread.
  LineBatches(Decode decode, Take take, std::size_t concurrency);
  ~LineBatches();
  LineBatches(const LineBatches&) = delete;
  LineBatches& operator=(const LineBatches&) = delete;

  // Errors: those of `take`, for an earlier line. No later line is taken then.
  Status add(InputLine line, std::string_view value);
  // Takes all lines.
  Status finish();

 private:
  struct Batch;
  Status submit();
  Status take(Batch& batch);

  const Decode decode_;
  const Take take_;
  const std::size_t concurrency_;
  const std::size_t bytes_max_;
  std::unique_ptr<Batch> open_;
  std::deque<std::unique_ptr<Batch>> running_;
  Status failure_;
};

}  // namespace weir::main_program
