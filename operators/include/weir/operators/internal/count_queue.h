#pragma once

#include <weir/operators/internal/flow.h>

#include <cstddef>
#include <string>
#include <vector>

namespace weir::internal {

// Keys on their way to a count within one task. The count takes them as a run, and so can look
// ahead in its store.
//
// Bounds: kKeysMax keys, or kBytesMax and one key. Threading: confined to the task.
class CountQueue {
 public:
  // Borrows all. `count` is the only receiver of `emitter`.
  CountQueue(const EmitterBase& emitter, RawReceiver& count, TaskContext& task)
      : emitter_(emitter), count_(count), task_(task) {}

  // Append the key, then call add().
  std::string& bytes() { return bytes_; }
  void add(const Flow& flow) {
    keys_.push_back({bytes_.size(), flow.record.timestamp, flow.record.offset});
    if (keys_.size() == kKeysMax || bytes_.size() >= kBytesMax) {
      flush(flow.record.stream_time);
    }
  }
  void flush(Timestamp stream_time);

 private:
  static constexpr std::size_t kKeysMax = 256;
  static constexpr std::size_t kBytesMax = 64U << 10U;
  struct Key {
    std::size_t end;
    Timestamp timestamp;
    Offset offset;
  };

  const EmitterBase& emitter_;
  RawReceiver& count_;
  TaskContext& task_;
  std::string bytes_;
  std::vector<Key> keys_;
  std::vector<RecordView> records_;
};

}  // namespace weir::internal
