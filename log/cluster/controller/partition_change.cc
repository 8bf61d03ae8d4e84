#include "log/cluster/controller/partition_change.h"

#include "log/format/metadata/history_ids.h"
#include "log/format/metadata/min_isr.h"
#include "log/storage/partition/topic_settings.h"

#include <fmt/format.h>

namespace weir::log::control {

PartitionChange::PartitionChange(ControllerState& state, const TopicImage& topic, PartitionId index)
    : state_(state),
      topic_(topic),
      index_(index),
      before_(state.image().partitions(topic.id)[static_cast<std::size_t>(index.value())]),
      next_(before_) {}

PartitionChange& PartitionChange::set_isr(NodeIds isr) {
  next_.isr = std::move(isr);
  return *this;
}

PartitionChange& PartitionChange::evict(const NodeIds& nodes) {
  evicted_ = nodes;
  return *this;
}

PartitionChange& PartitionChange::remove_from_elr(const NodeIds& nodes) {
  next_.elr = without(std::move(next_.elr), nodes);
  return *this;
}

PartitionChange& PartitionChange::remove_last_known_leader(NodeId node) {
  std::erase(next_.last_known_elr, node);
  return *this;
}

PartitionChange& PartitionChange::assign(NodeIds replicas, NodeIds adding, NodeIds removing) {
  next_.replicas = std::move(replicas);
  next_.adding = std::move(adding);
  next_.removing = std::move(removing);
  return *this;
}

PartitionChange& PartitionChange::elect(ElectionType type) {
  election_ = type;
  return *this;
}

PartitionChange& PartitionChange::raise_epoch() {
  raises_epoch_ = true;
  return *this;
}

void PartitionChange::commit() {
  // A new ISR member can complete a reassignment or relieve an unfit leader. That takes a second
  // record, so that a cleanly elected leader always comes from the preceding ISR or ELR.
  if (write_step() && !without(next_.isr, before_.isr).empty()) {
    PartitionChange(state_, topic_, index_).write_step();
  }
}

bool PartitionChange::write_step() {
  std::erase_if(next_.isr, [this](NodeId node) {
    return !state_.is_active(node) || has_node(evicted_, node);
  });
  complete_reassignment();
  next_.isr = among(std::move(next_.isr), next_.replicas);
  next_.elr.insert(next_.elr.end(), before_.isr.begin(), before_.isr.end());
  next_.elr = among(std::move(next_.elr), next_.replicas);
  if (before_.leader != kNoNode) {
    next_.last_known_elr = {before_.leader};
  }
  next_.last_known_elr = among(std::move(next_.last_known_elr), next_.replicas);

  choose_leader();
  next_.elr = without(std::move(next_.elr), next_.isr);
  if (is_unclean_ || next_.isr.size() >= min_isr_of(topic_.effective_config(), next_)) {
    next_.elr.clear();
  }
  if (next_.leader != kNoNode) {
    next_.last_known_elr.clear();
  }
  if (next_ == before_ && !raises_epoch_) {
    return false;
  }
  // First, so that no node knows the new leader without knowing that offsets may be used again.
  if (is_unclean_) {
    state_.write(new_history_of_topic(topic_));
  }
  state_.write(record());
  check_invariants();
  if (is_unclean_) {
    state_.notify(Notice::Kind::kUncleanElection,
                  fmt::format("unclean leader election: acknowledged records may be lost "
                              "partition={}-{} leader={} old_leader_epoch={} new_leader_epoch={}",
                              topic_.name, index_.value(), next_.leader,
                              before_.leader_epoch.value(), before_.leader_epoch.next().value()));
  }
  return true;
}

void PartitionChange::check_invariants() const {
  const PartitionImage& after =
      state_.image().partitions(topic_.id)[static_cast<std::size_t>(index_.value())];
  WEIR_ASSERT(after.leader == kNoNode ||
              (has_node(after.isr, after.leader) && state_.is_active(after.leader)));
  WEIR_ASSERT(without(after.isr, after.replicas).empty());
  WEIR_ASSERT(among(after.elr, after.isr).empty());
  WEIR_ASSERT(after.partition_epoch > before_.partition_epoch);
  WEIR_ASSERT(after.leader_epoch > before_.leader_epoch ||
              (after.leader_epoch == before_.leader_epoch && after.leader == before_.leader));
}

// KAFKA-15665: every target replica must be in sync, not only the added ones.
void PartitionChange::complete_reassignment() {
  if (!is_being_reassigned(next_)) {
    return;
  }
  NodeIds target = without(next_.replicas, next_.removing);
  if (without(target, among(next_.isr, before_.isr)).empty()) {
    assign(std::move(target), {}, {});
  }
}

void PartitionChange::choose_leader() {
  if (!next_.isr.empty()) {
    next_.leader = best_of(among(next_.isr, before_.isr));
    return;
  }
  next_.leader = best_of(next_.elr);
  if (next_.leader == kNoNode) {
    if (next_.elr.empty()) {
      next_.leader = best_of(next_.last_known_elr);
    }
    if (next_.leader == kNoNode && (election_ == ElectionType::kUnclean ||
                                    allows_unclean_election(topic_.effective_config()))) {
      next_.leader = best_of(next_.replicas);
    }
    is_unclean_ = next_.leader != kNoNode;
  }
  if (next_.leader != kNoNode) {
    next_.isr = {next_.leader};
  }
}

// Fit replicas come first, then the current leader, then the order of the assignment.
NodeId PartitionChange::best_of(const NodeIds& candidates) const {
  NodeId best = kNoNode;
  int best_score = -1;
  for (const NodeId node : next_.replicas) {
    if (!has_node(candidates, node) || !state_.is_active(node) || has_node(evicted_, node)) {
      continue;
    }
    const bool stays = node == before_.leader && election_ != ElectionType::kPreferred;
    const int score = (state_.is_unfit(node, topic_.name, index_) ? 0 : 2) + (stays ? 1 : 0);
    if (score > best_score) {
      best = node;
      best_score = score;
    }
  }
  return best;
}

PartitionChangeMetadataRecord PartitionChange::record() const {
  const auto changed = [this](NodeIds PartitionImage::* list) {
    return next_.*list == before_.*list ? std::nullopt : std::optional(next_.*list);
  };
  PartitionChangeMetadataRecord change{.partition_id = index_,
                                       .topic_id = topic_.id,
                                       .leader = std::nullopt,
                                       .isr = changed(&PartitionImage::isr),
                                       .replicas = changed(&PartitionImage::replicas),
                                       .adding = changed(&PartitionImage::adding),
                                       .removing = changed(&PartitionImage::removing),
                                       .elr = changed(&PartitionImage::elr),
                                       .last_known_elr = changed(&PartitionImage::last_known_elr)};
  // A removed replica deletes its log. The new leader epoch voids what the leader knew about it.
  if (next_.leader != before_.leader || !without(before_.replicas, next_.replicas).empty()) {
    change.leader = next_.leader;
  }
  if (change.replicas) {
    change.directories = directories();
  }
  return change;
}

std::vector<Uuid> PartitionChange::directories() const {
  std::vector<Uuid> all;
  for (const NodeId node : next_.replicas) {
    const auto slot = static_cast<std::size_t>(std::ranges::find(before_.replicas, node) -
                                               before_.replicas.begin());
    if (slot < before_.directories.size()) {
      all.push_back(before_.directories[slot]);
    } else {
      const BrokerImage* registered = state_.image().broker(node);
      all.push_back(registered == nullptr ? Uuid{} : registered->directory);
    }
  }
  return all;
}

}  // namespace weir::log::control
