#include "operators/session/departed_producers.h"

namespace weir::internal {
namespace {

constexpr std::size_t kDepartedProducersMax = 1'024;

}  // namespace

// A processor with a state directory uses its transactional id as its client id. The client id of
// lanes is "<application id>/<process id>/lanes", optionally followed by "@<server>".
std::string DepartedProducers::transactional_id_of(const GroupMemberDescription& member) const {
  const std::string client = member.client_id.substr(0, member.client_id.find('@'));
  if (member.client_id.starts_with(process_id_prefix(group_))) {
    return member.client_id;
  }
  const std::size_t first = client.find('/');
  const std::size_t last = client.rfind('/');
  if (first < last && client.substr(last).starts_with("/lanes") &&
      group_.starts_with(client.substr(0, first))) {
    return process_id_prefix(group_) + client.substr(first + 1, last - first - 1);
  }
  return member_id_prefix(group_) + member.member_id;
}

void DepartedProducers::observe(const GroupDescription& group) {
  for (auto& [id, is_member] : is_member_) {
    is_member = false;
  }
  while (is_member_.size() > kDepartedProducersMax + group.members.size()) {
    is_member_.erase(is_member_.begin());
  }
  for (const GroupMemberDescription& member : group.members) {
    is_member_[transactional_id_of(member)] = true;
  }
}

std::vector<std::string> DepartedProducers::take() {
  std::vector<std::string> departed;
  for (const auto& [id, is_member] : is_member_) {
    if (!is_member) {
      departed.push_back(id);
    }
  }
  std::erase_if(is_member_, [](const auto& entry) { return !entry.second; });
  return departed;
}

}  // namespace weir::internal
