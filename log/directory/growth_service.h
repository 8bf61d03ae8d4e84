#pragma once

#include "log/directory/growth_control.h"
#include "log/directory/local_controller.h"

#include <map>
#include <vector>

namespace weir::log {

// Drives the ordered growth of the topics of a standalone directory.
//
// Threading: thread-safe. mutex_ is held across I/O, and is taken before the LocalController's.
class GrowthService {
 public:
  GrowthService(const DirectoryContext& context, const MetadataCache& cache, LogManager& logs,
                LocalController& controller)
      : context_(context), cache_(cache), logs_(logs), controller_(controller) {}

  // Advances each growth that is ready. Returns the time until the next call, which is also due
  // when a topic changes. A failure is logged and retried.
  Duration step();
  bool is_growing() const { return !growing_topics().empty(); }

  enum class Topics { kAll, kUnwritten };  // kUnwritten: this process has appended nothing to them
  // Completes the growths in progress without waiting for producers.
  // Errors: those of a metadata change, or of a parent.
  Status finish(Topics which);

 private:
  struct Growing {
    std::string name;
    Uuid id;
    std::vector<LeaderEpoch> parent_epochs;
  };

  std::vector<Growing> growing_topics() const;
  Status poll(const Growing& topic) WEIR_REQUIRES(mutex_);
  Status end_phase(const Growing& topic) WEIR_REQUIRES(mutex_);
  bool was_written(const Growing& topic) const;

  const DirectoryContext& context_;
  const MetadataCache& cache_;
  LogManager& logs_;
  LocalController& controller_;

  Mutex mutex_;
  GrowthControl control_ WEIR_GUARDED_BY(mutex_);
  std::map<Uuid, std::map<PartitionId, ParentWatch>> watches_ WEIR_GUARDED_BY(mutex_);
  bool is_failing_ WEIR_GUARDED_BY(mutex_) = false;  // the cause is logged once
};

}  // namespace weir::log
