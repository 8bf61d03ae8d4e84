#include "log/cluster/controller/controller_client.h"

#include "log/cluster/controller/call_queue.h"
#include "log/storage/partition/topic_settings.h"

#include <utility>

namespace weir::log {
namespace {

using protocol::ControllerAnswer;

control::CallQueue::Answered with_result(ControllerClient::Done done) {
  return [then = std::move(done)](ControllerAnswer answer) {
    then({answer.code, std::move(answer.message)});
  };
}

control::CallQueue::Answered with_each_result(std::size_t items, ControllerClient::EachDone done) {
  return [items, then = std::move(done)](ControllerAnswer answer) {
    if (answer.code == protocol::error::kNone && answer.each.size() != items) {
      then({protocol::error::kUnknownServerError, "the controller's answer is incomplete"}, {});
      return;
    }
    std::vector<ControllerResult> each;
    each.reserve(answer.each.size());
    for (auto& item : answer.each) {
      each.push_back({item.code, std::move(item.message)});
    }
    then({answer.code, std::move(answer.message)}, std::move(each));
  };
}

// Also warns of the topic's settings that have no effect.
control::CallQueue::Answered with_topic_result(const NodeContext& context, std::string topic,
                                               ControllerClient::Options options,
                                               ControllerClient::Done done) {
  return with_result([&context, name = std::move(topic), options,
                      then = std::move(done)](ControllerResult result) {
    const Result<TopicImage> changed = context.directory.metadata().topic(name);
    if (result.ok() && !options.validate_only && changed.ok()) {
      warn_of_ineffective_settings(name, changed->config, /*in_cluster=*/true);
    }
    then(std::move(result));
  });
}

protocol::ChangeAclsCall acls_call(bool deletes, std::vector<Acl> acls) {
  protocol::ChangeAclsCall call{deletes, {}};
  for (Acl& acl : acls) {
    call.acls.push_back({acl.resource_type, std::move(acl.resource_name), acl.pattern_type,
                         std::move(acl.principal), std::move(acl.host), acl.operation,
                         acl.permission_type});
  }
  return call;
}

}  // namespace

ControllerClient::ControllerClient(NodeContext& context, Quorum& quorum)
    : context_(context), calls_(std::make_unique<control::CallQueue>(context, quorum)) {}

ControllerClient::~ControllerClient() = default;

void ControllerClient::on_applied() {
  calls_->on_applied();
}

void ControllerClient::on_leadership() {
  calls_->on_leadership();
}

NodeId ControllerClient::controller() const {
  return calls_->leader();
}

void ControllerClient::create_topic(TopicSpec spec, std::vector<NodeIds> assignment,
                                    Options options, Done done) {
  protocol::CreateTopicCall call{
      spec.name, calls_->new_topic_id(), spec.partitions, spec.replication_factor, {}, {}};
  for (auto& [key, value] : spec.config) {
    call.config.push_back({key, std::move(value)});
  }
  for (NodeIds& replicas : assignment) {
    call.assignment.push_back({std::move(replicas)});
  }
  calls_->submit(call, options,
                 with_topic_result(context_, std::move(spec.name), options, std::move(done)));
}

void ControllerClient::grow_topic(std::string name, std::int32_t partitions,
                                  std::vector<NodeIds> assignment, Options options, Done done) {
  protocol::GrowTopicCall call{std::move(name), partitions, {}};
  for (NodeIds& replicas : assignment) {
    call.assignment.push_back({std::move(replicas)});
  }
  calls_->submit(call, options, with_result(std::move(done)));
}

void ControllerClient::delete_topic(Uuid topic_id, Options options, Done done) {
  calls_->submit(protocol::DeleteTopicCall{topic_id}, options, with_result(std::move(done)));
}

void ControllerClient::alter_topic(std::string name, TopicConfig set,
                                   std::vector<std::string> remove, Options options, Done done) {
  protocol::AlterTopicCall call{name, {}, std::move(remove)};
  for (auto& [key, value] : set) {
    call.set.push_back({key, std::move(value)});
  }
  calls_->submit(call, options,
                 with_topic_result(context_, std::move(name), options, std::move(done)));
}

void ControllerClient::create_acls(std::vector<Acl> acls, Options options, Done done) {
  calls_->submit(acls_call(false, std::move(acls)), options, with_result(std::move(done)));
}

void ControllerClient::delete_acls(std::vector<Acl> acls, Options options, Done done) {
  calls_->submit(acls_call(true, std::move(acls)), options, with_result(std::move(done)));
}

void ControllerClient::change_settings(const std::vector<MetadataRecord>& wanted, Options options,
                                       Done done) {
  protocol::ChangeSettingsCall call;
  for (const MetadataRecord& record : wanted) {
    call.records.push_back({encode_metadata_record(record)});
  }
  calls_->submit(call, options, with_result(std::move(done)));
}

void ControllerClient::create_internal_topic(std::string name, Options options, Done done) {
  calls_->submit(protocol::CreateInternalTopicCall{std::move(name), calls_->new_topic_id()},
                 options, with_result(std::move(done)));
}

void ControllerClient::reassign(std::vector<Reassignment> moves, Options options, EachDone done) {
  protocol::ReassignCall call;
  for (Reassignment& move : moves) {
    call.moves.push_back({std::move(move.partition.topic), move.partition.partition.value(),
                          std::move(move.replicas)});
  }
  calls_->submit(call, options, with_each_result(moves.size(), std::move(done)));
}

void ControllerClient::elect_leaders(Election kind, std::vector<TopicPartition> partitions,
                                     Options options, EachDone done) {
  protocol::ElectLeadersCall call{kind == Election::kUnclean, {}};
  for (TopicPartition& name : partitions) {
    call.partitions.push_back({std::move(name.topic), name.partition.value()});
  }
  calls_->submit(call, options, with_each_result(partitions.size(), std::move(done)));
}

void ControllerClient::unregister_node(NodeId node, Options options, Done done) {
  calls_->submit(protocol::UnregisterNodeCall{node}, options, with_result(std::move(done)));
}

void ControllerClient::describe_quorum(Options options,
                                       std::function<void(ControllerResult, QuorumStatus)> done) {
  calls_->submit(
      protocol::DescribeQuorumCall{}, options,
      [this, then = std::move(done)](ControllerAnswer answer) {
        QuorumStatus status{
            answer.leader, LeaderEpoch(answer.leader_epoch), Offset(answer.high_watermark), {}};
        for (const auto& member : answer.members) {
          status.members.push_back(
              {member.id, member.directory, member.is_voter, Offset(member.log_end)});
          if (member.silent_ms >= 0) {
            status.members.back().last_contact =
                context_.clock.monotonic() - std::chrono::milliseconds(member.silent_ms);
          }
        }
        then({answer.code, std::move(answer.message)}, std::move(status));
      });
}

void ControllerClient::allocate_producer_ids(
    Options options,
    std::function<void(ControllerResult, ProducerId first, std::int32_t count)> done) {
  static constexpr std::int32_t kBlock = 1000;
  calls_->submit(protocol::AllocateProducerIdsCall{kBlock}, options,
                 [then = std::move(done)](ControllerAnswer answer) {
                   const std::int32_t count = answer.code == protocol::error::kNone ? kBlock : 0;
                   then({answer.code, std::move(answer.message)},
                        ProducerId(answer.first_producer_id), count);
                 });
}

void ControllerClient::alter_partitions(std::int64_t broker_epoch,
                                        const std::vector<IsrChange>& changes, Options options,
                                        EachDone done) {
  protocol::AlterPartitionsCall call{broker_epoch, {}};
  for (const IsrChange& change : changes) {
    call.changes.push_back({change.topic_id,
                            change.partition.value(),
                            change.leader_epoch.value(),
                            change.partition_epoch,
                            {}});
    for (const IsrChange::Member& member : change.isr) {
      call.changes.back().isr.push_back({member.id, member.broker_epoch});
    }
  }
  calls_->submit(call, options, with_each_result(changes.size(), std::move(done)));
}

void ControllerClient::report_growth(const std::map<Uuid, std::vector<ParentReport>>& reports,
                                     Options options, Done done) {
  protocol::ReportGrowthCall call;
  for (const auto& [topic_id, parents] : reports) {
    call.topics.push_back({topic_id, {}});
    for (const ParentReport& parent : parents) {
      call.topics.back().parents.push_back({parent.partition.value(), parent.leader_epoch.value(),
                                            parent.is_sealed, parent.end.value()});
    }
  }
  calls_->submit(call, options, with_result(std::move(done)));
}

}  // namespace weir::log
