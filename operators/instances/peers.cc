#include "operators/instances/peers.h"

#include "operators/commit/committer.h"
#include "operators/instances/assignment_record.h"
#include "operators/plan/plan.h"

#include <weir/operators/app_snapshot.h>
#include <weir/operators/internal/member_claims.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::internal {
namespace {

constexpr std::string_view kOrderingAnnouncement = "/ordered";
// Part of the transactional id, because version 0.5 derives that from the client id.
constexpr std::string_view kClaimsAnnouncement = ".v2";

bool lacks_ordering(const GroupView::Member& member) {
  return !member.producer_id.empty() && !member.announces_ordering;
}

}  // namespace

bool makes_claims(std::string_view client_id) {
  std::string_view producer = client_id.substr(0, client_id.find('@'));
  if (producer.ends_with(kOrderingAnnouncement)) {
    producer.remove_suffix(kOrderingAnnouncement.size());
  }
  return producer.ends_with(kClaimsAnnouncement) &&
         producer.substr(producer.rfind('/') + 1).starts_with("thread-");
}

Status Peers::open(const std::string& process_id, RepartitionOrder wanted) {
  wants_ordering_ = wanted == RepartitionOrder::kEventTime;
  process_id_ = process_id;
  const Result<GroupView> view = describe(options_.application_id);
  has_groups_ = view.ok() || view.error().code() != Errc::kUnsupported;
  if (has_groups_) {
    WEIR_TRY(view.status());
    const bool has_topic = is_legal_name(assignment_topic_name(options_.application_id));
    wanted_claims_ = has_topic ? Claims::kMade : Claims::kNone;
  } else {
    process_id_ = "local";  // a successor takes over the transactional ids
  }
  return fence_producers(backend_, [this](const TransactionListing& producer) -> Result<bool> {
    return is_thread(producer.transactional_id) &&
           producer.transactional_id.starts_with(producer_id(""));
  });
}

std::string Peers::thread_role(std::size_t thread, Claims claims) {
  return fmt::format("thread-{}{}", thread, claims == Claims::kMade ? kClaimsAnnouncement : "");
}

// An application id cannot contain a slash, so no other application has this prefix.
std::string Peers::producer_id(const std::string& role) const {
  return fmt::format("{}/{}/{}", options_.application_id, process_id_, role);
}

bool Peers::is_thread(const std::string& producer) const {
  return producer.starts_with(options_.application_id + "/") &&
         producer.substr(producer.rfind('/')).starts_with("/thread-");
}

GroupOptions Peers::member_options(const std::string& role) const {
  GroupOptions member;
  member.client_id = producer_id(role);
  const bool announces = wants_ordering_ && is_thread(member.client_id);
  if (announces) {
    member.client_id += kOrderingAnnouncement;
  }
  if (!options_.application_server.empty()) {
    member.client_id += "@" + options_.application_server;
  }
  if (!options_.group_instance_id.empty()) {
    // Kafka keeps the client id of a static member that is replaced, so this must change with it.
    member.instance_id = options_.group_instance_id + "-" + role + (announces ? "-ordered" : "");
  }
  member.assignors = {"cooperative-sticky"};
  member.session_timeout = std::chrono::milliseconds(options_.session_timeout_ms);
  if (options_.max_poll_interval_ms > 0) {
    member.max_poll_interval = std::chrono::milliseconds(options_.max_poll_interval_ms);
  } else if (!backend_.is_shared()) {
    member.max_poll_interval = std::chrono::milliseconds(INT32_MAX);
  }
  return member;
}

Result<RepartitionOrder> Peers::agree() {
  claims_ = wanted_claims_.load();
  bool orders = wants_ordering_;
  if (wants_ordering_ && has_groups_) {
    WEIR_TRY_ASSIGN(const GroupView view, describe(options_.application_id));
    const auto other = std::ranges::find_if(view.members, lacks_ordering);
    orders = other == view.members.end();
    if (!orders) {
      WEIR_WARN(
          "repartition topics are processed in arrival order until a member that does not order "
          "them has left the group; give it the same program and "
          "weir.repartition.order application={} member={}",
          options_.application_id, other->producer_id);
    }
  }
  is_ordering_ = orders;
  return orders ? RepartitionOrder::kEventTime : RepartitionOrder::kArrival;
}

void Peers::set_member_id(std::size_t thread, std::string member_id) {
  const MutexLock lock(mutex_);
  member_ids_[thread] = std::move(member_id);
}

bool Peers::has_all_threads(const GroupView& view) const {
  const MutexLock lock(mutex_);
  return options_.num_stream_threads == std::ranges::count_if(member_ids_, [&](const auto& thread) {
           return std::ranges::count(view.members, thread.second, &GroupView::Member::member_id) >
                  0;
         });
}

bool Peers::has_seen_others() const {
  const MutexLock lock(mutex_);
  return !seen_.empty();
}

GroupView::Member Peers::parse(const GroupMemberDescription& member) const {
  const std::string& client = member.client_id;
  GroupView::Member parsed{member.member_id, {}, {client, {}, false}};
  if (std::optional<InstanceInfo> instance = instance_of_client(options_.application_id, client)) {
    parsed.instance = *std::move(instance);
    parsed.producer_id = client.substr(0, client.find('@'));
    parsed.announces_ordering = parsed.producer_id.ends_with(kOrderingAnnouncement);
    if (parsed.announces_ordering) {
      parsed.producer_id.resize(parsed.producer_id.size() - kOrderingAnnouncement.size());
    }
    parsed.makes_claims = makes_claims(client);
  }
  // A backend that wraps another one may not pass the client id on.
  const auto is_member = [&](const auto& thread) { return thread.second == member.member_id; };
  if (parsed.instance.id == process_id_ || std::ranges::any_of(member_ids_, is_member)) {
    parsed.instance = local();
  }
  return parsed;
}

// An instance with a copy of the state directory has the same process id.
bool Peers::shows_rival(const GroupView& view) const {
  std::int64_t local = 0;
  for (const GroupView::Member& member : view.members) {
    if (member.makes_claims && !member.instance.is_local) {
      return true;
    }
    local += member.makes_claims ? 1 : 0;
  }
  return view.is_stable && local > options_.num_stream_threads;
}

Result<GroupView> Peers::describe(const std::string& group) {
  const Result<GroupDescription> found = backend_.admin().describe_group(group);
  GroupView view;
  const bool is_of_tasks = group == options_.application_id;
  if (!found.ok() && found.error().code() == Errc::kNotFound) {
    if (is_of_tasks) {
      all_announce_ = true;
    }
    return view;
  }
  WEIR_TRY(found.status());
  view.is_stable = found->state == "Stable";
  const MutexLock lock(mutex_);
  for (const GroupMemberDescription& described : found->members) {
    const GroupView::Member& member = view.members.emplace_back(parse(described));
    for (const TopicPartition& partition : described.partitions) {
      view.owners.emplace(partition, member);
    }
    if (!member.instance.is_local && is_thread(member.producer_id)) {
      seen_.insert(member.producer_id);
    }
  }
  if (is_of_tasks) {
    all_announce_ = std::ranges::none_of(view.members, lacks_ordering);
    if (view.has_member_without_claims()) {
      ++sightings_without_claims_;
    }
    if (claims_ == Claims::kMade && shows_rival(view)) {
      has_rivals_ = true;
    }
  }
  return view;
}

// A thread that is fenced although it has just rejoined replaces its producer and loses nothing.
Status Peers::fence_departed(const GroupView& view) {
  const auto has_departed = [&](const std::string& producer) {
    return is_thread(producer) && !producer.starts_with(producer_id("")) &&
           std::ranges::count(view.members, producer, &GroupView::Member::producer_id) == 0;
  };
  std::vector<std::string> departed;
  {
    const MutexLock lock(mutex_);
    std::ranges::copy_if(seen_, std::back_inserter(departed), has_departed);
  }
  for (const std::string& producer : departed) {
    WEIR_TRY(fence_producer(backend_, producer));
    const MutexLock lock(mutex_);
    seen_.erase(producer);
  }
  return fence_producers(backend_, [&](const TransactionListing& producer) -> Result<bool> {
    return producer.is_open && has_departed(producer.transactional_id);
  });
}

}  // namespace weir::internal

std::optional<weir::InstanceInfo> weir::instance_of_client(std::string_view application_id,
                                                           std::string_view client_id) {
  if (!client_id.starts_with(std::string(application_id) + "/")) {
    return std::nullopt;
  }
  const std::string_view rest = client_id.substr(application_id.size() + 1);
  const std::size_t at = rest.find('@');
  return InstanceInfo{std::string(rest.substr(0, rest.find('/'))),
                      std::string(at == std::string_view::npos ? "" : rest.substr(at + 1)), false};
}
