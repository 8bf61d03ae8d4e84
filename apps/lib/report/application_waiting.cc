#include "apps/lib/report/application_waiting.h"

#include <weir/runtime/internal/pause.h>

#include <fmt/format.h>

#include <algorithm>
#include <map>

namespace weir::report {
namespace {

constexpr std::int64_t kStalledInputAfterMs = 20'000;
constexpr std::int64_t kSecondLookAfterMs = 1'000;
constexpr std::size_t kExaminedInputsMax = 8;
constexpr Duration kExaminedInputsTime = std::chrono::seconds(1);

// What one member reads in one group. It may leave one input unread while it reads another.
struct MemberInputs {
  std::string group;
  const ApplicationInstance* member = nullptr;  // null if nobody has the partitions
  std::vector<InputSnapshot> inputs = {};
};

const ApplicationInstance* task_owner(const std::vector<ApplicationInstance>& members,
                                      const CommittedTask& task) {
  const auto found = std::ranges::find_if(members, [&](const ApplicationInstance& member) {
    return std::ranges::any_of(task.inputs, [&](const InputSnapshot& input) {
      return member.partitions.contains(input.partition);
    });
  });
  return found == members.end() ? nullptr : &*found;
}

std::vector<log::PartitionState> partitions_if_readable(log::LogSurvey& survey,
                                                        const std::string& topic) {
  auto listed = survey.partitions(topic);
  return listed.ok() ? std::move(listed).value() : std::vector<log::PartitionState>();
}

// Skips transaction markers and open transactions, which nobody can process.
std::optional<WaitingInput> oldest_unread_input(const ApplicationSources& sources,
                                                std::vector<InputSnapshot> inputs, Timestamp now) {
  std::erase_if(inputs, [](const InputSnapshot& input) { return input.lag_records <= 0; });
  std::ranges::sort(inputs, std::greater(), &InputSnapshot::lag_records);
  inputs.resize(std::min(inputs.size(), kExaminedInputsMax));
  const std::shared_ptr<log::LogSurvey> survey =
      sources.survey ? sources.survey : log::LogSurvey::of_backend(*sources.log);
  std::map<std::string, std::vector<log::PartitionState>> topics;
  std::vector<log::ReadPosition> positions;
  for (const InputSnapshot& input : inputs) {
    const auto [topic, is_new] = topics.try_emplace(input.partition.topic);
    if (is_new) {
      topic->second = partitions_if_readable(*survey, topic->first);
    }
    const auto state =
        std::ranges::find(topic->second, input.partition, &log::PartitionState::name);
    if (state != topic->second.end()) {
      positions.push_back({&*state, input.position});
    }
  }
  const auto records = survey->next_records(positions, log::IsolationLevel::kReadCommitted,
                                            system_clock().monotonic() + kExaminedInputsTime);
  std::optional<WaitingInput> oldest;
  for (std::size_t i = 0; i < records.size(); ++i) {
    const std::optional<Timestamp> time = records[i] ? records[i]->timestamp : std::nullopt;
    if (!time.has_value()) {
      continue;
    }
    const Timestamp since = *time < 0 || *time > now ? 0 : *time;  // 0: the record does not tell
    if (!oldest.has_value() || since < oldest->since) {
      oldest = WaitingInput{positions[i].partition->name, positions[i].offset, since};
    }
  }
  return oldest;
}

// A replay has old timestamps too, but commits.
bool commits_soon(const ApplicationSources& sources, const MemberInputs& reader) {
  internal::pause_for(std::chrono::milliseconds(kSecondLookAfterMs));
  const auto offsets = sources.log->admin().group_offsets(reader.group);
  return offsets.ok() && std::ranges::any_of(*offsets, [&](const PartitionOffset& commit) {
           const auto input =
               std::ranges::find(reader.inputs, commit.first, &InputSnapshot::partition);
           return input != reader.inputs.end() && commit.second.offset > input->position;
         });
}

std::optional<WaitingInput> waiting_input_of(const ApplicationSources& sources,
                                             const MemberInputs& reader, bool is_suspected,
                                             const internal::InstanceRun& run) {
  const bool has_lag = std::ranges::any_of(
      reader.inputs, [](const InputSnapshot& input) { return input.lag_records > 0; });
  std::uint64_t progress = has_lag ? 1 : 0;
  for (const InputSnapshot& input : reader.inputs) {
    progress += 2 * static_cast<std::uint64_t>(input.position.value());
  }
  const Timestamp now = system_clock().now();
  const ApplicationWatch::Standstill seen = sources.watch->note_progress(
      fmt::format("{}/{}", reader.group, reader.member != nullptr ? reader.member->id : ""),
      progress, now);
  const auto is_overdue = [&](Timestamp since) {
    return is_suspected || now - since - kStalledInputAfterMs >= run.commit_interval_ms;
  };
  if (!has_lag || (!seen.may_be_older && !is_overdue(seen.seen_from))) {
    return std::nullopt;
  }
  std::optional<WaitingInput> waiting = oldest_unread_input(sources, reader.inputs, now);
  if (!waiting.has_value()) {
    return waiting;
  }
  if (!seen.may_be_older || waiting->since == 0) {
    waiting->since = std::max(waiting->since, seen.seen_from);
  }
  waiting->since = std::max(waiting->since, std::min(run.recorded_at, now));
  const bool is_confirmed = is_suspected || now - seen.seen_from >= kSecondLookAfterMs;
  return is_overdue(waiting->since) && (is_confirmed || !commits_soon(sources, reader))
             ? waiting
             : std::nullopt;
}

}  // namespace

std::vector<CommittedTask> committed_tasks(const ApplicationStatus& status,
                                           const AppSnapshot& recorded) {
  std::vector<CommittedTask> tasks;
  tasks.reserve(recorded.tasks.size());
  for (const TaskSnapshot& task : recorded.tasks) {
    tasks.push_back({status.id, task.inputs});
  }
  for (const LanesSnapshot& lanes : recorded.lanes) {
    const auto group = std::ranges::find(status.sessions, lanes.group, &SessionGroup::name);
    for (const InputSnapshot& input : lanes.inputs) {
      if (group == status.sessions.end() || group->unseen.contains(input.partition) ||
          group->instances.empty()) {
        tasks.push_back({lanes.group, {input}});
      }
    }
  }
  return tasks;
}

std::optional<WaitingInput> find_waiting_input(const ApplicationSources& sources,
                                               const std::vector<ApplicationInstance>& members,
                                               const internal::ApplicationRuns& runs,
                                               const std::vector<CommittedTask>& tasks) {
  std::map<std::pair<std::string, const ApplicationInstance*>, MemberInputs> readers;
  for (const CommittedTask& task : tasks) {
    const ApplicationInstance* const owner = task_owner(members, task);
    if (owner == nullptr || !owner->is_live) {
      MemberInputs& reader =
          readers.try_emplace({task.group, owner}, MemberInputs{task.group, owner}).first->second;
      reader.inputs.insert(reader.inputs.end(), task.inputs.begin(), task.inputs.end());
    }
  }
  std::optional<WaitingInput> longest;
  for (const auto& [key, reader] : readers) {
    const bool has_member = reader.member != nullptr;
    const auto run = has_member ? runs.instances.find(reader.member->id) : runs.instances.begin();
    const bool is_suspected = members.empty() || (has_member && !reader.member->silence.empty());
    std::optional<WaitingInput> waiting =
        waiting_input_of(sources, reader, is_suspected,
                         run == runs.instances.end() ? internal::InstanceRun() : run->second);
    if (waiting.has_value() && (!longest.has_value() || waiting->since < longest->since)) {
      waiting->instance = has_member ? reader.member->id : "";
      longest = std::move(waiting);
    }
  }
  return longest;
}

}  // namespace weir::report
