#include "operators/session/session_producer.h"

#include "operators/session/output_queue.h"

#include <algorithm>

namespace weir::internal {

SessionProducer::SessionProducer(Backend& log, Group& group, SessionShared& shared)
    : log_(log),
      group_(group),
      topics_(shared.topics),
      options_(shared.options),
      plans_owner_(plans_owner_of(shared.options, shared.host)),
      departed_(log, options_) {
  if (has_configured_id()) {
    stable_id_ = options_.transactional_id;
  } else if (log.is_shared() && !shared.host.process_id.empty()) {
    stable_id_ = DepartedProducers::process_id_prefix(options_.group) + shared.host.process_id;
  }
}

bool SessionProducer::has_configured_id() const {
  return is_exactly_once(options_) && !options_.transactional_id.empty();
}

std::string SessionProducer::exactly_once_id() const {
  return options_.transactional_id.empty() ? options_.group + "-sessions"
                                           : options_.transactional_id;
}

Status SessionProducer::start() {
  observe_members();  // a dead one is gone when the first assignment arrives
  if (!stable_id_.empty()) {
    return open(stable_id_);
  }
  if (is_exactly_once(options_) && !log_.is_shared() && open_id_.empty()) {
    // Aborts what version 0.1 left open, and fails early on a log without transactions.
    WEIR_TRY(open(exactly_once_id()));
    discard();
  }
  return {};
}

Status SessionProducer::open(const std::string& transactional_id) {
  if (is_open() && transactional_id == open_id_) {
    return {};
  }
  const SinkOptions producer{.client_id = options_.group,
                             .checks_timestamps = false,  // SessionTopics has checked them
                             .transactional_id = transactional_id,
                             .transaction_timeout = options_.transaction_timeout};
  WEIR_TRY_ASSIGN(committer_, Committer::open(log_, group_,
                                              {.producer = producer,
                                               .requires_transactions = is_exactly_once(options_),
                                               .plans_owner = plans_owner_,
                                               .replication_factor = options_.replication_factor}));
  open_id_ = transactional_id;
  handles_.clear();
  outputs_.clear();
  return {};
}

std::size_t SessionProducer::observe_members() {
  if (!log_.is_shared()) {
    return 0;
  }
  const Result<GroupDescription> group = log_.admin().describe_group(options_.group);
  if (!group.ok()) {
    return 0;  // the transactions of members that are missed end by their timeout
  }
  departed_.observe(*group);
  return group->members.size();
}

Result<bool> SessionProducer::follow_generation() {
  const GroupMetadata member = group_.metadata();
  const bool is_same_member = member.member_id == followed_.member_id;
  if (is_open() && is_same_member && member.generation == followed_.generation) {
    return false;
  }
  const std::size_t members = observe_members();
  // While this process was not a member, the others may have fenced it as a departed one.
  const bool was_absent = !is_same_member && (members > 1 || !followed_.member_id.empty());
  if (was_absent && log_.is_shared() && !has_configured_id()) {
    discard();
  }
  WEIR_TRY(open(stable_id_.empty()
                    ? DepartedProducers::member_id_prefix(options_.group) + member.member_id
                    : stable_id_));
  WEIR_TRY(fence_listed());
  followed_ = member;
  outputs_.clear();  // the previous owner of a partition may have seen them grow
  return true;
}

void SessionProducer::fence_departed() {
  // The others have configured ids too, which only their own restart may fence.
  if (!has_configured_id()) {
    departed_.fence(open_id_);
  }
}

Status SessionProducer::fence_listed() {
  const std::string prefix = DepartedProducers::member_id_prefix(options_.group);
  return fence_producers(log_, [&](const TransactionListing& producer) -> Result<bool> {
    const bool is_of_other_guarantee =
        !is_exactly_once(options_) && producer.transactional_id == exactly_once_id();
    if (!producer.is_open ||
        (!is_of_other_guarantee && !producer.transactional_id.starts_with(prefix))) {
      return false;
    }
    WEIR_TRY_ASSIGN(const GroupDescription group, log_.admin().describe_group(options_.group));
    if (is_of_other_guarantee) {
      return group.members.size() == 1;
    }
    return std::ranges::none_of(group.members, [&](const GroupMemberDescription& member) {
      return prefix + member.member_id == producer.transactional_id;
    });
  });
}

Status SessionProducer::send(const OutputRecord& output) {
  if (!output.session_hash.has_value()) {
    WEIR_TRY_ASSIGN(const SinkTopic topic, handle(output.topic, output.partition));
    const RecordRef record = output.ref();
    return committer_->send(topic, output.partition, {&record, 1});
  }
  auto found = outputs_.find(output.topic);
  if (found == outputs_.end()) {
    WEIR_TRY_ASSIGN(const KeyedTopic opened,
                    KeyedTopic::open(*committer_, topics_.name(output.topic)));
    found = outputs_.emplace(output.topic, opened).first;
  }
  return send_output(*committer_, found->second, output);
}

Result<SinkTopic> SessionProducer::handle(SinkTopic topic, PartitionId partition) {
  if (topic >= handles_.size()) {
    handles_.resize(topic + 1);
  }
  if (partition.value() >= handles_[topic].partitions) {
    WEIR_TRY_ASSIGN(handles_[topic], committer_->open_topic(topics_.name(topic)));
  }
  return handles_[topic].handle;
}

Result<SinkTopic> SessionProducer::handle(const TopicPartition& partition) {
  WEIR_TRY_ASSIGN(const SinkTopicInfo topic, topics_.open(partition.topic));
  return handle(topic.handle, partition.partition);
}

}  // namespace weir::internal
