#include "apps/lib/cli/write_order.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <vector>

namespace weir::cli {
namespace {

constexpr std::uint64_t kRecordsPerClockReading = 64;
constexpr std::size_t kDescribedGroupsMax = 200;

// Other consumers and session processors do not merge partitions by time.
bool is_running_pipeline(const GroupDescription& group) {
  return std::ranges::any_of(group.members, [&](const GroupMemberDescription& member) {
    return member.client_id.starts_with(group.group_id + "/") &&
           member.client_id.find("/thread-") != std::string::npos;
  });
}

// During a rebalance, only its offsets name the topics of a group.
bool group_reads_topic(Admin& admin, const GroupDescription& group, const std::string& topic) {
  for (const GroupMemberDescription& member : group.members) {
    if (std::ranges::count(member.partitions, topic, &TopicPartition::topic) > 0) {
      return true;
    }
  }
  const Result<std::vector<PartitionOffset>> offsets = admin.group_offsets(group.group_id);
  return offsets.ok() && std::ranges::any_of(*offsets, [&](const PartitionOffset& offset) {
           return offset.first.topic == topic;
         });
}

}  // namespace

Status WriteOrder::await_turn(log::Producer& producer, internal::ExactTime time,
                              Destination destination) {
  if (find_reader_ && records_ % kRecordsPerClockReading == 0 &&
      system_clock().monotonic() >= next_look_) {
    look_for_reader();
  }
  ++records_;
  if (!is_kept_ ||
      (time == sent_time_ && destination.topic == sent_topic_ && destination.key == sent_key_)) {
    return {};
  }
  sent_time_ = time;
  sent_topic_ = destination.topic;
  sent_key_ = destination.key;
  return producer.flush();
}

void WriteOrder::finish() {
  if (find_reader_ && records_ > kRecordsPerClockReading) {
    look_for_reader();
  }
}

void WriteOrder::look_for_reader() {
  const MonotonicTime began = system_clock().monotonic();
  const Result<std::optional<std::string>> found = find_reader_();
  const MonotonicTime now = system_clock().monotonic();
  next_look_ = now + std::max<MonotonicTime>(std::chrono::seconds(1), 20 * (now - began));
  if (found.ok() && !found->has_value()) {
    return;
  }
  find_reader_ = nullptr;
  if (!found.ok()) {
    if (times_ == Times::kKnown) {
      notices_->warn(fmt::format(
          "cannot tell whether an application reads the topic ({}); one that is running can read "
          "later records before earlier ones of another partition, so start it after the load",
          found.error().message()));
    }
    return;
  }
  const std::string application = found->value_or("");
  is_kept_ = times_ == Times::kKnown;
  if (!is_kept_) {
    notices_->warn_of_file(fmt::format(
        "application {} is running, and can read later records before earlier ones of another "
        "partition; if it takes their times from the payload, pass --timestamp-field",
        application));
  } else if (records_ == 0) {
    notices_->warn(fmt::format(
        "application {} is running, so each record must be stored before a later one is sent; for "
        "a faster load, stop the application",
        application));
  } else {
    notices_->warn(fmt::format(
        "application {} has started during this load, and may have read some records out of order; "
        "any others follow one at a time. For exact results, reset it afterwards",
        application));
  }
}

Result<std::optional<std::string>> find_running_reader(Admin& admin, const std::string& topic) {
  WEIR_TRY_ASSIGN(std::vector<std::string> groups, admin.list_groups());
  const bool has_more = groups.size() > kDescribedGroupsMax;
  groups.resize(std::min(groups.size(), kDescribedGroupsMax));
  for (const std::string& name : groups) {
    const Result<GroupDescription> group = admin.describe_group(name);
    if (group.ok() && is_running_pipeline(*group) && group_reads_topic(admin, *group, topic)) {
      return std::optional<std::string>(name);
    }
    if (!group.ok() && is_retriable(group.error().code())) {
      return group.error();  // each further request could take as long
    }
  }
  if (has_more) {
    return Error(Errc::kUnsupported,
                 fmt::format("the log has more than {} groups", kDescribedGroupsMax));
  }
  return std::optional<std::string>();
}

// A list omits the forbidden groups without an error, but a description fails.
Status check_groups_are_visible(Admin& admin) {
  const Result<GroupDescription> any = admin.describe_group("weir.any");
  if (!any.ok() && any.error().code() == Errc::kUnauthorized) {
    return Error(Errc::kUnauthorized, "this user may not describe all groups");
  }
  return {};
}

}  // namespace weir::cli
