#pragma once

#include <weir/runtime/clock.h>
#include <weir/runtime/record.h>

#include <functional>
#include <string>

namespace weir::log {

// Warns when an open transaction has held back a read_committed source for ten seconds, and then at
// most every five minutes. Threading: as the source.
class TransactionWaits {
 public:
  // The source keeps one for each partition.
  struct Wait {
    Offset offset = kNoOffset;
    MonotonicTime since{};
  };

  // The partition is read up to its last stable offset, which is below its high watermark.
  // `find_id` returns the transactional id, or an empty string. librdkafka cannot ask for it.
  void observe(Wait& wait, const TopicPartition& partition, Offset offset, MonotonicTime now,
               const std::function<std::string()>& find_id = {});

 private:
  MonotonicTime quiet_until_{};
};

}  // namespace weir::log
