#include "operators/instances/standbys.h"

#include <weir/state/checkpoint_validity.h>

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

namespace weir::internal {
namespace {

// Without it, the position of an idle standby would outlive delete.retention.ms.
constexpr Duration kRevalidationInterval = std::chrono::hours(1);
// A standby is current after a round that is this short, and until one takes that long.
constexpr Duration kCurrentRoundMax = std::chrono::seconds(1);
constexpr Duration kStaleRoundMin = std::chrono::seconds(5);

// Only the active task may write a lost changelog back.
Status clear_if_changelog_lost(StoreLifecycle& store, Admin& admin, Timestamp now) {
  const std::optional<state::StorePosition> position = store.store().position();
  WEIR_TRY_ASSIGN(const state::ChangelogFacts facts,
                  state::changelog_facts(admin, store.changelog(), position, false, now));
  if (!facts.exists) {
    return Error(Errc::kUnknownTopic, "changelog " + store.changelog().topic + " does not exist");
  }
  const state::CheckpointVerdict verdict = state::judge_checkpoint(position, facts).verdict;
  return verdict == state::CheckpointVerdict::kChangelogLost ? store.store().clear() : Status();
}

}  // namespace

Status Standbys::follow(const std::set<StorePool::Id>& ids) {
  if (clock_.monotonic() - began_ >= kRevalidationInterval) {
    release();
  }
  release_if([&](const StorePool::Id& id, const StoreLifecycle&) { return !ids.contains(id); });
  return discard_on_error(add(ids));
}

Status Standbys::add(const std::set<StorePool::Id>& ids) {
  std::vector<StoreLifecycle*> added;
  for (const StorePool::Id& id : ids) {
    if (followed_.contains(id)) {
      continue;
    }
    WEIR_TRY_ASSIGN(StoreLifecycle * store, pool_.acquire(id));
    if (store != nullptr) {
      followed_[id].store = store;
      added.push_back(store);
      WEIR_TRY(clear_if_changelog_lost(*store, backend_.admin(), clock_.now()));
    }
  }
  if (added.empty()) {
    return {};
  }
  if (!restorer_.has_value()) {
    restorer_.emplace(Restorer::Mode::kFollow);
    began_ = clock_.monotonic();
  }
  return restorer_->begin(backend_, added);
}

Status Standbys::step(Duration timeout) {
  release_if(
      [this](const StorePool::Id&, const StoreLifecycle& store) { return pool_.is_wanted(store); });
  return empty() ? Status() : discard_on_error(apply(timeout));
}

Status Standbys::apply(Duration timeout) {
  WEIR_TRY(restorer_->step(timeout));
  const MonotonicTime now = clock_.monotonic();
  for (auto& [id, followed] : followed_) {
    const StoreLifecycle::Tail& tail = restorer_->tail(*followed.store);
    const Duration round = now - followed.round_began;
    if (tail.start.next_offset >= followed.round_end) {
      followed.is_current =
          followed.is_current || (followed.round_end != kNoOffset && round <= kCurrentRoundMax);
      followed.round_end = tail.end;
      followed.round_began = now;
    } else if (round >= kStaleRoundMin) {
      followed.is_current = false;
    }
    pool_.report(*followed.store, tail, true);
    WEIR_TRY(followed.store->maybe_checkpoint());
  }
  return {};
}

bool Standbys::is_current(const StorePool::Id& id) const {
  const auto found = followed_.find(id);
  return found != followed_.end() && found->second.is_current;
}

Status Standbys::discard_on_error(Status status) {
  if (!status.ok()) {
    restorer_.reset();
    for (const auto& [id, followed] : std::exchange(followed_, {})) {
      pool_.discard(*followed.store);
    }
  }
  return status;
}

void Standbys::release_if(
    const std::function<bool(const StorePool::Id&, const StoreLifecycle&)>& ends) {
  std::erase_if(followed_, [&](const auto& entry) {
    const StoreLifecycle& store = *entry.second.store;
    if (!ends(entry.first, store)) {
      return false;
    }
    restorer_->remove(store);
    pool_.release(store);
    return true;
  });
  if (empty()) {
    restorer_.reset();
  }
}

void Standbys::release() {
  release_if([](const StorePool::Id&, const StoreLifecycle&) { return true; });
}

}  // namespace weir::internal
