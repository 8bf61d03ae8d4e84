#include "log/client/kafka/coordinators.h"

#include <fmt/format.h>

namespace weir::log::kafka {
namespace {

constexpr std::size_t kIdleClientsMax = 8;

Status check_group_results(Client& client, std::span<const rd_kafka_group_result_t*> results,
                           const std::string& action) {
  for (const auto* result : results) {
    WEIR_TRY(client.check(rd_kafka_group_result_error(result), action));
    WEIR_TRY(client.check(rd_kafka_group_result_partitions(result), action));
  }
  return {};
}

GroupDescription group_description_of(const rd_kafka_ConsumerGroupDescription_t* group) {
  GroupDescription description;
  description.group_id = rd_kafka_ConsumerGroupDescription_group_id(group);
  description.state =
      rd_kafka_consumer_group_state_name(rd_kafka_ConsumerGroupDescription_state(group));
  description.protocol_type =
      rd_kafka_ConsumerGroupDescription_is_simple_consumer_group(group) != 0 ? "" : "consumer";
  description.assignor = text_of(rd_kafka_ConsumerGroupDescription_partition_assignor(group));
  description.generation = -1;
  for (std::size_t i = 0; i < rd_kafka_ConsumerGroupDescription_member_count(group); ++i) {
    const auto* member = rd_kafka_ConsumerGroupDescription_member(group, i);
    description.members.push_back({text_of(rd_kafka_MemberDescription_consumer_id(member)),
                                   text_of(rd_kafka_MemberDescription_group_instance_id(member)),
                                   text_of(rd_kafka_MemberDescription_client_id(member)),
                                   text_of(rd_kafka_MemberDescription_host(member)),
                                   partitions_of(rd_kafka_MemberAssignment_partitions(
                                       rd_kafka_MemberDescription_assignment(member)))});
  }
  std::ranges::sort(description.members, {}, &GroupMemberDescription::member_id);
  return description;
}

}  // namespace

Result<std::unique_ptr<Client>> Coordinators::acquire(const std::string& group, Duration timeout) {
  {
    const MutexLock lock(mutex_);
    if (const auto found = std::ranges::find(idle_, group, &Idle::first); found != idle_.end()) {
      std::unique_ptr<Client> reused = std::move(found->second);
      idle_.erase(found);
      return reused;
    }
  }
  WEIR_TRY_ASSIGN(auto client, Client::create(context_, {.required = {{"group.id", group}}}));
  WEIR_TRY(client->connect(timeout));
  return client;
}

void Coordinators::release(const std::string& group, std::unique_ptr<Client> client) {
  std::unique_ptr<Client> evicted;  // destroyed after the lock is released
  const MutexLock lock(mutex_);
  idle_.emplace_back(group, std::move(client));
  if (idle_.size() > kIdleClientsMax) {
    evicted = std::move(idle_.front().second);
    idle_.erase(idle_.begin());
  }
}

Status Coordinators::request(const std::string& group, const std::string& action, const Send& send,
                             const Read& read, const RequestLimits& limits) {
  if (group.empty()) {
    return Error(Errc::kInvalidArgument, "a group id must not be empty");
  }
  const auto attempt = [&](Client& client, Duration timeout) {
    const auto send_without_timeout = [&](auto* options, auto* queue) {
      // librdkafka's own timeout must not fire before the client is discarded.
      rd_kafka_AdminOptions_set_request_timeout(options, to_ms(std::chrono::hours(1)), nullptr, 0);
      send(client.get(), options, queue);
    };
    const Result<EventPtr> event =
        client.request(action, timeout, send_without_timeout, limits.cancel);
    return event.ok() ? read(client, event->get()) : event.status();
  };
  const Duration total = limits.timeout.value_or(context_->config().api_timeout);
  return with_retries(total, [&](Duration timeout) -> Status {
    if (limits.cancel != nullptr && *limits.cancel) {
      return Error(Errc::kClosed, "cannot " + action + ": the client is closing");
    }
    WEIR_TRY_ASSIGN(std::unique_ptr<Client> client, acquire(group, timeout));
    Status status = attempt(*client, timeout);
    if (status.ok() || status.error().code() == Errc::kUnstableOffset) {
      release(group, std::move(client));
    }
    return status;
  });
}

Result<std::map<TopicPartition, CommittedOffset>> Coordinators::offsets(
    const std::string& group, std::span<const TopicPartition> partitions, PendingOffsets pending) {
  const std::string action = "read the offsets of group " + group;
  const auto send = [&](rd_kafka_t* handle, auto* options, auto* queue) {
    const ErrorPtr unused(rd_kafka_AdminOptions_set_require_stable_offsets(
        options, pending == PendingOffsets::kFail ? 1 : 0));
    const ListPtr list = partitions.empty() ? nullptr : partition_list(partitions);
    auto* query = rd_kafka_ListConsumerGroupOffsets_new(group.c_str(), list.get());
    rd_kafka_ListConsumerGroupOffsets(handle, &query, 1, options, queue);
    rd_kafka_ListConsumerGroupOffsets_destroy(query);
  };
  std::map<TopicPartition, CommittedOffset> found;
  const auto read = [&](Client& client, const rd_kafka_event_t* event) -> Status {
    const auto results = array_of(rd_kafka_ListConsumerGroupOffsets_result_groups, event);
    WEIR_TRY(check_group_results(client, results, action));
    for (const auto& entry : entries_of(rd_kafka_group_result_partitions(results.front()))) {
      if (entry.offset >= 0) {
        // librdkafka's copy ends at the first NUL, whatever metadata_size says.
        const ByteView metadata(static_cast<const char*>(entry.metadata), entry.metadata_size);
        found[{entry.topic, PartitionId(entry.partition)}] = {
            Offset(entry.offset), kNoLeaderEpoch,
            std::string(metadata.substr(0, metadata.find('\0')))};
      }
    }
    return {};
  };
  WEIR_TRY(request(group, action, send, read));
  return found;
}

Status Coordinators::commit(const std::string& group, std::span<const PartitionOffset> offsets) {
  const std::string action = "commit the offsets of group " + group;
  const auto send = [&](rd_kafka_t* handle, auto* options, auto* queue) {
    auto* change =
        rd_kafka_AlterConsumerGroupOffsets_new(group.c_str(), offset_list(offsets).get());
    rd_kafka_AlterConsumerGroupOffsets(handle, &change, 1, options, queue);
    rd_kafka_AlterConsumerGroupOffsets_destroy(change);
  };
  Status status = request(group, action, send, [&](Client& client, const rd_kafka_event_t* event) {
    return check_group_results(
        client, array_of(rd_kafka_AlterConsumerGroupOffsets_result_groups, event), action);
  });
  if (!status.ok() && status.error().code() == Errc::kFenced) {
    return Error(Errc::kFenced,
                 fmt::format("cannot {}: it has active members; stop them first (a member that "
                             "crashed counts until its session times out)",
                             action));
  }
  return status;
}

Status Coordinators::delete_offsets(const std::string& group,
                                    std::span<const TopicPartition> partitions) {
  const std::string action = "delete the offsets of group " + group;
  const auto send = [&](rd_kafka_t* handle, auto* options, auto* queue) {
    auto* change =
        rd_kafka_DeleteConsumerGroupOffsets_new(group.c_str(), partition_list(partitions).get());
    rd_kafka_DeleteConsumerGroupOffsets(handle, &change, 1, options, queue);
    rd_kafka_DeleteConsumerGroupOffsets_destroy(change);
  };
  return request(group, action, send, [&](Client& client, const rd_kafka_event_t* event) {
    return check_group_results(
        client, array_of(rd_kafka_DeleteConsumerGroupOffsets_result_groups, event), action);
  });
}

Result<GroupDescription> Coordinators::describe(const std::string& group,
                                                const RequestLimits& limits) {
  const std::string action = "describe group " + group;
  const auto send = [&](rd_kafka_t* handle, auto* options, auto* queue) {
    const char* name = group.c_str();
    rd_kafka_DescribeConsumerGroups(handle, &name, 1, options, queue);
  };
  GroupDescription description;
  const auto read = [&](Client& client, const rd_kafka_event_t* event) -> Status {
    for (const auto* result : array_of(rd_kafka_DescribeConsumerGroups_result_groups, event)) {
      WEIR_TRY(client.check(rd_kafka_ConsumerGroupDescription_error(result), action));
      description = group_description_of(result);
    }
    return {};
  };
  WEIR_TRY(request(group, action, send, read, limits));
  if (description.state == "Dead") {
    return Error(Errc::kNotFound, "group " + group + " does not exist");
  }
  return description;
}

Status Coordinators::delete_group(const std::string& group) {
  const std::string action = "delete group " + group;
  const auto send = [&](rd_kafka_t* handle, auto* options, auto* queue) {
    auto* change = rd_kafka_DeleteGroup_new(group.c_str());
    rd_kafka_DeleteGroups(handle, &change, 1, options, queue);
    rd_kafka_DeleteGroup_destroy(change);
  };
  return request(group, action, send, [&](Client& client, const rd_kafka_event_t* event) {
    return check_group_results(client, array_of(rd_kafka_DeleteGroups_result_groups, event),
                               action);
  });
}

}  // namespace weir::log::kafka
