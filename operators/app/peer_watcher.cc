#include "operators/app/peer_watcher.h"

#include "operators/plan/record_path.h"

#include <weir/operators/internal/session_families.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/murmur2.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

namespace weir::internal {
namespace {

constexpr Duration kPeerRefreshInterval = std::chrono::milliseconds(500);
// Stream threads tell of each rebalance, so only the commits of others are noticed this late.
constexpr Duration kPeerIdlePauseMax = std::chrono::seconds(10);
constexpr Duration kWatcherPollInterval = std::chrono::milliseconds(100);

// The inputs of a store have equally many partitions, so the first by name is the lead topic.
TopicPartition lead_of(const RecordedState& state, PartitionId partition, const GroupView& view) {
  const std::string input = std::ranges::min(state.sources);
  const TopicPartition substitute{
      state.is_lanes ? families_topic_of(state.group, input) : tasks_topic_name(state.group, input),
      partition};
  return view.owner(substitute) == nullptr ? TopicPartition{input, partition} : substitute;
}

// A store that no guard watches, such as a processor's beside a table, follows the task's input.
PlacementGuard* guard_of_store(const AppCore& core, const SubTopology& part,
                               const std::string& store) {
  const std::string changelog =
      internal_topic_name(core.options().application_id, changelog_name(store));
  for (const std::string& topic : part.source_topics) {
    PlacementGuard* guard = core.guard_of(topic);
    if (guard != nullptr && (guard->scope().topics.size() == part.source_topics.size() ||
                             std::ranges::count(guard->scope().changelogs, changelog,
                                                &PlacementScope::Changelog::topic) > 0)) {
      return guard;
    }
  }
  return nullptr;
}

// The stores of processors, and those behind assume_partitioned().
std::set<std::string> stores_with_chosen_keys(const Plan& plan) {
  std::set<std::string> stores = stores_behind_claims(plan);
  for (const PlanNode& node : plan.nodes) {
    if (node.op == Operator::kProcessor) {
      stores.insert(node.stores.begin(), node.stores.end());
    }
  }
  return stores;
}

std::string checkpoint_name(const StorePool::Id& id) {
  return fmt::format("{}-{}", id.first, id.second.value());
}

std::vector<TopicPartition> sampled_inputs(const AppCore& core) {
  std::vector<TopicPartition> partitions;
  for (const SampleBoard& board : core.sample_boards()) {
    const std::shared_ptr<const ThreadSample> sample = board.latest();
    for (const TaskSnapshot& task : sample->tasks) {
      std::ranges::transform(task.inputs, std::back_inserter(partitions),
                             &InputSnapshot::partition);
    }
  }
  return partitions;
}

}  // namespace

PeerWatcher::PeerWatcher(AppCore& core, StoreRegistry& registry, RunRecorder& recorder)
    : core_(core),
      registry_(registry),
      recorder_(recorder),
      standbys_(core.backend(), core.stores(), core.environment().clock) {
  const std::set<std::string> chosen = stores_with_chosen_keys(core.plan());
  for (const SubTopology& part : core.plan().sub_topologies) {
    for (const std::string& store : part.stores) {
      if (chosen.contains(store)) {
        registry.doubt_keys(store);
      }
      if (PlacementGuard* guard = guard_of_store(core, part, store)) {
        registry.set_locator(store, [guard](ByteView key) { return guard->locate(key); });
      }
    }
  }
}

PeerWatcher::~PeerWatcher() {
  for (const SubTopology& part : core_.plan().sub_topologies) {
    for (const std::string& store : part.stores) {
      registry_.set_locator(store, nullptr);
    }
  }
}

void PeerWatcher::step(Duration timeout) {
  if (is_stopped_) {
    return;
  }
  timeout = core_.options().manual_stepping ? Duration::zero() : kWatcherPollInterval;
  const std::size_t slot = core_.watcher_slot();
  AppCore::Directive directive = core_.directive(slot, assignment_.generation);
  if (directive.stop) {
    standbys_.release();
    if (core_.state() == AppState::kError) {
      recorder_.finish();
    }
    if (!directive.abort && core_.now() < directive.deadline) {
      core_.stores().retire_all().ignore("the next start reads more of the changelogs");
    }
    is_stopped_ = true;
    core_.stopped(slot, {});
    return;
  }
  if (directive.generation != assignment_.generation) {
    standbys_.release();
    if (!directive.assignment.has_value()) {
      core_.released(slot, directive.generation);
      core_.wait_for_news(timeout);
      return;
    }
    assignment_ = std::move(*directive.assignment);
    members_.clear();
    followed_.clear();
    states_.reset();
    core_.running(slot, assignment_.generation);
  }
  if (const Status done = run(timeout); !done.ok()) {
    WEIR_WARN("cannot follow the other instances; retrying application={} error=\"{}\"",
              core_.options().application_id, done.error().to_string());
  }
}

Status PeerWatcher::run(Duration timeout) {
  if (core_.input_ends().is_due() && !core_.may_skip_check(ends_read_at_, kPeerIdlePauseMax)) {
    ends_read_at_ = core_.now();
    core_.input_ends().refresh(core_.backend().admin(), sampled_inputs(core_));
  }
  const std::uint64_t version = core_.board().version();
  const bool has_decided = std::exchange(board_version_, version) != version;
  if (core_.now() >= next_report_) {
    next_report_ = core_.now() + kWatcherPollInterval;
    report_states();
  }
  if (core_.peers().has_groups() &&
      (has_decided ||
       (core_.now() >= next_refresh_ && !core_.may_skip_check(refreshed_at_, kPeerIdlePauseMax)))) {
    refreshed_at_ = core_.now();
    next_refresh_ = refreshed_at_ + kPeerRefreshInterval;
    const Result<std::set<std::string>> instances = refresh();
    recorder_.observe(instances.ok() ? std::optional(*instances) : std::nullopt);
    WEIR_TRY(instances.status());
  }
  if (standbys_.empty()) {
    core_.wait_for_news(timeout);
    return {};
  }
  return standbys_.step(timeout);
}

Result<std::set<std::string>> PeerWatcher::refresh() {
  const std::string& application = core_.options().application_id;
  std::map<std::string, std::size_t> slots{{application, 0}};
  for (std::size_t i = 0; i < core_.lanes().size(); ++i) {
    const NodeId node = *core_.plan().sub_topologies[core_.lanes()[i]].lanes;
    slots[lanes_group(application, core_.plan().nodes[node])] = core_.first_lanes_slot() + i;
  }
  std::set<std::string> instances;
  for (const auto& [group, slot] : slots) {
    WEIR_TRY_ASSIGN(const GroupView view, core_.describe_tasks(group));
    for (const GroupView::Member& member : view.members) {
      instances.insert(member.instance.id);
    }
    if (!view.is_stable) {
      if (!view.members.empty()) {
        core_.note_activity();
      }
      continue;
    }
    for (const RecordedState& state : core_.states()) {
      if (state.group == group) {
        publish_owners(state, view);
      }
    }
    WEIR_TRY(publish_offsets(group, view, slot));
    if (group == application) {
      check_leads(view);
      WEIR_TRY(place_stores(view));
    }
  }
  return instances;
}

// A growth moves no task, because the assignor is sticky. Later it would balance partitions that stand
// for no task, so the instances change to the tasks topic when tasks have to move anyway.
void PeerWatcher::check_leads(const GroupView& view) {
  std::set<std::string> members;
  for (const GroupView::Member& member : view.members) {
    members.insert(member.member_id);
  }
  const std::set<std::string> before = std::exchange(members_, members);
  const bool has_changed =
      !before.empty() && before != members && core_.options().group_instance_id.empty();
  for (const TaskSpec& task : assignment_.tasks) {
    for (const TopicPartition& input : task.inputs) {
      const std::optional<InputGrowth::Topic> topic = core_.growth().find(input.topic);
      if (!topic.has_value() || topic->partitions == topic->families) {
        continue;
      }
      const TopicPartition substitute{tasks_topic_name(core_.options().application_id, input.topic),
                                      input.partition};
      if (task.lead == input && is_legal_name(substitute.topic) &&
          (has_changed || view.owner(substitute) != nullptr)) {
        core_.request_rebalance();
        return;
      }
    }
  }
}

Status PeerWatcher::publish_offsets(const std::string& group, const GroupView& view,
                                    std::size_t slot) {
  // Lanes publish only their own commits, and may take over a partition that has nothing left.
  if (view.is_local() && slot == 0) {
    return {};
  }
  // The offsets grow with the group, so that an instance reads the same amount at any size.
  MonotonicTime& due = next_offsets_[slot];
  if (!view.is_local() && core_.now() < due && !core_.needs_peer_commits()) {
    return {};
  }
  due = core_.now() + (kPeerRefreshInterval * (std::ssize(view.members) - 1));
  WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> offsets,
                  core_.backend().admin().group_offsets(group));
  if (core_.commits().advance(offsets, slot)) {
    core_.note_activity();
  }
  return {};
}

void PeerWatcher::publish_owners(const RecordedState& state, const GroupView& view) {
  std::map<std::int32_t, std::string> owners;
  for (std::int32_t p = 0; p < state.tasks; ++p) {
    if (const TopicPartition lead = lead_of(state, PartitionId(p), view); view.is_remote(lead)) {
      const InstanceInfo& owner = view.runner(lead)->instance;
      owners[p] = owner.server.empty() ? owner.id : owner.server;
    }
  }
  registry_.set_remote(state.name, state.tasks, std::move(owners));
}

Status PeerWatcher::place_stores(const GroupView& view) {
  std::set<StorePool::Id> followed;
  std::map<StorePool::Id, MonotonicTime> moved;
  const std::shared_ptr<const TaskClaims::Outlook> outlook = core_.board().outlook();
  for (const TaskSpec& task : assignment_.tasks) {
    if (outlook != nullptr && outlook->granted.contains(task.id)) {
      continue;
    }
    const bool is_remote = view.is_remote(task.lead);
    const bool is_standby =
        is_remote &&
        ((outlook != nullptr && outlook->warm_ups.contains(task.id)) ||
         std::ranges::any_of(view.standbys(task.lead, core_.options().num_standby_replicas),
                             &InstanceInfo::is_local));
    for (const std::string& name : core_.plan().sub_topologies[task.id.sub_topology].stores) {
      const StorePool::Id id{name, task.id.partition};
      // A task that is between two owners may be given to this instance for its standby.
      if (is_standby || (!is_remote && outlook != nullptr && followed_.contains(id))) {
        followed.insert(id);
      } else if (is_remote) {
        moved.insert(*moved_at_.try_emplace(id, core_.now()).first);
      }
    }
  }
  moved_at_ = std::move(moved);
  followed_ = std::move(followed);
  WEIR_TRY(standbys_.follow(followed_));
  for (const auto& [id, time] : moved_at_) {
    WEIR_TRY(clean_up(id, time));
  }
  return {};
}

void PeerWatcher::report_states() {
  if (!core_.peers().has_rivals()) {
    return;
  }
  std::set<std::string> stored;
  if (state::CheckpointDatabase* const database = core_.directory().database()) {
    if (const Result<std::vector<std::string>> names = database->list_stores(); names.ok()) {
      stored.insert(names->begin(), names->end());
    }
  }
  std::map<TaskId, LocalState> states;
  for (const TaskSpec& task : assignment_.tasks) {
    LocalState least = task.has_state ? LocalState::kCurrent : LocalState::kNone;
    for (const std::string& name : core_.plan().sub_topologies[task.id.sub_topology].stores) {
      const StorePool::Id id{name, task.id.partition};
      if (!standbys_.is_current(id)) {
        const bool is_stored = followed_.contains(id) || stored.contains(checkpoint_name(id));
        least = std::min(least, is_stored ? LocalState::kStale : LocalState::kNone);
      }
    }
    if (least != LocalState::kNone) {
      states.emplace(task.id, least);
    }
  }
  if (std::exchange(states_, states) != states) {
    core_.board().change([&](AssignmentBoard::State& state) { state.claims.set_states(states); });
  }
}

// Frees the memory immediately and the disk after state.cleanup.delay.ms.
Status PeerWatcher::clean_up(const StorePool::Id& id, MonotonicTime moved_at) {
  const auto age = std::chrono::duration_cast<std::chrono::milliseconds>(core_.now() - moved_at);
  state::CheckpointDatabase* const database = core_.directory().database();
  if (database == nullptr || age.count() < core_.options().state_cleanup_delay_ms) {
    return core_.stores().retire(id);
  }
  return core_.stores().retire(id,
                               [&] { return database->drop_store_partition(checkpoint_name(id)); });
}

Result<KeyLocation> locate_key(AppCore& core, const StoreRegistry& registry, std::string_view store,
                               ByteView key) {
  const std::vector<RecordedState> states = core.states();
  const auto state = std::ranges::find(states, store, &RecordedState::name);
  if (state == states.end()) {
    return Error(Errc::kNotFound,
                 fmt::format("application {} has not been started or has no partitioned store {}",
                             core.options().application_id, store));
  }
  Error unassigned(
      Errc::kTimedOut,
      fmt::format("the key has no owner in store {}: the group is rebalancing or an input topic "
                  "does not exist; retry",
                  store));
  if (state->tasks == 0) {
    return unassigned;
  }
  const std::optional<PartitionId> home = registry.locate(state->name, key, state->tasks);
  const PartitionId partition = home.value_or(partition_for_key(key, state->tasks));
  if (!core.peers().has_groups()) {
    return KeyLocation{partition, core.peers().local(), {}};
  }
  WEIR_TRY_ASSIGN(const GroupView view, core.describe_tasks(state->group));
  const TopicPartition lead = lead_of(*state, partition, view);
  if (!view.is_stable || view.runner(lead) == nullptr) {
    return unassigned;
  }
  if (!home.has_value() && !view.is_local()) {
    return Error(
        Errc::kUnavailable,
        fmt::format("the key can be in any partition of store {}, whose partitioner is not "
                    "known; query each instance",
                    store));
  }
  return KeyLocation{
      lead.partition, view.runner(lead)->instance,
      view.standbys(lead, state->is_lanes ? 0 : core.options().num_standby_replicas)};
}

}  // namespace weir::internal
