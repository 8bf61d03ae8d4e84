#pragma once

#include "operators/instances/group_view.h"

#include <weir/operators/app.h>
#include <weir/runtime/backend.h>
#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <set>
#include <string>

namespace weir::internal {

// The order in which tasks process the records of repartition topics.
enum class RepartitionOrder { kArrival, kEventTime };

// The identity of this instance, and what the log knows about the others.
//
// librdkafka cannot attach user data to a subscription, so members describe themselves in their
// client id: <application.id>/<process id>/<role>[/ordered][@<application.server>]. The first three
// parts are the transactional id of a stream thread. "/ordered" announces that the thread orders
// repartition topics by event time as soon as all other members do. A role that ends in ".v2"
// announces that it makes claims (TaskClaims).
//
// Threading: thread-safe after open().
class Peers {
 public:
  enum class Claims : std::uint8_t { kNone, kMade };

  // Borrows both.
  Peers(Backend& backend, const AppOptions& options) : backend_(backend), options_(options) {}
  // Also fences the stream threads of earlier runs.
  Status open(const std::string& process_id, RepartitionOrder wanted);

  // False if the backend cannot describe groups. The instance then runs all tasks.
  bool has_groups() const { return has_groups_; }
  const std::string& process_id() const { return process_id_; }
  InstanceInfo local() const { return {process_id_, options_.application_server, true}; }
  static std::string thread_role(std::size_t thread, Claims claims);
  std::string thread_role(std::size_t thread) const { return thread_role(thread, claims_); }
  std::string producer_id(const std::string& role) const;
  GroupOptions member_options(const std::string& role) const;

  // Chooses the wanted order, or kArrival while a member of the group does not announce ordering.
  // Also makes renounce_claims() take effect.
  // Requires: no task of this instance is open.
  Result<RepartitionOrder> agree();
  bool is_ordering() const { return is_ordering_; }
  // Whether agree() would now choose otherwise.
  bool is_outdated() const {
    return (wants_ordering_ && is_ordering_ != all_announce_) || claims_ != wanted_claims_;
  }

  // Whether claims decide about this instance's tasks. They do from the moment at which describe()
  // first sees another instance that makes them.
  bool has_rivals() const { return has_rivals_ && claims_ == Claims::kMade; }
  // For good: the threads take other roles, with which the group decides about all tasks.
  void renounce_claims() { wanted_claims_ = Claims::kNone; }
  // How often describe() has seen a member of the application that makes no claims.
  std::uint64_t sightings_without_claims() const { return sightings_without_claims_; }

  void set_member_id(std::size_t thread, std::string member_id);
  bool has_all_threads(const GroupView& view) const;
  // Whether a view had a thread of another instance, which has not been fenced since.
  bool has_seen_others() const;
  Result<GroupView> describe(const std::string& group);
  // Aborts the transactions of other instances' threads that are not in `view`. A new owner of
  // their tasks would otherwise wait for transaction.timeout.ms.
  Status fence_departed(const GroupView& view);

 private:
  GroupView::Member parse(const GroupMemberDescription& member) const WEIR_REQUIRES(mutex_);
  bool is_thread(const std::string& producer) const;
  bool shows_rival(const GroupView& view) const;

  Backend& backend_;
  const AppOptions& options_;
  bool has_groups_ = false;
  bool wants_ordering_ = false;
  std::atomic<Claims> wanted_claims_ = Claims::kNone;
  std::atomic<Claims> claims_ = Claims::kNone;
  std::atomic<std::uint64_t> sightings_without_claims_ = 0;
  std::atomic<bool> has_rivals_ = false;
  std::atomic<bool> is_ordering_ = false;
  std::atomic<bool> all_announce_ = true;
  std::string process_id_;
  mutable Mutex mutex_;
  std::map<std::size_t, std::string> member_ids_ WEIR_GUARDED_BY(mutex_);  // by thread
  // Producers of other instances that describe() has seen; not every backend can list them.
  std::set<std::string> seen_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::internal
