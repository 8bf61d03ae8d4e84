#include <weir/operators/internal/count_queue.h>

#include <span>
#include <utility>

namespace weir::internal {

void CountQueue::flush(Timestamp stream_time) {
  records_.resize(keys_.size());
  for (std::size_t i = 0, begin = 0; i < keys_.size(); begin = keys_[i++].end) {
    const ByteView key(bytes_.data() + begin, keys_[i].end - begin);
    records_[i] = {key, ByteView(""), keys_[i].offset, keys_[i].timestamp, {}};
  }
  keys_.clear();
  Flow flow;
  flow.record.stream_time = stream_time;
  flow.is_value_checked = true;
  // The task has passed these records, so an interruption can only end its own run.
  bool is_interrupted = task_.stops_run();
  for (std::span<const RecordView> rest = records_; !rest.empty() && !task_.failed();) {
    task_.begin_run();
    std::size_t progress = 0;
    emitter_.forward_run(count_, rest, flow, progress, task_);
    rest = rest.subspan(progress);
    is_interrupted = is_interrupted || task_.stops_run();
  }
  bytes_.clear();
  if (is_interrupted) {
    task_.interrupt();
  }
}

}  // namespace weir::internal
