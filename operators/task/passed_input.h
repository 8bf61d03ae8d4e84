#pragma once

#include "operators/task/exchange.h"
#include "operators/task/task.h"

#include <cstddef>

namespace weir::internal {

// Puts the deliveries of an Exchange into one input of a task. They leave its position as it is.
//
// Threading: confined to the task's thread.
class PassedInput final : public Exchange::Reader {
 public:
  // Borrows `task`, and `processed`, to which it adds each delivery after its end.
  PassedInput(Task& task, std::size_t index, Counter& processed)
      : task_(task), index_(index), processed_(processed) {}

  Offset position() const override;
  bool is_future(Timestamp time) override { return task_.future().is_future(time); }
  void receive(const Exchange::Delivery& delivery) override;
  std::size_t pending() const override { return task_.pending_passed(index_); }
  void take_back() override;
  std::size_t partial_counts_max() const override { return task_.partial_counts_max(index_); }
  bool add_counts(std::span<const RecordView> counts) override;

 private:
  Task& task_;
  std::size_t index_;
  Counter& processed_;
  std::size_t received_ = 0;
};

}  // namespace weir::internal
