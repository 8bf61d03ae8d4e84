#include "log/server/broker/share_sessions.h"

#include <fmt/format.h>

#include <vector>

namespace weir::log::broker {

void ShareSession::close() {
  const MutexLock lock(mutex);
  is_closed = true;
  for (const auto& [partition, slot] : std::exchange(slots, {})) {
    if (slot.leader != nullptr) {
      slot.leader->release_all(holder);
    }
  }
}

ShareSessions::Found ShareSessions::use(const Name& name, std::int32_t epoch,
                                        const Session& connection) {
  const MutexLock lock(mutex_);
  auto found = entries_.find(name);
  if (epoch == kOpenEpoch) {
    if (found == entries_.end() && entries_.size() >= sessions_max_) {
      return {{error::kShareSessionLimitReached,
               fmt::format("this node has {} share sessions; close unused consumers, or raise "
                           "group.share.max.share.sessions",
                           entries_.size())}};
    }
    if (found == entries_.end()) {
      last_holder_ = last_holder_.next();
      found = entries_.emplace(name, Entry{std::make_shared<ShareSession>(last_holder_)}).first;
    }
    found->second.connection = &connection;
    found->second.next_epoch = 1;
    return {{}, found->second.session};
  }
  if (found == entries_.end()) {
    return {{error::kShareSessionNotFound, "the member has no share session; open one"}};
  }
  if (epoch == kCloseEpoch) {
    return {{}, std::move(entries_.extract(found).mapped().session)};
  }
  Entry& entry = found->second;
  if (epoch != entry.next_epoch) {
    return {{error::kInvalidShareSessionEpoch,
             fmt::format("the share session expects epoch {}, not {}; open it again",
                         entry.next_epoch, epoch)}};
  }
  entry.next_epoch = epoch == INT32_MAX ? 1 : epoch + 1;
  return {{}, entry.session};
}

void ShareSessions::close_all_of(const Session& connection) {
  std::vector<std::shared_ptr<ShareSession>> ended;
  {
    const MutexLock lock(mutex_);
    std::erase_if(entries_, [&](const auto& item) {
      const bool ends = item.second.connection == &connection;
      if (ends) {
        ended.push_back(item.second.session);
      }
      return ends;
    });
  }
  for (const std::shared_ptr<ShareSession>& session : ended) {
    session->close();
  }
}

std::shared_ptr<SharePartitionLeader> ShareLeaders::find(const ShareKey& key, LeaderEpoch epoch) {
  const MutexLock lock(mutex_);
  if (leaders_.size() >= prunes_at_) {
    std::erase_if(leaders_, [](const auto& item) { return item.second.expired(); });
    prunes_at_ = 2 * leaders_.size() + 64;
  }
  std::weak_ptr<SharePartitionLeader>& known = leaders_[key];
  std::shared_ptr<SharePartitionLeader> leader = known.lock();
  if (leader == nullptr || leader->epoch() < epoch) {
    leader = std::make_shared<SharePartitionLeader>(store_, key, epoch);
    known = leader;
  }
  return leader->epoch() == epoch ? leader : nullptr;
}

}  // namespace weir::log::broker
