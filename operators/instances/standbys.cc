#include "operators/instances/standbys.h"

#include <weir/state/checkpoint_validity.h>

#include <algorithm>
#include <chrono>

namespace weir::internal {
namespace {

// Without it, the position of an idle standby would outlive delete.retention.ms.
constexpr Duration kRevalidationInterval = std::chrono::hours(1);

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
  if (ids == ids_ && clock_.monotonic() - began_ < kRevalidationInterval) {
    return {};
  }
  release();
  return discard_on_error(begin(ids));
}

Status Standbys::begin(const std::set<StorePool::Id>& ids) {
  began_ = clock_.monotonic();
  for (const StorePool::Id& id : ids) {
    WEIR_TRY_ASSIGN(StoreLifecycle * store, pool_.acquire(id));
    if (store != nullptr) {
      ids_.insert(id);
      stores_.push_back(store);
      WEIR_TRY(clear_if_changelog_lost(*store, backend_.admin(), clock_.now()));
    }
  }
  return restorer_.emplace(Restorer::Mode::kFollow).begin(backend_, stores_);
}

Status Standbys::step(Duration timeout) {
  if (std::ranges::any_of(stores_, [this](const auto* store) { return pool_.is_wanted(*store); })) {
    release();
    return {};
  }
  return discard_on_error(apply(timeout));
}

Status Standbys::apply(Duration timeout) {
  WEIR_TRY(restorer_->step(timeout));
  for (std::size_t i = 0; i < stores_.size(); ++i) {
    pool_.report(*stores_[i], restorer_->tail(i), true);
    WEIR_TRY(stores_[i]->maybe_checkpoint());
  }
  return {};
}

Status Standbys::discard_on_error(Status status) {
  if (!status.ok()) {
    for (const StoreLifecycle* store : std::exchange(stores_, {})) {
      pool_.discard(*store);
    }
    release();
  }
  return status;
}

void Standbys::release() {
  for (const StoreLifecycle* store : std::exchange(stores_, {})) {
    pool_.release(*store);
  }
  restorer_.reset();
  ids_.clear();
}

}  // namespace weir::internal
