#include "log/client/kafka/group_member.h"

#include <weir/runtime/internal/session_poll_interval.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <charconv>
#include <cstring>

namespace weir::log::kafka {
namespace {

constexpr std::string_view kCooperativeSticky = "cooperative-sticky";
constexpr Duration kLeaveTimeout = std::chrono::seconds(3);
constexpr Duration kLeavePoll = std::chrono::milliseconds(10);

// As in Java, a list that includes an eager assignor rebalances eagerly.
std::string strategy_of(const std::vector<std::string>& assignors) {
  std::string eager;
  for (const std::string& name : assignors) {
    if (name != kCooperativeSticky) {
      eager += (eager.empty() ? "" : ",") + name;
    }
  }
  if (eager.empty()) {
    return assignors.empty() ? "range" : std::string(kCooperativeSticky);
  }
  return eager;
}

ClientSpec member_spec(const std::string& group, const GroupOptions& options) {
  const int session_ms = to_ms(options.session_timeout);
  ClientSpec spec;
  // A member learns of a rebalance from a heartbeat.
  spec.defaults = {{"heartbeat.interval.ms", std::to_string(std::clamp(session_ms / 4, 1, 450))}};
  // If the coordinator rejects a commit while its connection is the only one, librdkafka closes that
  // connection and then queues FindCoordinator on it. The member sends no heartbeats until that
  // request times out, and loses its session. Staying connected to all brokers avoids this.
  spec.defaults.emplace("enable.sparse.connections", "false");
  spec.required = {{"group.id", group},
                   {"partition.assignment.strategy", strategy_of(options.assignors)},
                   {Subscription::kRefreshProperty, "-1"}};
  const GroupOptions unset;  // a default yields to a client property
  const bool is_default_session = options.session_timeout == unset.session_timeout ||
                                  options.session_timeout == internal::kDefaultSessionTimeout;
  (is_default_session ? spec.defaults : spec.required)
      .emplace("session.timeout.ms", std::to_string(session_ms));
  const bool is_default_interval = options.max_poll_interval == unset.max_poll_interval ||
                                   options.max_poll_interval == internal::kSessionMaxPollInterval;
  (is_default_interval ? spec.defaults : spec.required)
      .emplace("max.poll.interval.ms",
               std::to_string(std::max(session_ms, to_ms(options.max_poll_interval))));
  if (!options.client_id.empty()) {
    spec.required["client.id"] = options.client_id;
  }
  if (!options.instance_id.empty()) {
    spec.required["group.instance.id"] = options.instance_id;
  }
  return spec;
}

// The user's properties may have replaced the options.
Duration duration_property(const Client& client, const char* name) {
  const std::string text = client.property(name);
  std::int64_t ms = 0;
  std::from_chars(text.data(), text.data() + text.size(), ms);
  return std::chrono::milliseconds(ms);
}

// The session runs from the last heartbeat, which may be an interval older than the observation.
// A tenth is reserved for delays and for the drift of clocks.
Duration listed_term_of(const Client& client) {
  const Duration session = duration_property(client, "session.timeout.ms");
  return std::max(session - session / 10 - duration_property(client, "heartbeat.interval.ms"),
                  session / 4);
}

}  // namespace

Result<std::unique_ptr<GroupMember>> GroupMember::create(std::shared_ptr<ClientContext> context,
                                                         const std::string& group,
                                                         const GroupOptions& options,
                                                         std::function<void()> waker) {
  WEIR_TRY_ASSIGN(auto client, Client::create(std::move(context), member_spec(group, options)));
  std::unique_ptr<GroupMember> member(new GroupMember());
  member->group_ = group;
  member->instance_id_ = options.instance_id;
  member->keeps_instance_ = !options.instance_id.empty();
  member->is_cooperative_ = strategy_of(options.assignors) == kCooperativeSticky;
  member->waker_ = std::move(waker);
  member->listed_term_ = listed_term_of(*client);
  member->max_poll_interval_ = duration_property(*client, "max.poll.interval.ms");
  if (options.max_poll_interval == internal::kSessionMaxPollInterval &&
      member->max_poll_interval_ < options.max_poll_interval) {
    WEIR_WARN(
        "the client property max.poll.interval.ms={} is below the default of sessions, and a "
        "call that outlasts it in a rebalance can run twice at once; remove the property group={}",
        to_ms(member->max_poll_interval_), group);
  }
  member->queue_.reset(rd_kafka_queue_get_consumer(client->get()));
  member->subscription_ = std::make_unique<Subscription>(
      *client, group, duration_property(*client, "heartbeat.interval.ms"));
  member->client_ = std::move(client);
  if (member->waker_) {
    rd_kafka_queue_cb_event_enable(
        member->queue_.get(),
        [](rd_kafka_t*, void* self) { static_cast<GroupMember*>(self)->waker_(); }, member.get());
  }
  return member;
}

// Before 2.3, destroying a cooperative member between its first JoinGroup and SyncGroup responses
// fails an assertion in librdkafka, even if it has lost its member id since.
bool GroupMember::destroy_may_crash() const {
  return is_cooperative_ && !was_assigned_ && !library_is_at_least(2, 3) &&
         (!instance_id_.empty() || (client_->has_sent_join() && !has_wrong_assignor_));
}

// librdkafka omits LeaveGroup unless it is connected to the coordinator. A request for the offsets of
// no partitions waits for that connection, and sends nothing. The first one can succeed before
// librdkafka has noticed a lost connection. There is no wait if all brokers have long been silent.
void GroupMember::await_coordinator() {
  const Deadline deadline(kLeaveTimeout - client_->cluster_silence());
  for (int request = 0; request < 2 && !deadline.expired(); ++request) {
    rd_kafka_committed(client_->get(), partition_list({}).get(), to_ms(deadline.left()));
  }
}

GroupMember::~GroupMember() {
  rd_kafka_queue_cb_event_enable(queue_.get(), nullptr, nullptr);
  if (!keeps_instance_ && has_id()) {
    await_coordinator();
  }
  const auto serve_while = [this](const auto& condition) {
    for (const Deadline deadline(kLeaveTimeout); condition() && !deadline.expired();) {
      next_rebalance(kLeavePoll).status().ignore("the member is leaving");
    }
    acknowledge();
  };
  const auto has_events = [this] { return rd_kafka_queue_length(queue_.get()) > 0; };
  serve_while(
      [&] { return has_events() || (destroy_may_crash() && (!instance_id_.empty() || has_id())); });
  bool must_abandon = destroy_may_crash();
  // A cooperative member without partitions closes without leaving, so the next rebalance would wait
  // for its session to time out. Unsubscribing leaves as soon as a rebalance in progress has ended.
  if (is_cooperative_ && !keeps_instance_ && !must_abandon) {
    rd_kafka_unsubscribe(client_->get());
    serve_while([&] { return has_events() || has_id(); });
  }

  QueuePtr closing(rd_kafka_queue_new(client_->get()));
  if (!ErrorPtr(rd_kafka_consumer_close_queue(client_->get(), closing.get()))) {
    queue_.swap(closing);
    const auto is_open = [this] { return rd_kafka_consumer_closed(client_->get()) == 0; };
    serve_while(is_open);
    // Destroying it now would block until the coordinator responds.
    must_abandon = must_abandon || destroy_may_crash() || is_open();
  }
  if (must_abandon) {
    // The handle no longer takes part in the group. Its idle threads end with the process.
    [[maybe_unused]] const Client* abandoned = client_.release();
  }
}

// librdkafka tracks what the member owns separately from what it fetches, so an empty list completes
// the step without starting a fetch.
void GroupMember::acknowledge() {
  if (!unacknowledged_) {
    return;
  }
  const bool assigns = std::exchange(unacknowledged_, std::nullopt) == Rebalance::Kind::kAssigned;
  const ListPtr none = partition_list({});
  if (is_cooperative_) {
    const ErrorPtr unused(assigns ? rd_kafka_incremental_assign(client_->get(), none.get())
                                  : rd_kafka_incremental_unassign(client_->get(), none.get()));
  } else {
    rd_kafka_assign(client_->get(), assigns ? none.get() : nullptr);
  }
}

// librdkafka recovers from all other errors by joining again.
Status GroupMember::check_event(rd_kafka_event_t* event) {
  const Code code = rd_kafka_event_error(event);
  has_wrong_assignor_ = code == RD_KAFKA_RESP_ERR_INCONSISTENT_GROUP_PROTOCOL;
  if (errc_of(code) == Errc::kUnauthorized || errc_of(code) == Errc::kInvalidConfig) {
    return client_->describe(code, "join group " + group_, rd_kafka_event_error_string(event));
  }
  return {};
}

Result<std::optional<Rebalance>> GroupMember::next_rebalance(Duration timeout) {
  has_wrong_assignor_ = false;
  poll_due_ = Deadline(max_poll_interval_);
  acknowledge();
  client_->serve();
  while (const EventPtr event{rd_kafka_queue_poll(queue_.get(), to_ms(timeout))}) {
    if (rd_kafka_event_type(event.get()) != RD_KAFKA_EVENT_REBALANCE) {
      WEIR_TRY(check_event(event.get()));
      continue;
    }
    Rebalance rebalance;
    rebalance.partitions = partitions_of(rd_kafka_event_topic_partition_list(event.get()));
    if (rd_kafka_event_error(event.get()) == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS) {
      was_assigned_ = true;
    } else {
      rebalance.kind = rd_kafka_assignment_lost(client_->get()) != 0 ? Rebalance::Kind::kLost
                                                                     : Rebalance::Kind::kRevoked;
    }
    unacknowledged_ = rebalance.kind;
    return std::optional(std::move(rebalance));
  }
  WEIR_TRY(client_->check_fatal("stay in group " + group_));
  WEIR_TRY(client_->check_login());
  return std::optional<Rebalance>();
}

Duration GroupMember::time_without_poll() const {
  return rd_kafka_assignment_lost(client_->get()) != 0 ? Duration::zero() : poll_due_.left();
}

Status GroupMember::commit(std::span<const PartitionOffset> offsets) {
  const std::string action = "commit the offsets of group " + group_;
  if (metadata().generation < 0) {
    return Error(
        was_assigned_ ? Errc::kFenced : Errc::kTimedOut,
        fmt::format("cannot {}: this client is not in the current generation; poll to join it",
                    action));
  }
  const QueuePtr reply(rd_kafka_queue_new(client_->get()));
  WEIR_TRY(client_->check(rd_kafka_commit_queue(client_->get(), offset_list(offsets).get(),
                                                reply.get(), nullptr, nullptr),
                          action));
  const EventPtr event(rd_kafka_queue_poll(reply.get(), to_ms(client_->config().api_timeout)));
  return client_->check(event ? rd_kafka_event_error(event.get()) : RD_KAFKA_RESP_ERR__TIMED_OUT,
                        action);
}

GroupMetadata GroupMember::library_metadata() const {
  GroupMetadata result{group_, -1, "", instance_id_};
  const GroupMetadataPtr current(rd_kafka_consumer_group_metadata(client_->get()));
  if (!current) {
    return result;
  }
#if RD_KAFKA_VERSION >= 0x020800ff
  result.generation = rd_kafka_consumer_group_metadata_generation_id(current.get());
  result.member_id = text_of(rd_kafka_consumer_group_metadata_member_id(current.get()));
#else
  // There are no accessors. The serialized form is: magic, generation, group id, NUL, member id, NUL.
  constexpr std::string_view kMagic = "CGMDv2:";
  void* buffer = nullptr;
  std::size_t size = 0;
  const ErrorPtr failed(rd_kafka_consumer_group_metadata_write(current.get(), &buffer, &size));
  const ByteView bytes(static_cast<const char*>(buffer), size);
  const std::size_t member_at = kMagic.size() + sizeof result.generation + group_.size() + 1;
  if (!failed && bytes.starts_with(kMagic) && member_at < size) {
    std::memcpy(&result.generation, bytes.data() + kMagic.size(), sizeof result.generation);
    result.member_id = bytes.substr(member_at, bytes.find('\0', member_at) - member_at);
  }
  rd_kafka_mem_free(nullptr, buffer);
#endif
  return result;
}

GroupMetadata GroupMember::metadata() const {
  GroupMetadata result = library_metadata();
  if (result.member_id.empty() || rd_kafka_assignment_lost(client_->get()) != 0) {
    result.generation = -1;
  }
  if (result.member_id.empty()) {
    result.member_id = "unknown";
  }
  return result;
}

}  // namespace weir::log::kafka
