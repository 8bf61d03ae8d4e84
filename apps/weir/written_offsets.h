#pragma once

#include <weir/runtime/backend.h>
#include <weir/runtime/thread_annotations.h>

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace weir::cli {

// Where a command has written to one topic. Other producers' records may lie in between.
//
// Bounds: one range for each partition. Threading: thread-safe.
class WrittenOffsets {
 public:
  // The end offsets by partition, or as many of them as can be read.
  static std::vector<Offset> ends_of(Admin& admin, const std::string& topic);

  void add(PartitionId partition, Offset offset);
  // Instead of add(), from two results of ends_of().
  void add_growth(const std::vector<Offset>& before, const std::vector<Offset>& after);
  // Such as ", at offsets 0 to 9 of partition 2"; empty if none are known.
  std::string text() const;

 private:
  mutable Mutex mutex_;
  std::map<PartitionId, std::pair<Offset, Offset>> ranges_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::cli
