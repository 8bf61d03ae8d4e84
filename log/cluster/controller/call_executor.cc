#include "log/cluster/controller/call_executor.h"

#include "log/cluster/controller/partition_control.h"
#include "log/cluster/controller/reassignment.h"
#include "log/cluster/controller/topic_control.h"
#include "log/format/metadata/setting_changes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace weir::log::control {
namespace {

using protocol::ControllerAnswer;

ControllerAnswer answer_of(ControllerResult result) {
  ControllerAnswer answer;
  answer.code = result.code;
  answer.message = std::move(result.message);
  return answer;
}

ControllerAnswer deferral(std::string reason) {
  ControllerAnswer answer = answer_of({error::kRequestTimedOut, std::move(reason)});
  answer.is_deferred = true;
  return answer;
}

template <class Item, class Execute>
ControllerAnswer answer_each(const std::vector<Item>& items, const Execute& execute) {
  if (items.size() > kItemsPerCallMax) {
    return answer_of({error::kInvalidRequest,
                      fmt::format("the request names {} partitions; name at most {} at a time",
                                  items.size(), kItemsPerCallMax)});
  }
  ControllerAnswer answer;
  for (const Item& item : items) {
    ControllerResult result = execute(item);
    answer.each.push_back({result.code, std::move(result.message)});
  }
  return answer;
}

template <class Setting>
TopicConfig config_from(const std::vector<Setting>& settings) {
  TopicConfig config;
  for (const Setting& setting : settings) {
    config[setting.name] = setting.value;
  }
  return config;
}

template <class Listed>
std::vector<NodeIds> assignment_from(const std::vector<Listed>& partitions) {
  std::vector<NodeIds> assignment;
  assignment.reserve(partitions.size());
  for (const Listed& partition : partitions) {
    assignment.push_back(partition.replicas);
  }
  return assignment;
}

struct Execution {
  ClusterController& active;
  ControllerState& state;
  Quorum& quorum;
  NodeId sender;
  const protocol::ControllerCall& call;
  CallFlags flags;
  MonotonicTime now;

  template <class Body, class... Others>
  ControllerAnswer dispatch() const {
    if (call.type == Body::kInfo.key) {
      protocol::WireReader in({{}, call.body.data}, 0, true, protocol::WireMode::kRecord);
      Body body;
      in.read(body);
      return in.status().ok() ? run(body)
                              : answer_of({error::kInvalidRequest, "the request is malformed"});
    }
    if constexpr (sizeof...(Others) > 0) {
      return dispatch<Others...>();
    } else {
      return answer_of({error::kUnsupportedVersion,
                        fmt::format("the controller does not know request type {}; upgrade all "
                                    "nodes",
                                    call.type)});
    }
  }

  // Partitions that are placed while the cluster starts would miss the slower nodes.
  template <class Create>
  ControllerAnswer when_voters_started(const Create& create) const {
    const NodeIds starting = active.brokers().starting_voters();
    if (call.may_wait && !starting.empty()) {
      return deferral(fmt::format("the nodes {} are still starting", fmt::join(starting, ",")));
    }
    return answer_of(create());
  }

  ControllerAnswer run(const protocol::CreateTopicCall& body) const {
    return when_voters_started([&] {
      return create_topic(
          state, {body.name, body.partitions, config_from(body.config), body.replication_factor},
          body.topic_id, assignment_from(body.assignment), flags);
    });
  }

  ControllerAnswer run(const protocol::CreateInternalTopicCall& body) const {
    return when_voters_started(
        [&] { return create_internal_topic(state, body.name, body.topic_id, flags); });
  }

  ControllerAnswer run(const protocol::GrowTopicCall& body) const {
    return when_voters_started([&] {
      return grow_topic(state, body.name, body.partitions, assignment_from(body.assignment), flags);
    });
  }

  ControllerAnswer run(const protocol::DeleteTopicCall& body) const {
    return answer_of(delete_topic(state, body.topic_id, flags));
  }

  ControllerAnswer run(const protocol::AlterTopicCall& body) const {
    return answer_of(alter_topic(state, body.name, config_from(body.set), body.remove, flags));
  }

  ControllerAnswer run(const protocol::ChangeAclsCall& body) const {
    std::vector<Acl> acls;
    acls.reserve(body.acls.size());
    for (const auto& acl : body.acls) {
      acls.push_back({acl.resource_type, acl.resource_name, acl.pattern_type, acl.principal,
                      acl.host, acl.operation, acl.permission_type});
    }
    const AclImage& present = state.image().acls();
    if (body.deletes) {
      return answer_of(state.write_atomically(present.records_to_delete(acls), flags));
    }
    Result<std::vector<MetadataRecord>> records = present.records_to_create(acls, state.rng());
    if (!records.ok()) {
      return answer_of({error::kInvalidRequest, records.error().message()});
    }
    return answer_of(state.write_atomically(std::move(records).value(), flags));
  }

  ControllerAnswer run(const protocol::ChangeSettingsCall& body) const {
    std::vector<MetadataRecord> wanted;
    wanted.reserve(body.records.size());
    for (const protocol::Bytes& value : body.records) {
      Result<MetadataRecord> record = decode_metadata_record(value.data);
      if (!record.ok()) {
        return answer_of({error::kInvalidRequest, record.error().message()});
      }
      wanted.push_back(*std::move(record));
    }
    Result<std::vector<MetadataRecord>> records = plan_setting_changes(state.image(), wanted);
    if (!records.ok()) {
      return answer_of({error::kInvalidRequest, records.error().message()});
    }
    return answer_of(state.write_atomically(std::move(records).value(), flags));
  }

  ControllerAnswer run(const protocol::ReassignCall& body) const {
    return answer_each(body.moves, [this](const auto& move) {
      return reassign(state, {{move.topic, PartitionId(move.partition)}, move.replicas}, flags);
    });
  }

  ControllerAnswer run(const protocol::ElectLeadersCall& body) const {
    const ElectionType type = body.is_unclean ? ElectionType::kUnclean : ElectionType::kPreferred;
    return answer_each(body.partitions, [&](const auto& name) {
      return elect_leader(state, type, {name.topic, PartitionId(name.partition)}, flags);
    });
  }

  ControllerAnswer run(const protocol::AlterPartitionsCall& body) const {
    if (ControllerResult checked = active.brokers().check_epoch(sender, body.broker_epoch);
        !checked.ok()) {
      return answer_of(std::move(checked));
    }
    return answer_each(body.changes, [this](const auto& proposed) {
      IsrChange change{proposed.topic_id,
                       PartitionId(proposed.partition),
                       LeaderEpoch(proposed.leader_epoch),
                       proposed.partition_epoch,
                       {}};
      for (const auto& member : proposed.isr) {
        change.isr.push_back({member.id, member.broker_epoch});
      }
      return alter_partition(state, sender, change);
    });
  }

  ControllerAnswer run(const protocol::ReportGrowthCall& body) const {
    for (const auto& topic : body.topics) {
      std::vector<ParentReport> reports;
      reports.reserve(topic.parents.size());
      for (const auto& parent : topic.parents) {
        reports.push_back({PartitionId(parent.partition), LeaderEpoch(parent.leader_epoch),
                           parent.is_sealed, Offset(parent.end)});
      }
      active.report_growth(topic.topic_id, reports, now);
    }
    return {};
  }

  // The node leaves the quorum first; a later attempt of the call then removes its registration.
  ControllerAnswer run(const protocol::UnregisterNodeCall& body) const {
    const QuorumStatus status = quorum.status();
    if (std::ranges::none_of(status.members, [&](const QuorumStatus::Member& member) {
          return member.id == body.node && member.is_voter;
        })) {
      return answer_of(active.brokers().unregister_node(body.node, flags));
    }
    ControllerResult checked =
        active.brokers().unregister_node(body.node, {.validate_only = true, .is_repeated = true});
    if (!checked.ok() || flags.validate_only) {
      return answer_of(std::move(checked));
    }
    const Status removing = quorum.remove_voter(body.node);
    if (!removing.ok() && removing.error().code() == Errc::kInvalidArgument) {
      return answer_of({error::kInvalidRequest, removing.error().message()});
    }
    return deferral(fmt::format("node {} is still being removed from the quorum", body.node));
  }

  ControllerAnswer run(const protocol::DescribeQuorumCall& /*body*/) const {
    const QuorumStatus status = quorum.status();
    ControllerAnswer answer;
    answer.leader = status.leader;
    answer.leader_epoch = status.epoch.value();
    answer.high_watermark = status.high_watermark.value();
    for (const QuorumStatus::Member& member : status.members) {
      const std::int64_t silent_ms =
          member.last_contact ? (now - *member.last_contact) / std::chrono::milliseconds(1) : -1;
      answer.members.push_back(
          {member.id, member.directory, member.is_voter, member.log_end.value(), silent_ms});
    }
    return answer;
  }

  ControllerAnswer run(const protocol::AllocateProducerIdsCall& body) const {
    if (body.count < 1) {
      return answer_of({error::kInvalidRequest, "a block needs at least one producer id"});
    }
    const ProducerId first = state.image().next_producer_id();
    state.write(ProducerIdsMetadataRecord{sender, state.image().broker_epoch(sender),
                                          first.plus(body.count)});
    ControllerAnswer answer;
    answer.first_producer_id = first.value();
    return answer;
  }
};

}  // namespace

protocol::ControllerAnswer execute_call(ClusterController& active, Quorum& quorum, NodeId sender,
                                        const protocol::ControllerCall& call, MonotonicTime now) {
  const Execution execution{
      active, active.state(), quorum, sender, call, {call.validate_only, call.is_repeated}, now};
  return execution.dispatch<
      protocol::AlterPartitionsCall, protocol::AllocateProducerIdsCall, protocol::CreateTopicCall,
      protocol::CreateInternalTopicCall, protocol::GrowTopicCall, protocol::DeleteTopicCall,
      protocol::AlterTopicCall, protocol::ChangeAclsCall, protocol::ReassignCall,
      protocol::ElectLeadersCall, protocol::UnregisterNodeCall, protocol::DescribeQuorumCall,
      protocol::ChangeSettingsCall, protocol::ReportGrowthCall>();
}

}  // namespace weir::log::control
