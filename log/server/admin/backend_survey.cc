#include "log/server/admin/backend_survey.h"

#include "log/directory/directory_layout.h"

#include <algorithm>

namespace weir::log::admin {
namespace {

Result<NextRecord> read_next_record(RecordSource& source, const ReadPosition& position,
                                    Duration wait, MonotonicTime deadline) {
  WEIR_TRY(source.assign({position.partition->name}));
  WEIR_TRY(source.seek(0, position.offset));
  do {
    WEIR_TRY_ASSIGN(const std::vector<RecordBlock> blocks, source.poll(wait));
    for (const RecordBlock& block : blocks) {
      WEIR_TRY(block.status);
      if (!block.records.empty()) {
        return NextRecord{block.records.front().offset, block.records.front().timestamp};
      }
    }
    if (source.at_end(0)) {
      return NextRecord{source.position(0)};
    }
    if (blocks.empty() && wait == Duration::zero()) {
      break;  // a later call finds the tiered record downloaded
    }
  } while (system_clock().monotonic() < deadline);
  return Error(Errc::kTimedOut, "the record was not read in time");
}

}  // namespace

Result<ClusterState> BackendSurvey::cluster() {
  return Error(Errc::kUnsupported,
               "the nodes of this log are not known; describing them needs a connection without "
               "authentication, or with PLAIN, SCRAM or PEM files");
}

Result<std::vector<PartitionState>> BackendSurvey::partitions(const std::string& topic) {
  std::vector<TopicDescription> topics;
  if (topic.empty()) {
    WEIR_TRY_ASSIGN(topics, backend_.admin().list_topics());
    std::ranges::sort(topics, {}, &TopicDescription::name);
  } else {
    WEIR_TRY_ASSIGN(topics.emplace_back(), backend_.admin().describe_topic(topic));
  }
  std::vector<PartitionState> states;
  for (const TopicDescription& one : topics) {
    for (std::int32_t i = 0; i < one.partitions; ++i) {
      states.push_back({.name = {one.name, PartitionId(i)}, .topic_id = one.id});
    }
  }
  return states;
}

Result<std::vector<TopicSetting>> BackendSurvey::topic_settings(const std::string& topic) {
  return backend_.admin().topic_settings(topic);
}

std::vector<Result<Offset>> BackendSurvey::offsets(Partitions states, SurveyedOffset which) {
  std::vector<TopicPartition> names;
  names.reserve(states.size());
  for (const PartitionState* state : states) {
    names.push_back(state->name);
  }
  const Result<std::vector<PartitionOffsets>> all =
      which == SurveyedOffset::kLocalLogStart
          ? Error(Errc::kUnsupported, "the local log start offset is not known")
          : backend_.admin().list_partition_offsets(names);
  if (!all.ok()) {
    return std::vector<Result<Offset>>(states.size(), all.error());
  }
  std::vector<Result<Offset>> results;
  results.reserve(states.size());
  for (const PartitionOffsets& at : *all) {
    results.emplace_back(which == SurveyedOffset::kLogStart ? at.log_start : at.high_watermark);
  }
  return results;
}

Result<GroupListing> BackendSurvey::list_groups() {
  WEIR_TRY_ASSIGN(const std::vector<std::string> ids, backend_.admin().list_groups());
  GroupListing listing;
  for (const std::string& id : ids) {
    listing.groups.push_back({{id, "", "", "", -1, {}}, ""});
  }
  return listing;
}

void BackendSurvey::describe_groups(std::span<SurveyedGroup> groups) {
  Status outage;  // each further group would wait as long
  for (SurveyedGroup& group : groups) {
    group.failure = outage.ok() ? describe(group) : outage;
    if (!group.failure.ok() && is_retriable(group.failure.error().code())) {
      outage = group.failure;
    }
  }
}

Status BackendSurvey::describe(SurveyedGroup& group) {
  const std::string id = group.description.group_id;
  Result<GroupDescription> found = backend_.admin().describe_group(id);
  if (found.ok()) {
    group.description = *std::move(found);
    group.knows_members = group.description.state != "Unknown";
  } else if (found.error().code() != Errc::kNotFound &&
             found.error().code() != Errc::kUnsupported) {
    return found.error();
  }
  if (group.type != "share") {
    WEIR_TRY_ASSIGN(const auto committed, backend_.admin().group_offsets(id));
    for (const auto& [partition, at] : committed) {
      group.positions.push_back({partition, at.offset, std::nullopt, at.metadata});
    }
  }
  return {};
}

std::vector<std::optional<NextRecord>> BackendSurvey::next_records(
    std::span<const ReadPosition> positions, IsolationLevel isolation, MonotonicTime deadline) {
  std::vector<std::optional<NextRecord>> results(positions.size());
  const auto source = backend_.make_source(
      {.poll_bytes_max = 1, .read_committed = isolation == IsolationLevel::kReadCommitted});
  const Duration wait = std::chrono::milliseconds(backend_.is_shared() ? 20 : 0);
  for (std::size_t i = 0;
       source.ok() && i < positions.size() && system_clock().monotonic() < deadline; ++i) {
    if (const auto next = read_next_record(**source, positions[i], wait, deadline); next.ok()) {
      results[i] = *next;
    }
  }
  return results;
}

}  // namespace weir::log::admin

namespace weir::log {

std::unique_ptr<LogSurvey> LogSurvey::of_backend(Backend& backend) {
  return std::make_unique<admin::BackendSurvey>(backend);
}

bool is_log_topic(const std::string& topic) {
  return is_internal_topic(topic);
}

}  // namespace weir::log
