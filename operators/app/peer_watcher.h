#pragma once

#include "operators/app/app_core.h"
#include "operators/app/run_recorder.h"
#include "operators/app/runner.h"
#include "operators/instances/standbys.h"
#include "operators/query/store_registry.h"

#include <map>
#include <optional>
#include <set>

namespace weir::internal {

// Follows the tasks that run on other instances: runs their standbys and warm-ups, deletes their
// local state, and tells queries and drain watches about them. Its errors are logged and stop no
// task.
//
// Threading: confined to one thread.
class PeerWatcher final : public Runner {
 public:
  // Borrows all.
  PeerWatcher(AppCore& core, StoreRegistry& registry, RunRecorder& recorder);
  ~PeerWatcher() override;
  PeerWatcher(const PeerWatcher&) = delete;
  PeerWatcher& operator=(const PeerWatcher&) = delete;

  void step(Duration timeout) override;
  void wake() override {}
  bool is_stopped() const override { return is_stopped_; }

 private:
  Status run(Duration timeout);
  // Returns the process ids of the members.
  Result<std::set<std::string>> refresh();
  void check_leads(const GroupView& view);
  Status publish_offsets(const std::string& group, const GroupView& view, std::size_t slot);
  void publish_owners(const RecordedState& state, const GroupView& view);
  Status place_stores(const GroupView& view);
  void report_states();
  Status clean_up(const StorePool::Id& id, MonotonicTime moved_at);

  AppCore& core_;
  StoreRegistry& registry_;
  RunRecorder& recorder_;
  Standbys standbys_;
  Assignment assignment_;
  std::set<std::string> members_;  // of the last stable group
  std::set<StorePool::Id> followed_;
  std::map<StorePool::Id, MonotonicTime> moved_at_;
  std::optional<std::map<TaskId, LocalState>> states_;  // as last reported
  std::uint64_t board_version_ = 0;
  std::map<std::size_t, MonotonicTime> next_offsets_;  // by slot
  MonotonicTime next_report_{};
  MonotonicTime next_refresh_{};
  MonotonicTime refreshed_at_{};
  MonotonicTime ends_read_at_{};
  bool is_stopped_ = false;
};

// Implements App::locate_bytes().
Result<KeyLocation> locate_key(AppCore& core, const StoreRegistry& registry, std::string_view store,
                               ByteView key);

}  // namespace weir::internal
