#include "log/coordinator/group/share_group_service.h"

#include "log/coordinator/group/group_query.h"
#include "log/coordinator/group/share_group_topics.h"
#include "log/format/protocol/error_codes.h"

#include <utility>

namespace weir::log {
namespace {

std::int16_t first_failure(std::int16_t code, const GroupStatus& status) {
  return code != protocol::error::kNone ? code : static_cast<std::int16_t>(status.error);
}

}  // namespace

void ShareGroupService::partitions(
    const std::string& group,
    std::function<void(std::int16_t, std::vector<TopicIdPartition>)> done) const {
  const auto read = [group](GroupManager& manager, GroupTime /*now*/, GroupEffects& /*out*/) {
    const ModernGroups& groups = manager.modern_groups();
    ShareWorkAnswer answer{groups.require(group, GroupType::kShare)};
    if (answer.status.ok()) {
      answer.work.partitions = initialized_partitions(*groups.find(group), groups.host());
    }
    return answer;
  };
  query_group(*groups_, group, read,
              [reply = std::move(done)](std::int16_t code, ShareWorkAnswer answer) {
                reply(first_failure(code, answer.status), std::move(answer.work.partitions));
              });
}

void ShareGroupService::reset_offsets(const std::string& group, std::vector<ShareStart> starts,
                                      Callback done) const {
  std::vector<TopicIdPartition> named;
  named.reserve(starts.size());
  for (const ShareStart& start : starts) {
    named.push_back(start.partition);
  }
  const auto begin = [group, named](GroupManager& manager, GroupTime now, GroupEffects& /*out*/) {
    return begin_share_reset(manager.modern_groups(), group, named, now);
  };
  query_group(*groups_, group, begin,
              [self = *this, group, offsets = std::move(starts), reply = std::move(done)](
                  std::int16_t code, const ShareWorkAnswer& answer) {
                if (const std::int16_t failure = first_failure(code, answer.status); failure != 0) {
                  reply(failure);
                  return;
                }
                self.state_->reset(group, answer.work.epoch, offsets,
                                   self.finishing(group, answer.work, reply));
              });
}

void ShareGroupService::delete_offsets(
    const std::string& group, std::optional<std::vector<Uuid>> topics,
    std::function<void(std::int16_t, std::vector<Uuid>)> done) const {
  const auto begin = [group, asked = std::move(topics)](GroupManager& manager, GroupTime now,
                                                        GroupEffects& /*out*/) {
    return begin_share_deletion(manager.modern_groups(), group, asked, now);
  };
  query_group(*groups_, group, begin,
              [self = *this, group, reply = std::move(done)](std::int16_t code,
                                                             const ShareWorkAnswer& answer) {
                const std::vector<Uuid>& deleted = answer.work.deleted_topics;
                if (deleted.empty()) {
                  reply(first_failure(code, answer.status), {});
                  return;
                }
                const auto report = [reply, deleted](std::int16_t outcome) {
                  reply(outcome, outcome == protocol::error::kNone ? deleted : std::vector<Uuid>());
                };
                self.state_->remove(group, answer.work.partitions,
                                    self.finishing(group, answer.work, report));
              });
}

void ShareGroupService::initialize(const std::string& group, const ShareStateWork& work) const {
  state_->initialize(group, work.epoch, work.partitions,
                     finishing(group, work, [](std::int16_t /*code*/) {}));
}

ShareGroupService::Callback ShareGroupService::finishing(const std::string& group,
                                                         const ShareStateWork& work,
                                                         Callback done) const {
  return [groups = groups_, group, work, reply = std::move(done)](std::int16_t outcome) {
    const auto finish = [group, work, outcome](GroupManager& manager, GroupTime now,
                                               GroupEffects& /*out*/) {
      return finish_share_work(manager.modern_groups(), group, work, outcome, now);
    };
    query_group(*groups, group, finish,
                [outcome, reply](std::int16_t code, const GroupStatus& status) {
                  reply(outcome != protocol::error::kNone ? outcome : first_failure(code, status));
                });
  };
}

}  // namespace weir::log
