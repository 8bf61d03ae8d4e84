#include "tests/cluster/sim/sim_group.h"

#include "tests/cluster/sim/sim_transactor.h"

namespace weir::log::sim {
namespace {

constexpr std::int16_t kUnanswered = protocol::error::kRequestTimedOut;
constexpr std::int16_t kUnknownMemberId = 25;
constexpr std::int16_t kMemberIdRequired = 79;
constexpr std::int64_t kOffsetsPerGeneration = 1'000'000;

}  // namespace

SimGroup::SimGroup(Clients& clients, std::string name, TopicPartition partition,
                   std::size_t members)
    : clients_(clients),
      simulation_(clients.cluster.simulation()),
      name_(std::move(name)),
      partition_(std::move(partition)),
      active_(members) {
  while (members_.size() < members) {
    rejoin(members_.emplace_back(clients), 0);
  }
}

void SimGroup::rejoin(Member& member, std::int16_t code) {
  if (code == kUnknownMemberId) {
    member.id.clear();
  }
  member.client.find_coordinator(0, name_, [this, &member](NodeId node) {
    member.coordinator = node;
    join(member);
  });
}

void SimGroup::join(Member& member) {
  protocol::JoinGroupRequest request{name_, 2000, 2000, member.id, std::nullopt, "simulated"};
  request.protocols.push_back({"one-owner", {}});
  member.client.call(
      member.coordinator, request,
      [this, &member](const protocol::JoinGroupResponse* got) {
        const std::int16_t code = got == nullptr ? kUnanswered : got->error_code;
        if (code == 0 || code == kMemberIdRequired) {
          member.id = got->member_id;
        }
        if (code == 0) {
          sync(member, *got);
        } else {
          rejoin(member, code);
        }
      },
      ms(3000));
}

void SimGroup::sync(Member& member, const protocol::JoinGroupResponse& joined) {
  member.generation = joined.generation_id;
  protocol::SyncGroupRequest request{name_, member.generation, member.id};
  if (!joined.members.empty()) {
    request.assignments.push_back({simulation_.pick(joined.members).member_id, {"owner"}});
  }
  member.client.call(
      member.coordinator, request,
      [this, &member](const protocol::SyncGroupResponse* got) {
        if (got == nullptr || got->error_code != 0) {
          rejoin(member, got == nullptr ? kUnanswered : got->error_code);
          return;
        }
        member.is_owner = got->assignment.data == "owner";
        resume(member);
      },
      ms(3000));
}

void SimGroup::resume(Member& member) {
  if (!member.is_owner) {
    go_on(member, 0);
    return;
  }
  const std::string& owner = owners_.try_emplace(member.generation, member.id).first->second;
  WEIR_SIM_CHECK(simulation_, owner == member.id, "a partition has one owner in a generation",
                 "generation {}: {} and {}", member.generation, owner, member.id);
  member.client.call(member.coordinator, offset_fetch(name_, partition_),
                     [this, &member](const protocol::OffsetFetchResponse* got) {
                       const std::optional<std::int64_t> offset = offset_in(got);
                       const std::int64_t expected = committed_before(member.generation);
                       WEIR_SIM_CHECK(simulation_, !offset || *offset >= expected,
                                      "a new owner sees the commits of earlier generations",
                                      "generation {} starts at {} instead of {}", member.generation,
                                      *offset, expected);
                       go_on(member, offset ? std::int16_t{0} : kUnanswered);
                     });
}

void SimGroup::go_on(Member& member, std::int16_t code) {
  if (code != 0) {
    rejoin(member, code);
  } else if (clients_.are_stopping) {
    --active_;
  } else {
    // Now and then a member stalls until its session has expired.
    const Duration pause = simulation_.percent(3) ? ms(3000) : 2 * clients_.pause;
    simulation_.after(simulation_.between(pause / 2, pause), [this, &member] { work(member); });
  }
}

void SimGroup::work(Member& member) {
  if (member.is_owner && simulation_.percent(60)) {
    commit(member);
    return;
  }
  member.client.call(member.coordinator,
                     protocol::HeartbeatRequest{name_, member.generation, member.id},
                     [this, &member](const protocol::HeartbeatResponse* got) {
                       go_on(member, got == nullptr ? kUnanswered : got->error_code);
                     });
}

void SimGroup::commit(Member& member) {
  const std::int64_t offset = member.generation * kOffsetsPerGeneration + ++commits_;
  protocol::OffsetCommitRequest request{name_, member.generation, member.id};
  request.topics.push_back({partition_.topic, {{partition_.partition.value(), offset}}});
  member.client.call(member.coordinator, request,
                     [this, &member, offset](const protocol::OffsetCommitResponse* got) {
                       const std::int16_t code =
                           got == nullptr ? kUnanswered
                                          : got->topics.at(0).partitions.at(0).error_code;
                       if (code == 0) {
                         committed_[member.generation] = offset;
                         simulation_.count("offset commits");
                       }
                       go_on(member, code);
                     });
}

std::int64_t SimGroup::committed_before(std::int32_t generation) const {
  const auto after = committed_.lower_bound(generation);
  return after == committed_.begin() ? -1 : std::prev(after)->second;
}

void SimGroup::audit() {
  const std::int64_t offset = fetch_committed(clients_, members_[0].client, name_, partition_);
  WEIR_SIM_CHECK(simulation_, offset >= committed_before(INT32_MAX),
                 "an acknowledged offset commit is kept", "{} instead of {}", offset,
                 committed_before(INT32_MAX));
}

}  // namespace weir::log::sim
