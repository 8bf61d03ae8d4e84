#pragma once

#include <weir/operators/session.h>
#include <weir/runtime/backend.h>

#include <atomic>
#include <future>
#include <map>
#include <string>
#include <vector>

namespace weir::internal {

// Aborts the open transactions of the processors that have left a group. librdkafka cannot list
// transactions, so it remembers the members that it has seen and derives their transactional ids.
//
// Bounds:    the members of the group, and 1,024 that have left; beyond that it forgets some, whose
//            transactions then end by their timeout.
// Threading: confined to the polling thread. Fencing waits for the log and so has its own thread.
class DepartedProducers {
 public:
  // The arguments outlive it.
  DepartedProducers(Backend& log, const SessionProcessorOptions& options)
      : log_(log), options_(options) {}
  // Waits for a request in flight.
  ~DepartedProducers() { is_stopped_ = true; }
  DepartedProducers(const DepartedProducers&) = delete;
  DepartedProducers& operator=(const DepartedProducers&) = delete;

  static std::string member_id_prefix(const std::string& group) { return group + "/member/"; }
  static std::string process_id_prefix(const std::string& group) { return group + "/process/"; }

  // Call with the members of each generation.
  void observe(const GroupDescription& group);
  // Starts to fence the ids that were seen before and that no member had at the last observe(),
  // except `own_id`. Each is tried three times; a failure is logged.
  void fence(const std::string& own_id);

 private:
  std::string transactional_id_of(const GroupMemberDescription& member) const;
  std::vector<std::string> possible_ids_of(const GroupMemberDescription& member) const;
  Status fence_if_absent(const std::string& id) const;
  void fence_all(const std::vector<std::string>& ids) const;

  Backend& log_;
  const SessionProcessorOptions& options_;
  std::map<std::string, bool> is_member_;  // by transactional id
  std::atomic<bool> is_stopped_{false};
  std::vector<std::future<void>> fencing_;  // uses the rest
};

}  // namespace weir::internal
