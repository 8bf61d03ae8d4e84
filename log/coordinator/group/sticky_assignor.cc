#include "log/coordinator/group/assignors.h"

#include <weir/runtime/assert.h>

#include <algorithm>
#include <deque>
#include <utility>

namespace weir::log {
namespace {

// Members and partitions by number, so that the search below touches no text.
class Sticky {
 public:
  Sticky(const PartitionCounts& topics, const std::vector<GroupSubscriber>& members);
  GroupAssignment run();

 private:
  struct Member {
    const GroupSubscriber* who = nullptr;
    std::set<std::size_t> has;   // partitions
    std::set<std::size_t> kept;  // of those: owned before, so they are better left here
  };
  static constexpr std::size_t kNobody = SIZE_MAX;
  // How a member is reached in a search.
  struct Step {
    std::size_t member = kNobody;     // where it comes from
    std::size_t partition = kNobody;  // what moves
  };

  void find_former_owners();
  void keep_equal();
  void keep_all();
  void give_out();
  void balance();
  bool shorten(std::size_t from);
  void keep_most();
  std::size_t count_displaced() const;
  template <class Visit>
  void for_each_step(std::size_t from, const Visit& visit) const;
  std::size_t find_gainful_cycle(std::vector<Step>& back) const;
  void give(std::size_t partition, std::size_t member);
  void move(std::size_t partition, std::size_t from, std::size_t to);
  bool wants(std::size_t member, std::size_t partition) const;
  std::size_t lightest_for(std::size_t partition) const;
  const std::vector<std::size_t>& readers_of(std::size_t partition) const {
    return readers_[topic_of_[partition]];
  }

  std::vector<Member> members_;  // by member id
  std::vector<TopicPartition> partitions_;
  std::map<TopicPartition, std::size_t> index_;
  std::vector<std::vector<std::size_t>> readers_;  // of each topic
  std::vector<std::size_t> topic_of_;              // each partition
  std::vector<std::size_t> former_;                // owner of each partition
  std::vector<bool> given_;
  bool equal_ = true;  // all subscribe to the same
};

Sticky::Sticky(const PartitionCounts& topics, const std::vector<GroupSubscriber>& members) {
  for (const GroupSubscriber& member : members) {
    members_.push_back({&member, {}, {}});
  }
  std::ranges::sort(members_, {}, [](const Member& m) { return m.who->member_id; });
  for (const auto& [topic, count] : topics) {
    std::vector<std::size_t> readers;
    for (std::size_t i = 0; i < members_.size(); ++i) {
      if (members_[i].who->topics.contains(topic)) {
        readers.push_back(i);
      }
    }
    if (readers.empty()) {
      continue;
    }
    equal_ = equal_ && readers.size() == members_.size();
    for (std::int32_t i = 0; i < count; ++i) {
      const TopicPartition name{topic, PartitionId(i)};
      index_[name] = partitions_.size();
      partitions_.push_back(name);
      topic_of_.push_back(readers_.size());
    }
    readers_.push_back(std::move(readers));
  }
  given_.assign(partitions_.size(), false);
  former_.assign(partitions_.size(), kNobody);
  find_former_owners();
}

// The newest generation in which somebody says to own it; when two say so of the same, nobody is
// believed.
void Sticky::find_former_owners() {
  std::vector<std::int32_t> generation(partitions_.size(), INT32_MIN);
  for (std::size_t m = 0; m < members_.size(); ++m) {
    const GroupSubscriber& who = *members_[m].who;
    const std::set<TopicPartition> owned(who.owned.begin(), who.owned.end());
    for (const TopicPartition& name : owned) {
      const auto found = index_.find(name);
      if (found == index_.end()) {
        continue;
      }
      const std::size_t p = found->second;
      if (who.generation > generation[p]) {
        generation[p] = who.generation;
        former_[p] = m;
      } else if (who.generation == generation[p]) {
        former_[p] = kNobody;
      }
    }
  }
  for (std::size_t p = 0; p < partitions_.size(); ++p) {
    if (former_[p] != kNobody && !wants(former_[p], p)) {
      former_[p] = kNobody;
    }
  }
}

bool Sticky::wants(std::size_t member, std::size_t partition) const {
  return std::ranges::binary_search(readers_of(partition), member);
}

void Sticky::give(std::size_t partition, std::size_t member) {
  members_[member].has.insert(partition);
  if (former_[partition] == member) {
    members_[member].kept.insert(partition);
  }
  given_[partition] = true;
}

void Sticky::move(std::size_t partition, std::size_t from, std::size_t to) {
  members_[from].has.erase(partition);
  members_[from].kept.erase(partition);
  give(partition, to);
}

// Everybody may have all: the sizes are known beforehand, `more` members have one more.
void Sticky::keep_equal() {
  const std::size_t least = partitions_.size() / members_.size();
  std::size_t more = partitions_.size() % members_.size();
  std::vector<std::vector<std::size_t>> owned(members_.size());
  for (std::size_t p = 0; p < partitions_.size(); ++p) {
    if (former_[p] != kNobody) {
      owned[former_[p]].push_back(p);
    }
  }
  for (std::size_t m = 0; m < members_.size(); ++m) {
    // Keeping the lowest partition numbers sheds evenly across topics.
    std::ranges::stable_sort(owned[m], {},
                             [this](std::size_t p) { return partitions_[p].partition; });
    std::size_t quota = least;
    if (owned[m].size() > least && more > 0) {
      ++quota;
      --more;
    }
    for (std::size_t i = 0; i < std::min(quota, owned[m].size()); ++i) {
      give(owned[m][i], m);
    }
  }
}

void Sticky::keep_all() {
  for (std::size_t p = 0; p < partitions_.size(); ++p) {
    if (former_[p] != kNobody) {
      give(p, former_[p]);
    }
  }
}

std::size_t Sticky::lightest_for(std::size_t partition) const {
  return *std::ranges::min_element(readers_of(partition), {},
                                   [this](std::size_t m) { return members_[m].has.size(); });
}

// Those with the fewest readers first: the others have more choice.
void Sticky::give_out() {
  std::vector<std::size_t> open;
  for (std::size_t p = 0; p < partitions_.size(); ++p) {
    if (!given_[p]) {
      open.push_back(p);
    }
  }
  std::ranges::stable_sort(open, {}, [this](std::size_t p) { return readers_of(p).size(); });
  for (const std::size_t p : open) {
    give(p, lightest_for(p));
  }
}

// A chain of moves that takes one from `from` and ends at a member with at least two fewer. Without
// such a chain from anybody the assignment is as balanced as can be (Harvey, Ladner, Lovasz, Tamir:
// Semi-matchings for bipartite graphs and load balancing, 2003).
bool Sticky::shorten(std::size_t from) {
  const std::size_t size = members_[from].has.size();
  std::vector<Step> back(members_.size());
  std::vector<bool> seen(members_.size(), false);
  std::deque<std::size_t> queue{from};
  seen[from] = true;
  const auto offer = [&](std::size_t owner, std::size_t partition) {
    for (const std::size_t to : readers_of(partition)) {
      if (!seen[to]) {
        seen[to] = true;
        back[to] = {owner, partition};
        queue.push_back(to);
      }
    }
  };
  while (!queue.empty()) {
    const std::size_t at = queue.front();
    queue.pop_front();
    if (members_[at].has.size() + 2 <= size) {
      for (std::size_t to = at; to != from; to = back[to].member) {
        move(back[to].partition, back[to].member, to);
      }
      return true;
    }
    // What nobody owned before goes first.
    for (const bool kept : {false, true}) {
      for (const std::size_t p : members_[at].has) {
        if (members_[at].kept.contains(p) == kept) {
          offer(at, p);
        }
      }
    }
  }
  return false;
}

void Sticky::balance() {
  // Each chain lowers the sum of squares, so this ends.
  for (bool moved = true; moved;) {
    moved = false;
    for (std::size_t m = 0; m < members_.size(); ++m) {
      while (shorten(m)) {
        moved = true;
      }
    }
  }
}

std::size_t Sticky::count_displaced() const {
  auto displaced = former_.size() - static_cast<std::size_t>(std::ranges::count(former_, kNobody));
  for (const Member& member : members_) {
    displaced -= member.kept.size();
  }
  return displaced;
}

// A move costs 1 if it takes a partition from its former owner, and -1 if it returns one. A step
// without a partition lets two members whose sizes differ by one trade these sizes.
template <class Visit>
void Sticky::for_each_step(std::size_t from, const Visit& visit) const {
  for (const std::size_t p : members_[from].has) {
    const int taken = former_[p] == from ? 1 : 0;
    for (const std::size_t to : readers_of(p)) {
      visit(Step{from, p}, to, former_[p] == to ? taken - 1 : taken);
    }
  }
  for (std::size_t to = 0; to < members_.size(); ++to) {
    if (members_[to].has.size() == members_[from].has.size() + 1) {
      visit(Step{from, kNobody}, to, 0);
    }
  }
}

// A member on a cycle of steps with a negative cost, or kNobody (Bellman-Ford). Either is known
// after at most one pass for each member.
std::size_t Sticky::find_gainful_cycle(std::vector<Step>& back) const {
  back.assign(members_.size(), {});
  std::vector<std::int64_t> costs(members_.size(), 0);
  std::size_t last = kNobody;
  const auto offer = [&](const Step& step, std::size_t to, int cost) {
    if (costs[step.member] + cost < costs[to]) {
      costs[to] = costs[step.member] + cost;
      back[to] = step;
      last = to;
    }
  };
  while (last == kNobody) {
    for (std::size_t from = 0; from < members_.size(); ++from) {
      for_each_step(from, offer);
    }
    if (last == kNobody) {
      break;
    }
    for (std::size_t i = 0; i < members_.size() && last != kNobody; ++i) {
      last = back[last].member;
    }
  }
  return last;
}

// Each generation of a cooperative group then revokes fewer partitions than the one before, even if
// some members miss it. Otherwise the group can rebalance forever.
void Sticky::keep_most() {
  std::vector<Step> back;
  for (std::size_t displaced = count_displaced(); displaced > 0;) {
    const std::size_t first = find_gainful_cycle(back);
    if (first == kNobody) {
      return;
    }
    std::size_t to = first;
    do {
      if (back[to].partition != kNobody) {
        move(back[to].partition, back[to].member, to);
      }
      to = back[to].member;
    } while (to != first);
    const std::size_t before = std::exchange(displaced, count_displaced());
    WEIR_ASSERT(displaced < before);
  }
}

GroupAssignment Sticky::run() {
  if (!members_.empty() && !partitions_.empty()) {
    if (equal_) {
      keep_equal();
      give_out();
    } else {
      keep_all();
      give_out();
      balance();
      keep_most();
    }
  }
  GroupAssignment assignment;
  for (const Member& member : members_) {
    std::vector<TopicPartition>& partitions = assignment[member.who->member_id];
    for (const std::size_t p : member.has) {
      partitions.push_back(partitions_[p]);
    }
  }
  return assignment;
}

}  // namespace

GroupAssignment assign_sticky(const PartitionCounts& topics,
                              const std::vector<GroupSubscriber>& members) {
  return Sticky(topics, members).run();
}

}  // namespace weir::log
