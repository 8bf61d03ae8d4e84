#include "apps/weir/backup_record.h"

#include <weir/runtime/internal/job_record.h>

#include <algorithm>

namespace weir::cli {
namespace {

using weir::internal::JobRecord;

// Without --every, a long gap, such as a weekend, is forgotten by a tenth with each backup.
std::int64_t expected_backup_interval(const std::optional<JobRecord>& last,
                                      const BackupAttempt& attempt) {
  if (attempt.every_ms > 0) {
    return std::max(attempt.every_ms, attempt.ended - attempt.began);
  }
  return last ? std::max(attempt.ended - last->time, last->interval_ms - last->interval_ms / 10)
              : 0;
}

// A directory creates __consumer_offsets with the first commit for another topic.
Status create_offsets_topic(Admin& admin, Group& group, const std::string& id) {
  WEIR_TRY_ASSIGN(const std::vector<TopicDescription> topics, admin.list_topics());
  if (topics.empty()) {
    return Error(Errc::kUnknownTopic, "the log has no topics yet");
  }
  const PartitionOffset first{{topics.front().name, PartitionId(0)},
                              {Offset(0), kNoLeaderEpoch, ""}};
  WEIR_TRY(group.commit({&first, 1}));
  return admin.delete_group_offsets(id, {&first.first, 1});
}

}  // namespace

Status record_backup(Backend& log, const BackupAttempt& attempt) {
  const std::string id = weir::internal::backup_group(attempt.url);
  WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> stored, log.admin().group_offsets(id));
  // The offset means nothing. This partition is the only one that every log with groups has.
  const TopicPartition place{"__consumer_offsets", PartitionId(0)};
  const auto last = std::ranges::find(stored, place, &PartitionOffset::first);
  std::optional<JobRecord> record =
      last == stored.end() ? std::nullopt : JobRecord::decode(last->second.metadata);
  if (attempt.outcome.ok()) {
    record = JobRecord{.state = JobRecord::State::kFinished,
                       .is_continuous = attempt.every_ms > 0,
                       .time = attempt.ended,
                       .since = attempt.ended,
                       .interval_ms = expected_backup_interval(record, attempt),
                       .location = attempt.url};
  } else if (record) {
    record->state = JobRecord::State::kFailed;
    record->since = attempt.ended;
    record->error = attempt.outcome.error().message();
  } else {
    return {};
  }
  const PartitionOffset carrier{place, {Offset(0), kNoLeaderEpoch, record->encode()}};
  WEIR_TRY_ASSIGN(const std::unique_ptr<Group> group, log.make_group(id));
  if (const Status exists = log.admin().describe_topic(place.topic).status(); !exists.ok()) {
    WEIR_TRY(exists.error().code() == Errc::kUnknownTopic
                 ? create_offsets_topic(log.admin(), *group, id)
                 : exists);
  }
  return group->commit({&carrier, 1});
}

}  // namespace weir::cli
