#include "log/cluster/replica/isr_updater.h"

#include <algorithm>
#include <span>
#include <utility>

namespace weir::log {

void IsrUpdater::review(Replica& replica, MonotonicTime now) {
  std::optional<IsrChange> change = replica.review(replicas_.peers(), now, watermark_);
  if (!change) {
    return;
  }
  unsent_.push_back(*std::move(change));
  if (unsent_.size() == 1) {
    context_.replication.post([this] { send_unsent(); });
  }
}

void IsrUpdater::send_unsent() {
  constexpr std::size_t kChangesMax = 2000;  // in one request
  const std::vector<IsrChange> all = std::exchange(unsent_, {});
  for (std::size_t first = 0; first < all.size(); first += kChangesMax) {
    const auto part = std::span(all).subspan(first, std::min(kChangesMax, all.size() - first));
    const auto changes = std::make_shared<const std::vector<IsrChange>>(part.begin(), part.end());
    controller_.alter_partitions(
        replicas_.broker_epoch(), *changes, {},
        [this, changes](ControllerResult whole, std::vector<ControllerResult> each) {
          context_.replication.post(
              [this, changes, outcome = std::move(whole), results = std::move(each)] {
                on_reply(*changes, outcome, results);
              });
        });
  }
}

void IsrUpdater::on_reply(const std::vector<IsrChange>& changes, const ControllerResult& whole,
                          const std::vector<ControllerResult>& each) {
  const MonotonicTime now = context_.clock.monotonic();
  const bool is_known = whole.ok() && each.size() == changes.size();
  for (std::size_t i = 0; i < changes.size(); ++i) {
    const IsrChange& change = changes[i];
    if (Replica* const replica = replicas_.find_leader({change.topic_id, change.partition.value()},
                                                       change.leader_epoch)) {
      replica->leader()->on_reply(change.partition_epoch,
                                  is_known ? each[i].code : protocol::error::kRequestTimedOut, now);
      review(*replica, now);
    }
  }
}

}  // namespace weir::log
