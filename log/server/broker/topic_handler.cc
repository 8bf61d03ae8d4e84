#include "log/server/broker/topic_handler.h"

#include "log/directory/growth_rules.h"
#include "log/format/record/batch_decoder.h"
#include "log/server/broker/config_handler.h"
#include "log/server/broker/request_limits.h"
#include "log/storage/partition/topic_settings.h"

#include <weir/runtime/internal/key_sample.h>

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

namespace weir::log::broker {
namespace {

using protocol::CreateTopicsRequest;
using protocol::CreateTopicsResponse;

constexpr std::int32_t kTopicPartitionsMax = 100'000;

using weir::internal::KeySample;

// Adds the latest records, as far as they can be read at once. Returns whether there are any.
bool sample_replica(PartitionView& log, KeySample& sample) {
  constexpr std::size_t kBytesMax = 256U << 10U;
  constexpr std::size_t kDecompressedBytesMax = 4U << 20U;
  const Offset end = log.offsets().high_watermark;
  const Result<FetchResult> read = log.read(
      std::max(log.tier_offsets().local_start, end.plus(-KeySample::kRecordsMax)), kBytesMax);
  if (!read.ok()) {
    return false;
  }
  for (const FetchedBatch& batch : read->batches) {
    RecordViews records;
    SharedBytes decompressed;
    if (batch.header.is_control()) {
      continue;
    }
    if (!verify_batch(batch.bytes.bytes).ok() ||
        !decode_records(batch.header, batch.bytes.bytes, {kDecompressedBytesMax}, records,
                        decompressed)
             .ok()) {
      break;
    }
    for (const RecordView& record : records) {
      sample.add(log.options().name, record);
    }
  }
  return !read->batches.empty();
}

// The hash that the keys in this node's replicas reveal, if the topic may grow by it.
std::optional<weir::internal::KeyHash> infer_key_hash(Mode& mode, const std::string& name,
                                                      std::int32_t partitions) {
  const std::optional<TopicDescription> topic = mode.topic(name);
  if (!topic || !weir::internal::may_infer_key_hash(*topic, partitions)) {
    return std::nullopt;
  }
  KeySample sample(topic->partitions, {});
  std::size_t sampled = 0;
  for (std::int32_t i = 0; i < topic->partitions && sampled < KeySample::kPartitionsMax; ++i) {
    const TopicPartition partition{name, PartitionId(i)};
    if (mode.is_unused(partition)) {
      continue;
    }
    const Result<Replica> replica = mode.open(partition, PartitionUse::kAnyReplica);
    sampled += replica.ok() && sample_replica(*replica->log, sample) ? 1U : 0U;
  }
  return sample.revealed();
}

// Starts a growth after a notice. If the topic's order is optional, it also waits up to `patience`
// for the previous growth, because the log would give up the order of both.
class GrowthTurn final : public Wait {
 public:
  // Applications cache a topic's settings, and delay event time only once they have seen its hash.
  static constexpr Duration kNotice = std::chrono::milliseconds(1500);

  GrowthTurn(const Mode& mode, const Clock& clock, std::string topic, Duration notice,
             Duration patience, std::function<void()> start)
      : mode_(mode),
        clock_(clock),
        topic_(std::move(topic)),
        earliest_(clock.monotonic() + notice),
        latest_(clock.monotonic() + patience),
        start_(std::move(start)) {}

  bool try_complete(bool /*is_expired*/) override {
    const MonotonicTime now = clock_.monotonic();
    if (now < earliest_ || (now < latest_ && would_end_growth())) {
      return false;
    }
    start_();
    return true;
  }
  MonotonicTime retry_at() const override {
    return std::max(earliest_, clock_.monotonic() + std::chrono::milliseconds(20));
  }

 private:
  bool would_end_growth() const {
    const std::optional<TopicDescription> topic = mode_.topic(topic_);
    if (!topic || !is_order_optional(topic->config)) {
      return false;
    }
    const Result<weir::internal::TopicGrowth> growth = growth_of(topic->config);
    return growth.ok() && growth->is_in_progress();
  }

  const Mode& mode_;
  const Clock& clock_;
  const std::string topic_;
  const MonotonicTime earliest_;
  const MonotonicTime latest_;
  const std::function<void()> start_;
};

// Adds one result per topic name. A name that occurs twice is refused.
template <class Topics, class Results, class Action>
void for_each_name(const Topics& topics, Results& results, const Action& action) {
  std::map<std::string_view, int> counts;
  for (const auto& topic : topics) {
    ++counts[topic.name];
  }
  results.reserve(topics.size());  // callbacks point into it
  for (const auto& topic : topics) {
    if (const int count = std::exchange(counts[topic.name], 0); count > 0) {
      auto& result = results.emplace_back();
      result.name = topic.name;
      (count == 1 ? action(topic, result) : repeated_item()).store_in(result);
    }
  }
}

Outcome check_partition_total(std::int64_t total) {
  if (total <= kNewPartitionsMax) {
    return {};
  }
  return {error::kPolicyViolation,
          fmt::format("the request adds {} partitions; add at most {} per request", total,
                      kNewPartitionsMax)};
}

// An invalid count is taken as 1, so that the number of topics is limited too.
std::int64_t partition_total(const CreateTopicsRequest& request, std::int32_t default_partitions) {
  std::int64_t total = 0;
  for (const auto& topic : request.topics) {
    const std::int32_t count =
        topic.num_partitions == -1 ? default_partitions : topic.num_partitions;
    total += topic.assignments.empty() ? std::max<std::int64_t>(count, 1)
                                       : std::ssize(topic.assignments);
  }
  return total;
}

// Counts that are invalid by themselves are left out.
std::int64_t partition_total(const protocol::CreatePartitionsRequest& request,
                             const Topology& topology, const Authorizer& access) {
  std::int64_t total = 0;
  std::set<std::string_view> seen;
  for (const auto& topic : request.topics) {
    if (topic.count > kTopicPartitionsMax || !seen.insert(topic.name).second) {
      continue;
    }
    const std::optional<TopicDescription> current = topology.topic(topic.name);
    if (current && topic.count > current->partitions &&
        access.permits(Operation::kAlter, ResourceType::kTopic, topic.name)) {
      total += topic.count - current->partitions;
    }
  }
  return total;
}

Outcome incomplete_assignment() {
  return {error::kInvalidReplicaAssignment, "assign each new partition exactly once"};
}

Outcome read_placement(const CreateTopicsRequest::Topic& topic, TopicSpec& spec,
                       std::vector<NodeIds>& assignment) {
  spec.replication_factor = topic.replication_factor;
  if (!topic.assignments.empty()) {
    if (topic.num_partitions != -1 || topic.replication_factor != -1) {
      return {error::kInvalidRequest,
              "with an assignment, the partition count and the replication factor must be -1"};
    }
    assignment.resize(topic.assignments.size());
    for (const auto& given : topic.assignments) {
      if (const auto index = static_cast<std::size_t>(given.partition_index);
          index < assignment.size()) {
        assignment[index] = given.broker_ids;
      }
    }
    if (std::ranges::count(assignment, NodeIds()) > 0) {
      return incomplete_assignment();
    }
    spec.partitions = static_cast<std::int32_t>(assignment.size());
  } else if (topic.num_partitions != -1) {
    spec.partitions = topic.num_partitions;
  }
  if (spec.partitions < 1) {
    return {error::kInvalidPartitions, fmt::format("a topic cannot have {} partitions; use 1 to {}",
                                                   spec.partitions, kNewPartitionsMax)};
  }
  return {};
}

Outcome read_topic_spec(const CreateTopicsRequest::Topic& topic, TopicSpec& spec,
                        std::vector<NodeIds>& assignment) {
  if (const Status named = validate_topic_name(topic.name); !named.ok()) {
    return outcome_of(named);
  }
  if (is_internal_topic(topic.name)) {
    return {error::kInvalidTopic,
            fmt::format("topic {} is internal; choose another name", topic.name)};
  }
  for (const auto& config : topic.configs) {
    if (!config.value) {
      return {error::kInvalidConfig, fmt::format("setting {} needs a value", config.name)};
    }
    if (!is_throttle_setting(config.name)) {
      spec.config[config.name] = *config.value;
    }
  }
  const Status parsed = parse_topic_settings(spec.name, spec.config).status();
  return parsed.ok() ? read_placement(topic, spec, assignment) : outcome_of(parsed);
}

// `id` is zero if the client gave a name.
std::int16_t unknown_topic_code(const Uuid& id) {
  return id.is_zero() ? error::kUnknownTopicOrPartition : error::kUnknownTopicId;
}

}  // namespace

void TopicHandler::describe_created(const TopicSpec& spec, const Authorizer& access,
                                    CreateTopicsResponse::Topic& result) const {
  std::int32_t factor =
      spec.replication_factor > 0 ? spec.replication_factor : mode_.default_replication_factor();
  if (const std::optional<TopicDescription> topic = mode_.topic(spec.name)) {
    result.topic_id = topic->id;
    factor = topic->replication_factor;
  }
  if (!access.permits(Operation::kDescribeConfigs, ResourceType::kTopic, spec.name)) {
    result.topic_config_error_code = error::kTopicAuthorizationFailed;
    return;
  }
  result.num_partitions = spec.partitions;
  result.replication_factor = static_cast<std::int16_t>(factor);
  result.configs.emplace();
  for (const auto& setting :
       ConfigDescription(options_, mode_).of_topic(spec.name, spec.config, factor)) {
    result.configs->push_back(
        {.name = setting.name, .value = setting.value, .config_source = setting.config_source});
  }
}

void TopicHandler::create(const CreateTopicsRequest& request, Call& call) const {
  AsyncReply<CreateTopicsResponse> reply(call);
  const Outcome total =
      check_partition_total(partition_total(request, options_.default_partitions));
  const auto start = [&](const CreateTopicsRequest::Topic& topic,
                         CreateTopicsResponse::Topic& result) -> Outcome {
    if (!call.access.allows_creating_topic(topic.name)) {
      return {error::kTopicAuthorizationFailed};
    }
    if (!total.ok()) {
      return Outcome(total);
    }
    TopicSpec spec{.name = topic.name, .partitions = options_.default_partitions};
    std::vector<NodeIds> assignment;
    if (Outcome read = read_topic_spec(topic, spec, assignment); !read.ok()) {
      return read;
    }
    mode_.create_topic(
        spec, assignment, change_options(request.timeout_ms, request.validate_only),
        reply.expect<Outcome>([this, spec, &access = call.access, &result](Outcome created) {
          if (created.ok()) {
            describe_created(spec, access, result);
          }
          std::move(created).store_in(result);
        }));
    return {};
  };
  for_each_name(request.topics, reply.response().topics, start);
  reply.send();
}

// Fills in the name of a topic that is given by its ID.
Outcome TopicHandler::check_deletion(protocol::DeleteTopicsResponse::Entry& entry,
                                     const Authorizer& access) const {
  if (entry.name.has_value() != entry.topic_id.is_zero()) {
    return {error::kInvalidRequest, "give either the name or the ID of the topic"};
  }
  if (!mode_.has_caught_up()) {
    return catching_up();
  }
  if (!entry.name) {
    std::optional<std::string> name = mode_.metadata().read([&](const MetadataImage& image) {
      const TopicImage* found = image.find(entry.topic_id);
      return found == nullptr ? std::nullopt : std::optional(found->name);
    });
    if (!name) {
      return {error::kUnknownTopicId};
    }
    if (!access.allows_topic(Operation::kDescribe, *name)) {
      return {error::kTopicAuthorizationFailed};
    }
    entry.name = std::move(name);
  }
  if (!access.permits(Operation::kDelete, ResourceType::kCluster, kClusterName) &&
      !access.allows_topic(Operation::kDelete, *entry.name)) {
    return {error::kTopicAuthorizationFailed};
  }
  return {};
}

void TopicHandler::remove(const protocol::DeleteTopicsRequest& request, Call& call) const {
  AsyncReply<protocol::DeleteTopicsResponse> reply(call);
  auto& entries = reply.response().responses;
  for (const std::string& name : request.topic_names) {
    entries.push_back({.name = name});
  }
  for (const auto& topic : request.topics) {
    entries.push_back({.name = topic.name, .topic_id = topic.topic_id});
  }
  // All are checked first, because a standalone directory deletes a topic at once.
  std::set<std::string_view> seen;
  for (auto& entry : entries) {
    check_deletion(entry, call.access).store_in(entry);
    if (entry.error_code == error::kNone && entry.name && !seen.insert(*entry.name).second) {
      repeated_item().store_in(entry);
    }
  }
  for (auto& entry : entries) {
    if (entry.error_code != error::kNone || !entry.name) {
      continue;
    }
    const std::optional<TopicDescription> topic = mode_.topic(*entry.name);
    const bool is_by_id = !entry.topic_id.is_zero();
    if (!topic || (is_by_id && topic->id != entry.topic_id)) {
      entry.error_code = unknown_topic_code(entry.topic_id);
      continue;
    }
    mode_.delete_topic(*topic, change_options(request.timeout_ms),
                       reply.expect<Outcome>([&entry](Outcome deleted) {
                         if (deleted.code == error::kUnknownTopicId && entry.topic_id.is_zero()) {
                           deleted = {error::kUnknownTopicOrPartition};  // the client gave a name
                         }
                         std::move(deleted).store_in(entry);
                       }));
  }
  reply.send();
}

Outcome TopicHandler::check_new_partitions(
    const protocol::CreatePartitionsRequest::Topic& topic) const {
  const std::optional<TopicDescription> current = mode_.topic(topic.name);
  if (!current) {
    return mode_.unknown_topic(topic.name);
  }
  if (topic.count <= current->partitions || topic.count > kTopicPartitionsMax) {
    return {error::kInvalidPartitions,
            fmt::format("topic {} has {} partitions and can only grow; use {} to {}", topic.name,
                        current->partitions, current->partitions + 1, kTopicPartitionsMax)};
  }
  if (topic.assignments && std::ssize(*topic.assignments) != topic.count - current->partitions) {
    return incomplete_assignment();
  }
  if (is_ordered_topic(current->config) && !key_hash_of(current->config)) {
    return {error::kPolicyViolation,
            fmt::format("topic {} has weir.ordered=true, and new partitions would move its keys; "
                        "set weir.key.hash to grow it in order, or weir.ordered=false",
                        topic.name)};
  }
  return {};
}

void TopicHandler::grow(const protocol::CreatePartitionsRequest::Topic& topic,
                        std::optional<weir::internal::KeyHash> hash, Mode::Options options,
                        WaitList& waits, AsyncReply<protocol::CreatePartitionsResponse>& reply,
                        const OutcomeCallback& done) const {
  std::vector<NodeIds> assignment;
  if (topic.assignments) {
    for (const auto& given : *topic.assignments) {
      assignment.push_back(given.broker_ids);
    }
  }
  const auto add_partitions = [this, name = topic.name, count = topic.count, assignment, options,
                               done] { mode_.grow_topic(name, count, assignment, options, done); };
  const auto await_turn = [this, &waits, name = topic.name, options,
                           add_partitions](Duration notice) {
    const Duration patience = options.validate_only ? Duration::zero() : options.timeout / 2;
    waits.add(
        std::make_unique<GrowthTurn>(mode_, waits.clock(), name, notice, patience, add_partitions));
  };
  if (!hash) {
    await_turn(Duration::zero());
    return;
  }
  // If the hash cannot be set, as during an upgrade, the log warns of a growth without order.
  const OutcomeCallback on_set = reply.expect<Outcome>([await_turn](const Outcome& set) {
    await_turn(set.ok() ? GrowthTurn::kNotice : Duration::zero());
  });
  const ConfigChanges inferred{
      {{weir::internal::kKeyHashSetting, std::string(name_of(*hash))}, {"weir.ordered", "false"}},
      {}};
  // A request that fails must leave no setting behind.
  const auto set_hash = [this, name = topic.name, inferred, options, on_set](const Outcome& valid) {
    if (valid.ok()) {
      mode_.alter_topic(name, inferred, options, on_set);
    } else {
      on_set(valid);
    }
  };
  options.validate_only = true;
  mode_.grow_topic(topic.name, topic.count, assignment, options, reply.expect<Outcome>(set_hash));
}

void TopicHandler::create_partitions(const protocol::CreatePartitionsRequest& request,
                                     Call& call) const {
  AsyncReply<protocol::CreatePartitionsResponse> reply(call);
  const Outcome total = check_partition_total(partition_total(request, mode_, call.access));
  for_each_name(
      request.topics, reply.response().results, [&](const auto& topic, auto& result) -> Outcome {
        if (!call.access.allows_topic(Operation::kAlter, topic.name)) {
          return {error::kTopicAuthorizationFailed};
        }
        if (Outcome checked = check_new_partitions(topic); !checked.ok()) {
          return checked;
        }
        if (!total.ok()) {
          return Outcome(total);
        }
        // Admin::grow_topic() means the same on every log, and the tool decides itself.
        const bool may_infer = !request.validate_only && call.frame.client_id != "weir";
        grow(topic, may_infer ? infer_key_hash(mode_, topic.name, topic.count) : std::nullopt,
             change_options(request.timeout_ms, request.validate_only), call.session.waits, reply,
             reply.store_in(result));
        return {};
      });
  reply.send();
}

}  // namespace weir::log::broker
