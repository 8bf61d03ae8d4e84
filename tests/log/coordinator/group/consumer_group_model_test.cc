// Random members of both protocols in one group, with lost messages, refused appends, reloads and
// changing topics. No partition may ever have two owners that can commit, and the group must
// converge.
#include "log/coordinator/group/assignors.h"
#include "log/coordinator/group/group_migration.h"
#include "log/coordinator/group/regex_subscriptions.h"
#include "tests/log/coordinator/group/modern_group_world.h"
#include "tests/support/size_of_run.h"

#include <algorithm>
#include <list>

namespace weir::log::consumer_group_model_test {
namespace {

constexpr std::int32_t kTimeoutMs = 8000;  // of sessions and of rebalances

struct Client {
  enum class Phase { kMustJoin, kJoining, kSyncing, kStable };

  bool is_classic = false;
  std::string id = {};
  std::optional<std::string> instance = {};
  TopicNames topics = {};
  bool uses_regex = false;  // which matches all topics
  std::int32_t epoch = 0;
  PartitionSet owned = {};
  std::optional<PartitionSet> told = {};  // an assignment that it has not applied yet
  Timestamp heard_at = 0;                 // it gives up its partitions kTimeoutMs later
  bool sends_all = true;
  bool sends_owned = false;
  Phase phase = Phase::kMustJoin;
  RequestToken token = 0;
  PartitionSet claimed = {};  // in its last classic join
};

class Model {
 public:
  explicit Model(std::uint64_t seed) : rng_(seed), world_(config(rng_)) {
    world_.grow("a", 4);
    world_.grow("b", 3);
  }

  void run() {
    for (int step = 0; step < 500 && !::testing::Test::HasFailure(); ++step) {
      world_.refusal = rng_.chance(1, 25) ? 15 : 0;
      if (rng_.chance(1, 10)) {
        disturb();
      }
      act(static_cast<std::int64_t>(rng_.below(300)));
    }
    world_.refusal = 0;
    is_lossy_ = false;
    for (int step = 0; step < 200; ++step) {
      act(300);
    }
    expect_convergence();
  }

  std::size_t migrations = 0;
  std::size_t fenced = 0;  // partitions that a lost response has withdrawn

 private:
  static GroupConfig config(Rng& rng) {
    GroupConfig result;
    result.modern.consumer_session_timeout_ms = kTimeoutMs;
    result.modern.consumer_assignment_interval_ms = rng.chance(1, 2) ? 1000 : 0;
    return result;
  }
  bool is_lost() { return is_lossy_ && rng_.chance(1, 15); }
  TopicNames any_topics() {
    return rng_.chance(2, 3) ? TopicNames{"a", "b"} : TopicNames{rng_.chance(1, 2) ? "a" : "b"};
  }

  void act(std::int64_t ms) {
    world_.advance(ms);
    for (Client& client : clients_) {
      if (world_.now.wall - client.heard_at >= kTimeoutMs &&
          (!client.owned.empty() || client.told)) {
        lose_partitions(client);
      }
    }
    receive();
    for (Client& client : clients_) {
      if (rng_.chance(2, 3)) {
        client.is_classic ? act_classic(client) : act_consumer(client);
        receive();
      }
    }
    const GroupType type = world_.manager->modern_groups().find("g") != nullptr
                               ? GroupType::kConsumer
                               : GroupType::kClassic;
    migrations += std::exchange(type_, type) != type ? 1U : 0U;
  }

  void own(Client& client, PartitionSet partitions) {
    for (const Client& other : clients_) {
      for (const TopicIdPartition& partition : partitions) {
        ASSERT_TRUE(&other == &client || !other.owned.contains(partition))
            << client.id << " and " << other.id << " own partition " << partition.partition.value();
      }
    }
    client.owned = std::move(partitions);
  }
  static void lose_partitions(Client& client) {
    client.owned.clear();
    client.told.reset();
    client.epoch = client.is_classic ? client.epoch : 0;
    client.phase = client.phase == Client::Phase::kStable ? Client::Phase::kMustJoin : client.phase;
  }

  // --- The consumer protocol

  MemberHeartbeat heartbeat_of(const Client& client) const {
    MemberHeartbeat request = modern_group_testing::staying(client.id, client.epoch);
    request.instance_id = client.instance;
    if (client.sends_all || client.epoch == 0) {
      request.rebalance_timeout_ms = 3 * kTimeoutMs;
      request.topics = client.uses_regex ? TopicNames() : client.topics;
      request.regex = client.uses_regex ? ".*" : "";
      request.assignor = assignor_;
    }
    if (request.topics || client.sends_owned) {
      request.owned = client.owned;
    }
    return request;
  }

  void act_consumer(Client& client) {
    if (client.told && (!is_lossy_ || rng_.chance(1, 2))) {
      own(client, *std::exchange(client.told, std::nullopt));
      client.sends_owned = true;
    }
    const MemberHeartbeat request = heartbeat_of(client);
    client.sends_all = true;
    const HeartbeatAnswer answer =
        is_lost() ? HeartbeatAnswer{{GroupError::kNotCoordinator}} : world_.send(request);
    if (answer.regex_query && !is_lost()) {
      resolve_regex(world_.manager->modern_groups(), "g", *answer.regex_query, {"a", "b"},
                    world_.now);
    }
    const int code = is_lost() ? 16 : modern_group_testing::number(answer.status.error);
    if (code == 0) {
      client.epoch = answer.epoch;
      client.heard_at = world_.now.wall;
      client.sends_all = client.sends_owned = false;
      client.told = answer.assignment ? answer.assignment : client.told;
    } else if (code == 25 || code == 69 || code == 110) {
      lose_partitions(client);
    } else {
      ASSERT_TRUE(code == 14 || code == 15 || code == 16 || code == 111) << answer.status.message;
      if (answer.assignment && answer.epoch > client.epoch && client.told) {
        expect_fenced_beyond(*answer.assignment, client);
      }
    }
  }

  // In the protocol, a partition that a member has yet to take looks like one that it has given up.
  // If the response that withdraws it is lost, the member still reads it, but must not commit.
  void expect_fenced_beyond(const PartitionSet& assigned, Client& client) {
    PartitionSet withdrawn;
    for (const TopicIdPartition& partition : *client.told) {
      if (!assigned.contains(partition) && !client.owned.contains(partition)) {
        withdrawn.insert(partition);
      }
    }
    std::erase_if(*client.told, [&](const auto& one) { return withdrawn.contains(one); });
    for (const TopicPartition& partition : with_topic_names(withdrawn, world_)) {
      const PartitionOffset offset{partition, {}};
      const GroupIdentity who{"g", client.epoch, client.id, client.instance};
      EXPECT_EQ(world_.manager->commit(who, {&offset, 1}, false, world_.now),
                GroupError::kStaleMemberEpoch);
      EXPECT_EQ(world_.manager->commit(who, {&offset, 1}, true, world_.now),
                GroupError::kIllegalGeneration);
      ++fenced;
    }
  }

  // --- The classic protocol

  void act_classic(Client& client) {
    if (client.phase == Client::Phase::kStable && !is_lost()) {
      const GroupError error =
          world_.manager->heartbeat({"g", client.epoch, client.id, std::nullopt}, world_.now);
      if (error == GroupError::kNone) {
        client.heard_at = world_.now.wall;
      } else {
        fail(client, error);
      }
    } else if (client.phase == Client::Phase::kMustJoin) {
      if (!is_cooperative_) {
        client.owned.clear();
      }
      const ConsumerSubscription subscription{{client.topics.begin(), client.topics.end()},
                                              {},
                                              with_topic_names(client.owned, world_),
                                              client.epoch,
                                              {}};
      JoinGroupRequest request = modern_group_testing::classic_join(client.id, "any", subscription);
      client.claimed = client.owned;
      request.session_timeout_ms = kTimeoutMs;
      request.requires_known_id = true;
      client.token = world_.send(request);
      client.phase = Client::Phase::kJoining;
    }
  }

  static void fail(Client& client, GroupError error) {
    if (error == GroupError::kUnknownMemberId || error == GroupError::kIllegalGeneration) {
      client.owned.clear();
    }
    if (error == GroupError::kUnknownMemberId) {
      client.id.clear();
    }
    client.phase = Client::Phase::kMustJoin;
  }

  void receive() {
    for (Client& client : clients_) {
      if (const auto join = world_.joins.extract(client.token); !join.empty()) {
        on_joined(client, join.mapped());
      }
    }
    for (Client& client : clients_) {
      const auto sync = world_.syncs.extract(client.token);
      if (sync.empty()) {
        continue;
      }
      if (sync.mapped().error != GroupError::kNone || is_lost()) {
        fail(client, sync.mapped().error);
        continue;
      }
      const PartitionSet given =
          with_topic_ids(decode_assignment(sync.mapped().assignment)->partitions, world_);
      // The leader withholds what the member has claimed, even if it has lost that meanwhile.
      const bool has_revoked = !std::ranges::includes(given, client.claimed);
      own(client, given);
      client.heard_at = world_.now.wall;
      client.phase = has_revoked ? Client::Phase::kMustJoin : Client::Phase::kStable;
    }
  }

  void on_joined(Client& client, const JoinGroupAnswer& answer) {
    if (answer.error == GroupError::kMemberIdRequired) {
      client.id = answer.member_id;
    }
    if (answer.error != GroupError::kNone || is_lost()) {
      fail(client, answer.error);
      return;
    }
    client.epoch = answer.generation;
    std::vector<GroupSubscriber> subscribers;
    for (const JoinedMember& member : answer.members) {
      const ConsumerSubscription said = decode_subscription(member.metadata).value();
      subscribers.push_back({member.member_id, std::nullopt,
                             TopicNames(said.topics.begin(), said.topics.end()), said.owned,
                             said.generation});
    }
    SyncGroupRequest request{"g", client.epoch, client.id, {}, {}, {}, {}};
    for (const auto& [id, partitions] : assign_cooperative_sticky(counts(), subscribers)) {
      request.assignments.emplace_back(id, encode_assignment({partitions, std::nullopt}));
    }
    client.token = world_.send(request);
    client.phase = Client::Phase::kSyncing;
  }

  PartitionCounts counts() const {
    return {{"a", world_.image.find("a")->partitions}, {"b", world_.image.find("b")->partitions}};
  }

  // --- Events

  void disturb() {
    const std::uint64_t kind = clients_.empty() ? 0 : rng_.below(10);
    if (kind < 3 && clients_.size() < 5) {
      add_client();
    } else if (kind < 6) {
      remove_client(std::next(clients_.begin(), rng_.between(0, std::ssize(clients_) - 1)));
    } else if (kind == 6 && !clients_.back().is_classic) {
      clients_.back().topics = any_topics();
      clients_.back().uses_regex = rng_.chance(1, 3);
      clients_.back().sends_all = true;
    } else if (kind == 7 && classic_percent_ == 0) {  // a classic leader would have to notice it
      const std::int32_t count = counts().at("b");
      if (rng_.chance(1, 3)) {
        world_.delete_topic("b");
      }
      world_.grow("b", count + 1);
    } else {
      reload();
    }
  }

  void add_client() {
    Client client{.is_classic = rng_.chance(classic_percent_, 100), .topics = any_topics()};
    if (!client.is_classic) {
      client.id = "m" + std::to_string(++names_);
      client.instance = rng_.chance(1, 4) ? std::optional("host-" + client.id) : std::nullopt;
    }
    clients_.push_back(std::move(client));
  }

  void remove_client(std::list<Client>::iterator at) {
    const Client gone = std::move(*at);
    clients_.erase(at);
    const bool says_so = rng_.chance(3, 4);
    if (says_so && gone.is_classic) {
      const LeavingMember leaving{gone.id, std::nullopt};
      world_.manager->leave("g", {&leaving, 1}, world_.now, world_.effects);
      world_.carry_out();
    } else if (says_so) {
      MemberHeartbeat request = modern_group_testing::staying(gone.id, gone.instance ? -2 : -1);
      request.instance_id = gone.instance;
      world_.send(request);
    }
    if (gone.instance && rng_.chance(1, 2)) {
      clients_.push_back(
          {.id = "m" + std::to_string(++names_), .instance = gone.instance, .topics = gone.topics});
    }
  }

  // The log must have all that the coordinator knows of a consumer group, and nothing else.
  void reload() {
    const GroupSnapshot before = world_.manager->snapshot("g");
    world_.compact(rng_.below(world_.log.size() + 1), rng_.chance(1, 2));
    world_.reload();
    if (before.type == GroupType::kConsumer) {
      const GroupSnapshot after = world_.manager->snapshot("g");
      EXPECT_EQ(after.generation, before.generation);
      EXPECT_EQ(after.state, before.state);
      EXPECT_TRUE(after.members == before.members);
    }
  }

  void expect_convergence() {
    TopicNames subscribed;
    std::size_t owned = 0;
    for (const Client& client : clients_) {
      const TopicNames topics = client.uses_regex ? TopicNames{"a", "b"} : client.topics;
      subscribed.insert(topics.begin(), topics.end());
      owned += client.owned.size();
      for (const TopicPartition& partition : with_topic_names(client.owned, world_)) {
        EXPECT_TRUE(topics.contains(partition.topic));
      }
    }
    std::size_t all = 0;
    for (const std::string& topic : subscribed) {
      all += static_cast<std::size_t>(counts().at(topic));
    }
    const GroupSnapshot group = world_.manager->snapshot("g");
    EXPECT_EQ(owned, all) << "in a " << group_type_name(group.type) << " group";
    EXPECT_EQ(group.members.size(), clients_.size());
    EXPECT_TRUE(clients_.empty() || group.state == GroupState::kStable);
  }

  Rng rng_;
  modern_group_testing::World world_;
  const std::uint32_t classic_percent_ = rng_.chance(1, 2) ? 60 : 0;
  const bool is_cooperative_ = rng_.chance(1, 2);
  const std::string assignor_ = rng_.chance(1, 3) ? "range" : "uniform";
  bool is_lossy_ = true;
  std::list<Client> clients_;
  int names_ = 0;
  GroupType type_ = GroupType::kClassic;
};

TEST(ConsumerGroupModel, NoPartitionHasTwoOwnersAndTheGroupConverges) {
  const std::uint64_t first = weir::testing::seed_of_run();
  const std::uint64_t count =
      weir::testing::given_seed() ? 1 : weir::testing::rounds<std::uint64_t>(60, 20'000);
  std::size_t migrations = 0;
  for (std::uint64_t seed = first; seed < first + count && !HasFailure(); ++seed) {
    SCOPED_TRACE("WEIR_TEST_SEED=" + std::to_string(seed));
    Model model(seed);
    model.run();
    migrations += model.migrations;
  }
  EXPECT_GE(migrations, count - 1);
}

TEST(ConsumerGroupModel, AMemberCannotCommitAPartitionThatALostResponseHasWithdrawn) {
  // With the second seed, it has unsubscribed within the assignment interval.
  for (const std::uint64_t seed : {536'089'530U, 106'901'643U}) {
    Model model(seed);
    model.run();
    EXPECT_GT(model.fenced, 0U) << seed;
  }
}

}  // namespace
}  // namespace weir::log::consumer_group_model_test
