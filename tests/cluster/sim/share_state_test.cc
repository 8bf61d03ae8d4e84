#include "tests/cluster/sim/fault_injector.h"
#include "tests/cluster/sim/scenario.h"

#include <gtest/gtest.h>

namespace weir::log::sim::share_state_test {
namespace {

constexpr std::int16_t kDeliveriesMax = 5;
constexpr std::int16_t kFinished = INT16_MAX;

// What the members of the group have seen of one record.
struct Fate {
  std::int16_t deliveries = 0;  // the highest count
  bool is_settled = false;      // a member has accepted or rejected it
  // The count of its last confirmed release, or kFinished.
  std::int16_t confirmed = 0;
};
using Fates = std::map<std::int64_t, Fate>;

bool always_fails(std::int64_t offset) {
  return offset % 37 == 5;
}

// Fetches and acknowledges in turn, and sometimes drops its records by closing the session.
//
// A deposed leader can deliver a record that is finished, but it cannot commit. So the rule is about
// deliveries whose acknowledgement succeeds: they respect all that was confirmed before the fetch.
class Member {
 public:
  Member(Clients& clients, std::string name, Fates& fates)
      : simulation_(clients.cluster.simulation()),
        name_(std::move(name)),
        topic_(clients.cluster.history().find(kOrders)->topic_id),
        fates_(fates),
        client_(clients) {
    reopen();
  }

 private:
  struct Held {
    std::int64_t offset = 0;
    std::int16_t deliveries = 0;
    std::int16_t confirmed_before = 0;
    bool is_released = false;
  };

  void reopen() {
    epoch_ = 0;
    client_.refresh(kOrders.topic, [this] {
      node_ = client_.route(kOrders).leader;
      fetch();
    });
  }

  void fetch() {
    const protocol::ShareFetchRequest request{
        .group_id = "jobs",
        .member_id = name_,
        .share_session_epoch = epoch_++,
        .max_wait_ms = 300,
        .max_records = static_cast<std::int32_t>(simulation_.rng().between(1, 8)),
        .share_acquire_mode = static_cast<std::int8_t>(simulation_.percent(50)),
        .topics = {{topic_, {{0}}}}};
    client_.call(node_, request,
                 [this, before = fates_](const protocol::ShareFetchResponse* response) {
                   on_fetched(response, before);
                 });
  }

  void on_fetched(const protocol::ShareFetchResponse* response, const Fates& before) {
    if (response == nullptr || response->error_code != 0 ||
        response->responses.at(0).partitions.at(0).error_code != 0) {
      reopen();
      return;
    }
    std::vector<Held> held;
    for (const auto& range : response->responses[0].partitions[0].acquired_records) {
      WEIR_SIM_CHECK(simulation_, range.delivery_count <= kDeliveriesMax,
                     "deliveries stop at the limit", "offset {}", range.first_offset);
      for (std::int64_t offset = range.first_offset; offset <= range.last_offset; ++offset) {
        const auto known = before.find(offset);
        held.push_back({offset, range.delivery_count,
                        known == before.end() ? std::int16_t{0} : known->second.confirmed});
        fates_[offset].deliveries = std::max(fates_[offset].deliveries, range.delivery_count);
      }
    }
    if (held.empty()) {
      fetch();
    } else {
      simulation_.after(simulation_.between(us(1), ms(40)), [this, held] { acknowledge(held); });
    }
  }

  void acknowledge(std::vector<Held> held) {
    const bool is_first = std::ranges::all_of(held, [](auto one) { return one.deliveries == 1; });
    const bool closes = is_first && simulation_.percent(10);
    protocol::ShareAcknowledgeRequest request{
        "jobs", name_, closes ? -1 : epoch_++, false, {{topic_, {{0}}}}};
    held.resize(closes ? held.size() / 2 : held.size());
    for (Held& one : held) {
      one.is_released = always_fails(one.offset) || (is_first && simulation_.percent(20));
      const int type = one.is_released ? 2 : 1 + 2 * static_cast<int>(simulation_.percent(10));
      request.topics[0].partitions[0].acknowledgement_batches.push_back(
          {one.offset, one.offset, {static_cast<std::int8_t>(type)}});
      fates_[one.offset].is_settled = fates_[one.offset].is_settled || !one.is_released;
    }
    client_.call(
        node_, request, [this, held, closes](const protocol::ShareAcknowledgeResponse* response) {
          const bool is_confirmed = response != nullptr && response->error_code == 0 &&
                                    response->responses.at(0).partitions.at(0).error_code == 0;
          if (is_confirmed) {
            confirm(held);
          }
          is_confirmed && !closes ? fetch() : reopen();
        });
  }

  void confirm(const std::vector<Held>& held) {
    for (const Held& one : held) {
      WEIR_SIM_CHECK(simulation_, one.deliveries > one.confirmed_before,
                     "a confirmed acknowledgement is never forgotten",
                     "offset {} came with count {} after {}", one.offset, one.deliveries,
                     one.confirmed_before);
      std::int16_t& confirmed = fates_[one.offset].confirmed;
      confirmed = std::max(confirmed, one.is_released ? one.deliveries : kFinished);
    }
  }

  Simulation& simulation_;
  const std::string name_;
  const Uuid topic_;
  Fates& fates_;
  KafkaClient client_;
  NodeId node_ = kNoNode;
  std::int32_t epoch_ = 0;
};

struct ShareRun : Scenario {
  explicit ShareRun(std::uint64_t seed)
      : Scenario({.internal_partitions = 2}, seed), admin(work.clients) {}

  // Repeats the request at the group's coordinator until `is_done` accepts a response.
  template <class Request, class IsDone>
  void insist(const std::string& what, const Request& request, const IsDone& is_done) {
    const auto is_reached = std::make_shared<bool>(false);
    ask(request, is_done, is_reached);
    await(what, [&] { return *is_reached; });
  }
  template <class Request, class IsDone>
  void ask(const Request& request, const IsDone& is_done, const std::shared_ptr<bool>& is_reached) {
    admin.find_coordinator(0, "jobs", [this, request, is_done, is_reached](NodeId node) {
      const auto on_response = [this, request, is_done, is_reached](const auto* response) {
        *is_reached = response != nullptr && is_done(*response);
        if (!*is_reached) {
          ask(request, is_done, is_reached);
        }
      };
      admin.call(node, request, on_response, ms(15'000));
    });
  }

  void begin_at_zero() {
    insist("the offsets are reset",
           protocol::AlterShareGroupOffsetsRequest{"jobs", {{kOrders.topic, {{0, 0}}}}},
           [](const auto& response) {
             return response.error_code == 0 &&
                    response.responses.at(0).partitions.at(0).error_code == 0;
           });
  }

  void run() {
    work.clients.pause = ms(100);
    create_orders({1, 2, 3});
    FaultInjector faults(cluster);
    faults.degrade_network();
    work.add_producer({kOrders});
    begin_at_zero();
    for (const char* name : {"ann", "bob", "cat"}) {
      members.emplace_back(work.clients, name, fates);
    }
    work.clients.loss_percent = 1;
    for (int count = 0; count < 6 && !simulation.has_failed(); ++count) {
      simulation.run_for(simulation.between(ms(1), ms(2500)));
      faults.inject();
    }
    work.finish();
    simulation.run_for(ms(1000));
    insist("the group finishes every record",
           protocol::DescribeShareGroupOffsetsRequest{{{"jobs"}}}, [](const auto& response) {
             const auto& topics = response.groups.at(0).topics;
             return !topics.empty() && topics[0].partitions.at(0).lag == 0;
           });
    for (std::int64_t offset = 0; offset < orders().end().value(); ++offset) {
      const Fate& fate = fates[offset];
      // The response with the last delivery may have been lost.
      WEIR_SIM_CHECK(simulation, fate.is_settled || fate.deliveries >= kDeliveriesMax - 2,
                     "a record is settled or reaches the delivery limit",
                     "offset {} had {} deliveries", offset, fate.deliveries);
    }
  }

  KafkaClient admin;
  Fates fates;
  std::deque<Member> members;
};

TEST(SimulatedShareGroup, AWaitingFetchGetsTheRecordsOfAMemberWhoseLockExpires) {
  ShareRun run(1);
  run.create_orders({1, 2, 3});
  run.await_writes(run.work.add_producer({kOrders}), 1);
  run.work.clients.are_stopping = true;
  run.begin_at_zero();
  std::map<std::string, std::pair<std::int16_t, Duration>> deliveries;
  for (const std::string name : {"hung", "next"}) {
    const protocol::ShareFetchRequest request{.group_id = "jobs",
                                              .member_id = name,
                                              .max_wait_ms = 50'000,
                                              .max_records = 1000,
                                              .topics = {{run.orders().topic_id, {{0}}}}};
    const auto note = [&, name](const protocol::ShareFetchResponse* response) {
      const auto& acquired = response->responses.at(0).partitions.at(0).acquired_records;
      deliveries[name] = {acquired.at(0).delivery_count, run.simulation.now()};
    };
    run.simulation.run_for(ms(200));
    run.admin.call(run.orders().state.leader, request, note, ms(55'000));
    run.await("a fetch returns", [&] { return deliveries.contains(name); });
  }
  EXPECT_EQ(deliveries["next"].first, 2);
  const Duration held = deliveries["next"].second - deliveries["hung"].second;
  EXPECT_EQ(std::chrono::round<std::chrono::seconds>(held).count(), 30);
}

TEST(SimulatedShareGroup, KeepsConfirmedAcknowledgementsAndLosesNoRecordUnderFaults) {
  const std::uint64_t first = weir::testing::seed_of_run();
  const std::uint64_t count =
      weir::testing::given_seed() ? 1 : weir::testing::rounds<std::uint64_t>(3, 300);
  for (std::uint64_t seed = first; seed < first + count; ++seed) {
    ShareRun run(seed);
    run.run();
    ASSERT_EQ(run.simulation.failure(), "");
    EXPECT_FALSE(run.fates.empty());
  }
}

}  // namespace
}  // namespace weir::log::sim::share_state_test
