#include "operators/session/departed_producers.h"

#include "operators/commit/committer.h"

#include <weir/runtime/internal/member_hosts.h>
#include <weir/runtime/logger.h>

#include <algorithm>

namespace weir::internal {
namespace {

constexpr std::size_t kDepartedProducersMax = 1'024;
constexpr int kFenceAttempts = 3;

}  // namespace

// A processor with a state directory uses its transactional id as its client id. The client id of
// lanes is "<application id>/<process id>/lanes", optionally followed by "@<server>".
std::string DepartedProducers::transactional_id_of(const GroupMemberDescription& member) const {
  const std::string client = member.client_id.substr(0, member.client_id.find('@'));
  if (member.client_id.starts_with(process_id_prefix(options_.group))) {
    return member.client_id;
  }
  const std::size_t first = client.find('/');
  const std::size_t last = client.rfind('/');
  if (first < last && client.substr(last).starts_with("/lanes") &&
      options_.group.starts_with(client.substr(0, first))) {
    return process_id_prefix(options_.group) + client.substr(first + 1, last - first - 1);
  }
  return member_id_prefix(options_.group) + member.member_id;
}

// The holder of a shared directory has the same client id as a process that is a node, but uses the
// id of its member.
std::vector<std::string> DepartedProducers::possible_ids_of(
    const GroupMemberDescription& member) const {
  std::vector<std::string> ids{transactional_id_of(member)};
  if (member.host == kInProcessHost) {
    ids.push_back(member_id_prefix(options_.group) + member.member_id);
  }
  return ids;
}

void DepartedProducers::observe(const GroupDescription& group) {
  for (auto& [id, is_member] : is_member_) {
    is_member = false;
  }
  while (is_member_.size() > kDepartedProducersMax + group.members.size()) {
    is_member_.erase(is_member_.begin());
  }
  for (const GroupMemberDescription& member : group.members) {
    for (const std::string& id : possible_ids_of(member)) {
      is_member_[id] = true;
    }
  }
}

void DepartedProducers::fence(const std::string& own_id) {
  std::vector<std::string> departed;
  for (const auto& [id, is_member] : is_member_) {
    if (!is_member && id != own_id) {
      departed.push_back(id);
    }
  }
  std::erase_if(is_member_, [](const auto& entry) { return !entry.second; });
  std::erase_if(fencing_, [](const std::future<void>& task) {
    return task.wait_for(Duration::zero()) == std::future_status::ready;
  });
  if (!options_.lanes.has_threads) {
    fence_all(departed);
  } else if (!departed.empty()) {
    fencing_.push_back(std::async(std::launch::async, [this, departed] { fence_all(departed); }));
  }
}

// A process that has restarted has the same id again.
Status DepartedProducers::fence_if_absent(const std::string& id) const {
  WEIR_TRY_ASSIGN(const GroupDescription group, log_.admin().describe_group(options_.group));
  const bool is_back =
      std::ranges::any_of(group.members, [&](const GroupMemberDescription& member) {
        return std::ranges::count(possible_ids_of(member), id) > 0;
      });
  return is_back ? Status() : fence_producer(log_, id);
}

void DepartedProducers::fence_all(const std::vector<std::string>& ids) const {
  for (const std::string& id : ids) {
    Status fenced;
    for (int attempt = 0; attempt < kFenceAttempts && !is_stopped_; ++attempt) {
      fenced = fence_if_absent(id);
      if (fenced.ok()) {
        break;
      }
    }
    if (!fenced.ok()) {
      WEIR_WARN(
          "cannot abort the transaction of a departed member; its partitions may wait for "
          "transaction.timeout.ms transactional.id={} error=\"{}\"",
          id, fenced.error().to_string());
    }
  }
}

}  // namespace weir::internal
