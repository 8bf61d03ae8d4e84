#pragma once

#include "log/coordinator/group/consumer_protocol.h"
#include "log/coordinator/group/group_manager.h"
#include "log/format/metadata/metadata_image.h"

#include <weir/runtime/endian.h>
#include <weir/runtime/rng.h>

#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <utility>

// A GroupManager with a log, topics and a clock in memory. Tests write error codes as numbers.

namespace weir::log::modern_group_testing {

template <class Enum>
int number(Enum code) {
  return static_cast<int>(code);
}

class World final : public GroupHost {
 public:
  explicit World(GroupConfig given = {}) : config(std::move(given)) {
    config.initial_delay_ms = 0;
    reload();
  }

  std::int16_t append(std::span<const GroupRecord> records) override {
    if (records.size() > batch_records_max) {
      return 28;
    }
    if (refusal == 0) {
      log.insert(log.end(), records.begin(), records.end());
    }
    return refusal;
  }
  void read_metadata(const std::function<void(const MetadataImage&)>& reader) const override {
    reader(image);
  }
  std::uint64_t metadata_generation() const override { return generation_; }
  bool has_offsets(const std::string& group) const override { return group == "offsets-only"; }

  // Creates the topic, or adds partitions to it.
  void grow(const std::string& topic, std::int32_t partitions) {
    if (image.find(topic) == nullptr) {
      EXPECT_TRUE(image.apply(TopicMetadataRecord{topic, rng_.uuid()}).ok());
    }
    for (std::int32_t index = image.find(topic)->partitions; index < partitions; ++index) {
      EXPECT_TRUE(image.apply(PartitionMetadataRecord{PartitionId(index), id(topic), {}}).ok());
    }
    ++generation_;
  }
  void delete_topic(const std::string& topic) {
    EXPECT_TRUE(image.apply(RemoveTopicMetadataRecord{id(topic)}).ok());
    ++generation_;
  }
  Uuid id(const std::string& topic) const { return image.find(topic)->id; }
  PartitionSet partitions(const std::string& topic, const std::vector<int>& indexes) const {
    PartitionSet result;
    for (const int index : indexes) {
      result.insert({id(topic), PartitionId(index)});
    }
    return result;
  }

  // Replaces the manager with one that has loaded the log.
  void reload() {
    for (const std::string& group : manager ? manager->groups() : std::vector<std::string>()) {
      manager->unload(group, effects);
    }
    carry_out();
    ++config.member_id_seed;
    manager = std::make_unique<GroupManager>(config, *this);
    std::map<std::string, GroupValue> classic;
    for (const GroupRecord& stored : log) {
      RecordView record;
      record.key = ByteView(stored.key);
      if (stored.value) {
        record.value = ByteView(*stored.value);
      }
      record.timestamp = now.wall;
      ASSERT_TRUE(replay_group_record(record, classic).ok());
      ASSERT_TRUE(manager->replay(record).ok());
    }
    for (const auto& [group, value] : classic) {
      manager->load(group, value, now, effects);
    }
    manager->finish_loading(now, effects);
    carry_out();
  }

  // As the cleaner does to the first `count` records: keeps the last record of each key among them,
  // and perhaps not even that if it is a tombstone.
  void compact(std::size_t count, bool drops_tombstones) {
    std::map<std::string, std::size_t> last;
    for (std::size_t i = 0; i < count; ++i) {
      last[log[i].key] = i;
    }
    std::vector<GroupRecord> kept;
    for (std::size_t i = 0; i < log.size(); ++i) {
      if (i >= count || (last[log[i].key] == i && (log[i].value || !drops_tombstones))) {
        kept.push_back(std::move(log[i]));
      }
    }
    log = std::move(kept);
  }

  void advance(std::int64_t ms) {
    now.monotonic += std::chrono::milliseconds(ms);
    now.wall += ms;
    manager->tick(now, effects);
    carry_out();
  }

  HeartbeatAnswer send(const MemberHeartbeat& request) {
    HeartbeatAnswer answer = manager->heartbeat(request, now, effects);
    carry_out();
    return answer;
  }
  // The answers appear in `joins` and `syncs`.
  RequestToken send(const JoinGroupRequest& request) {
    manager->join(request, ++token_, now, effects);
    advance(0);
    return token_;
  }
  RequestToken send(const SyncGroupRequest& request) {
    manager->sync(request, ++token_, now, effects);
    carry_out();
    return token_;
  }

  // The types of the records since position `from`, such as "-8 -7 -5 3". A minus is a tombstone.
  std::string types_since(std::size_t from) const {
    std::string text;
    for (const GroupRecord& record : std::span(log).subspan(from)) {
      text += std::string(text.empty() ? "" : " ") + (record.value ? "" : "-") +
              std::to_string(load_be<std::int16_t>(record.key.data()));
    }
    return text;
  }

  void carry_out() {
    while (!effects.empty()) {
      for (const GroupEffect& effect : std::exchange(effects, {})) {
        if (const auto* joined = std::get_if<AnswerJoin>(&effect)) {
          joins[joined->token] = joined->answer;
        } else if (const auto* synced = std::get_if<AnswerSync>(&effect)) {
          syncs[synced->token] = synced->answer;
        } else if (const auto* group = std::get_if<AppendGroup>(&effect)) {
          const GroupRecord record{
              encode_group_key(group->group),
              group->value ? std::optional(encode_group_value(*group->value)) : std::nullopt};
          manager->appended(group->id, append({&record, 1}) == 0, now, effects);
        }
      }
    }
  }

  GroupConfig config;
  MetadataImage image;
  GroupTime now{MonotonicTime(), 1'700'000'000'000};
  std::vector<GroupRecord> log;
  std::int16_t refusal = 0;  // the code of every append
  std::size_t batch_records_max = SIZE_MAX;
  std::unique_ptr<GroupManager> manager;
  GroupEffects effects;
  std::map<RequestToken, JoinGroupAnswer> joins;
  std::map<RequestToken, SyncGroupAnswer> syncs;

 private:
  Rng rng_{7};
  std::uint64_t generation_ = 1;
  RequestToken token_ = 0;
};

// The first heartbeat of a member of the consumer group "g".
inline MemberHeartbeat joining(const std::string& member, TopicNames topics = {"t"}) {
  return {.group = "g",
          .member_id = member,
          .topics = std::move(topics),
          .rebalance_timeout_ms = 30'000,
          .owned = PartitionSet()};
}

inline MemberHeartbeat staying(const std::string& member, std::int32_t epoch,
                               std::optional<PartitionSet> owned = std::nullopt) {
  return {.group = "g", .member_id = member, .epoch = epoch, .owned = std::move(owned)};
}

inline JoinGroupRequest classic_join(const std::string& member, const std::string& protocol,
                                     const ConsumerSubscription& subscription) {
  JoinGroupRequest request;
  request.group = "g";
  request.member_id = member;
  request.protocols = {{protocol, encode_subscription(subscription)}};
  request.requires_known_id = false;
  return request;
}

// "2 [0 1]", "3 null" or "error 110".
inline std::string text_of(const HeartbeatAnswer& answer) {
  if (!answer.status.ok()) {
    return "error " + std::to_string(number(answer.status.error));
  }
  std::string indexes;
  for (const TopicIdPartition& partition : answer.assignment.value_or(PartitionSet())) {
    indexes += (indexes.empty() ? "" : " ") + std::to_string(partition.partition.value());
  }
  return std::to_string(answer.epoch) + (answer.assignment ? " [" + indexes + "]" : " null");
}

}  // namespace weir::log::modern_group_testing
