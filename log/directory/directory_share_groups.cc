#include "log/directory/directory_share_groups.h"

#include "log/coordinator/group/share_group_service.h"
#include "log/directory/directory_coordinators.h"

#include <fmt/format.h>

namespace weir::log {
namespace {

// Runs `request(done)` on the executor, and waits for the value that it passes to `done`.
template <class Value, class Request>
Result<Value> await_share_answer(DirectoryCoordinators& coordinators, const std::string& group,
                                 const Request& request) {
  struct Answer {
    ErrorCode code = protocol::error::kNone;
    Value value = {};
    std::atomic<bool> is_done = false;
  };
  const auto answer = std::make_shared<Answer>();  // the callback can outlive a timeout
  const Done<Value> done = [answer](ErrorCode code, Value value) {
    answer->code = code;
    answer->value = std::move(value);
    answer->is_done = true;
  };
  if (!coordinators.executor().run([&] { request(done); }, answer->is_done, kLocalWriteTimeout)) {
    return Error(Errc::kTimedOut,
                 fmt::format("the coordinator of share group {} did not answer in time; check the "
                             "disk and try again",
                             group));
  }
  WEIR_TRY(share_group_error(answer->code, group));
  return std::move(answer->value);
}

ShareGroupService share_service_of(DirectoryCoordinators& coordinators) {
  return {coordinators.groups(), coordinators.share_state()};
}

}  // namespace

Status share_group_error(std::int16_t code, const std::string& group) {
  const auto failure = [&group](Errc errc, std::string_view cause) {
    return Error(errc, fmt::format("share group {}: {}", group, cause));
  };
  switch (code) {
    case protocol::error::kNone:
      return {};
    case protocol::error::kNonEmptyGroup:
      return failure(Errc::kLocked, "it has members; stop its consumers first");
    case protocol::error::kGroupIdNotFound:
      return failure(Errc::kInvalidArgument, "a group of another type has this id; use another");
    case protocol::error::kInvalidGroupId:
      return failure(Errc::kInvalidArgument, "an id has 1 to 32,767 bytes");
    case protocol::error::kUnknownTopicOrPartition:
      return failure(Errc::kUnknownTopic, "a topic or partition does not exist");
    case protocol::error::kGroupAuthorizationFailed:
    case protocol::error::kTopicAuthorizationFailed:
      return failure(Errc::kUnauthorized, "the ACLs of the group or of a topic do not allow this");
    case protocol::error::kUnsupportedVersion:
      return failure(Errc::kUnsupported, kShareGroupsAreOff);
    default:
      return failure(
          Errc::kUnavailable,
          fmt::format("its coordinator is not available (Kafka error code {}); try again", code));
  }
}

Result<std::map<TopicPartition, ShareOffsets>> DirectoryShareGroups::offsets(
    const std::string& group) const {
  using Partitions = std::vector<TopicIdPartition>;
  using Described = std::vector<ShareOffsets>;
  const auto list = [&](const Done<Partitions>& done) {
    share_service_of(coordinators_).partitions(group, done);
  };
  WEIR_TRY_ASSIGN(const Partitions partitions,
                  await_share_answer<Partitions>(coordinators_, group, list));
  const auto describe = [&](const Done<Described>& done) {
    coordinators_.share_state().describe(group, partitions, [done](Described each) {
      done(protocol::error::kNone, std::move(each));
    });
  };
  WEIR_TRY_ASSIGN(const Described described,
                  await_share_answer<Described>(coordinators_, group, describe));
  std::map<TopicPartition, ShareOffsets> found;
  coordinators_.host().visit_metadata([&](const MetadataImage& image) {
    for (std::size_t i = 0; i < described.size(); ++i) {
      if (const TopicImage* topic = image.find(partitions[i].topic_id)) {
        found.emplace(TopicPartition{topic->name, partitions[i].partition}, described[i]);
      }
    }
  });
  return found;
}

Status DirectoryShareGroups::reset(
    const std::string& group, std::span<const std::pair<TopicPartition, Offset>> starts) const {
  if (group.empty() || group.size() > kShareGroupIdBytesMax) {
    return share_group_error(protocol::error::kInvalidGroupId, group.substr(0, 100));
  }
  std::vector<ShareStart> asked;
  for (const auto& [name, start] : starts) {
    const Uuid topic_id = coordinators_.host().leader_of(name).topic_id;
    if (topic_id.is_zero()) {
      return Error(Errc::kUnknownTopic,
                   fmt::format("share group {} cannot start in {}: the partition does not exist",
                               group, name.to_string()));
    }
    asked.push_back({{topic_id, name.partition}, start});
  }
  const auto change = [&](const Done<bool>& done) {
    share_service_of(coordinators_).reset_offsets(group, asked, [done](ErrorCode code) {
      done(code, true);
    });
  };
  return await_share_answer<bool>(coordinators_, group, change).status();
}

Status DirectoryShareGroups::delete_state(const std::string& group) const {
  const auto erase = [&](const Done<std::vector<Uuid>>& done) {
    share_service_of(coordinators_).delete_offsets(group, std::nullopt, done);
  };
  return await_share_answer<std::vector<Uuid>>(coordinators_, group, erase).status();
}

}  // namespace weir::log
