#include "apps/lib/main/steps.h"

#include "apps/lib/export/core/outage.h"

#include <weir/operators/app_snapshot.h>
#include <weir/operators/internal/failed_rows.h>
#include <weir/operators/internal/user_topics.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::main_program {
namespace {

constexpr Duration kStepIntervalMin = std::chrono::milliseconds(10);
constexpr Duration kStepCheckInterval = std::chrono::seconds(1);
// An import that waits makes its source keep data.
constexpr Duration kImportWaitMax = std::chrono::seconds(60);
// A source notices within its timeout, by default a minute, that a reader has crashed.
constexpr Duration kStandbyTimeMax = std::chrono::seconds(90);
constexpr Duration kStepDelayWarned = std::chrono::seconds(15);

bool is_imported(std::span<const Job> jobs, const std::string& topic) {
  return std::ranges::any_of(jobs, [&](const Job& job) {
    return job.source != nullptr && topic.starts_with(job.import_options.name + ".");
  });
}

std::string foreign_topic(const std::string& topic) {
  return fmt::format("no import of this program writes topic {}", topic);
}

std::string delay_text(std::string_view cause) {
  return fmt::format("the exported tables keep their last consistent result: {}; see `weir status`",
                     cause);
}

// Why the export cannot run in steps; empty if it can.
std::string step_obstacle(const Job& exporter, std::span<const Job> jobs,
                          const internal::UserTopics& topics) {
  if (!exporter.destination->supports_steps()) {
    return "its destination commits at any record";
  }
  for (const Job& job : jobs) {
    if (job.source != nullptr && !job.source->supports_steps()) {
      return fmt::format("the source of import {} does not support steps", job.import_options.name);
    }
  }
  for (const auto& [name, input] : topics.inputs) {
    if (input.is_global) {
      return fmt::format("topic {} is read as a global table", name);
    }
    if (topics.outputs.contains(name)) {
      return fmt::format("the pipeline reads its own output topic {}", name);
    }
    if (!is_imported(jobs, name)) {
      return foreign_topic(name);
    }
  }
  const std::string& topic = exporter.export_options.topic;
  if (!topics.outputs.contains(topic) && !is_imported(jobs, topic)) {
    return "the pipeline does not name that topic as an output";
  }
  return topics.has_lanes ? "the pipeline has lanes, whose sessions do not wait for each other"
                          : "";
}

void warn_of_eventual_results(const Job& job, const std::string& reason) {
  WEIR_WARN(
      "the export of {} is eventually consistent and can show part of a transaction, because {}",
      job.export_options.topic, reason);
}

// A record behind a cut can make the cleaner remove one before it.
void warn_of_compaction(Admin& admin, const std::string& name) {
  Result<TopicDescription> topic = admin.describe_topic(name);
  if (topic.ok() && topic->config["cleanup.policy"].find("compact") != std::string::npos &&
      topic->config.try_emplace("min.compaction.lag.ms", "0").first->second == "0") {
    WEIR_WARN(
        "topic {} can be compacted before it is exported, which makes its table inconsistent; set "
        "its min.compaction.lag.ms above the longest delay of the export",
        name);
  }
}

Result<std::vector<PartitionOffsets>> offsets_of_topic(Admin& admin, const std::string& name) {
  WEIR_TRY_ASSIGN(const TopicDescription topic, admin.describe_topic(name));
  std::vector<TopicPartition> partitions(static_cast<std::size_t>(topic.partitions));
  std::ranges::generate(partitions, [&name, next = 0]() mutable {
    return TopicPartition{name, PartitionId(next++)};
  });
  return admin.list_partition_offsets(partitions);
}

// Kafka acknowledges a commit before it writes the markers, so the last stable offsets can lag.
Result<exporting::Cut> high_watermarks_of(Admin& admin, const Job& job) {
  WEIR_TRY_ASSIGN(const auto offsets, offsets_of_topic(admin, job.export_options.topic));
  std::vector<Offset> ends(offsets.size());
  std::ranges::transform(offsets, ends.begin(), &PartitionOffsets::high_watermark);
  return exporting::Cut(std::move(ends));
}

Result<bool> are_readable(Admin& admin, const std::set<std::string>& topics) {
  for (const std::string& topic : topics) {
    WEIR_TRY_ASSIGN(const auto offsets, offsets_of_topic(admin, topic));
    if (!std::ranges::equal(offsets, offsets, std::greater_equal(), &PartitionOffsets::last_stable,
                            &PartitionOffsets::high_watermark)) {
      return false;
    }
  }
  return true;
}

// Returns false after kImportWaitMax, or at the stop.
Result<bool> await_condition(const std::function<Result<bool>()>& condition,
                             const std::stop_token& stop) {
  const MonotonicTime began = system_clock().monotonic();
  for (Duration waited{}; !stop.stop_requested() && waited < kImportWaitMax;
       waited = system_clock().monotonic() - began) {
    if (Result<bool> holds = condition(); !holds.ok() || *holds) {
      return holds;
    }
    exporting::wait_unless_stopped(std::chrono::milliseconds(1) + waited / 100, stop);
  }
  return false;
}

}  // namespace

Steps::Steps(std::span<const Job> jobs, const Topology& topology, bool follows) {
  for (const Job& job : jobs) {
    if (job.source != nullptr) {
      gates_.try_emplace(&job);
    }
  }
  if (gates_.empty()) {
    return;
  }
  const internal::UserTopics topics = internal::user_topics(topology);
  for (const auto& [name, input] : topics.inputs) {
    inputs_.insert(name);
  }
  for (const Job& job : jobs) {
    if (job.destination == nullptr) {
      continue;
    }
    if (const std::string obstacle = step_obstacle(job, jobs, topics); obstacle.empty()) {
      cuts_.try_emplace(&job);
      interval_ = std::clamp(job.destination->commit_interval(), kStepIntervalMin, interval_);
      if (!topics.outputs.contains(job.export_options.topic)) {
        inputs_.insert(job.export_options.topic);
      }
    } else if (follows) {
      warn_of_eventual_results(job, obstacle);
    }
  }
}

exporting::Cuts* Steps::cuts_of(const Job& job) {
  const auto found = cuts_.find(&job);
  return found == cuts_.end() ? nullptr : &found->second;
}

void Steps::note_input() {
  if (!has_input_.exchange(true)) {
    bell_.ring();
  }
}

// An error that lasts also stops the pipeline or a job, which explain it better.
void Steps::run(Admin& admin, App& app, const std::stop_token& stop) {
  const std::stop_callback wake(stop, [this] { bell_.ring(); });
  for (const auto& [job, cuts] : cuts_) {
    warn_of_compaction(admin, job->export_options.topic);
  }
  while (!stop.stop_requested()) {
    const MonotonicTime began = system_clock().monotonic();
    if (!has_input_ && suspension_.empty() && !has_new_output(admin)) {
      current_at_ = began;
      bell_.wait(kStepCheckInterval);
      continue;
    }
    const Result<Delay> outcome = step(admin, app, stop);
    for (auto& [job, gate] : gates_) {
      gate.open();
    }
    const Delay delay = outcome.ok() ? *outcome : outcome.error().message();
    if (!delay.empty()) {
      has_input_ = true;
    }
    report(delay, began);
    const bool has_cut = delay.empty() && suspension_.empty();
    exporting::wait_unless_stopped(has_cut ? interval_ : kStepCheckInterval, stop);
  }
}

// Timers and redrives write results without input.
bool Steps::has_new_output(Admin& admin) {
  return std::ranges::any_of(cuts_, [&](auto& entry) {
    const Result<exporting::Cut> ends = high_watermarks_of(admin, *entry.first);
    return !ends.ok() || *ends != entry.second.latest();
  });
}

Result<Steps::Delay> Steps::step(Admin& admin, App& app, const std::stop_token& stop) {
  if (const std::string reason = rival(admin, app); !reason.empty()) {
    had_rival_ = true;
    return suspend(reason);
  }
  if (std::exchange(had_rival_, false)) {  // the next cut may be far away
    for (auto& [job, cuts] : cuts_) {
      cuts.publish(std::vector<Offset>());
    }
  }
  for (auto& [job, gate] : gates_) {
    gate.close();
  }
  std::set<std::string> foreign = inputs_;
  for (auto& [job, gate] : gates_) {
    const auto arrival = gate.await_arrival(kStepCheckInterval);
    if (!arrival) {
      return fmt::format("import {} is copying, reading a large transaction, or paused",
                         job->import_options.name);
    }
    WEIR_TRY(check_stalls(*arrival));
    for (const std::string& topic : arrival->topics) {
      foreign.erase(topic);
    }
  }
  if (!foreign.empty()) {
    return suspend(foreign_topic(*foreign.begin()));
  }
  has_input_ = false;
  WEIR_TRY_ASSIGN(const bool is_drained, drain(admin, app, stop));
  if (!is_drained) {
    return Delay("the pipeline is behind its imports");
  }
  WEIR_TRY(internal::check_failed_rows(app));
  WEIR_TRY(cut(admin));
  if (!std::exchange(suspension_, {}).empty()) {
    WEIR_WARN("the exported tables are consistent again");
  }
  return Delay();
}

Status Steps::check_stalls(const importing::ImportGate::Arrival& arrival) const {
  const auto stalled = std::ranges::find_first_of(inputs_, arrival.stalled_topics);
  if (stalled == inputs_.end()) {
    return {};
  }
  return Error(Errc::kInvalidConfig,
               fmt::format("input topic {} no longer follows its table", *stalled));
}

Status Steps::await_ended_imports(Admin& admin, const std::stop_token& stop) {
  for (auto& [job, gate] : gates_) {
    const auto arrival = gate.await_arrival(Duration::zero());
    if (!arrival || !has_exports()) {
      return {};
    }
    if (const Status current = check_stalls(*arrival); !current.ok()) {
      return Error(current.error().code(), delay_text(current.error().message()));
    }
  }
  await_condition([&] { return are_readable(admin, inputs_); }, stop)
      .status()
      .ignore("the pipeline reports an input that is missing or hidden");
  return {};
}

// A crashed instance keeps the group from being stable, so only a stable group decides.
std::string Steps::rival(Admin& admin, const App& app) {
  const std::string& application = app.options().application_id;
  if (const auto group = admin.describe_group(application);
      group.ok() && group->state == "Stable") {
    std::set<std::string> instances;
    for (const GroupMemberDescription& member : group->members) {
      if (const auto instance = instance_of_client(application, member.client_id)) {
        instances.insert(instance->id);
      }
    }
    if (instances.size() > 1) {
      return "several instances run the application";
    }
  } else if (had_rival_) {
    return suspension_;
  }
  for (auto& [job, gate] : gates_) {
    if (gate.standby_since() <= system_clock().monotonic() - kStandbyTimeMax) {
      return fmt::format("another process runs import {}", job->import_options.name);
    }
  }
  return {};
}

Result<bool> Steps::drain(Admin& admin, App& app, const std::stop_token& stop) {
  WEIR_TRY_ASSIGN(const bool is_readable,
                  await_condition([&] { return are_readable(admin, inputs_); }, stop));
  if (!is_readable) {
    return false;
  }
  WEIR_TRY_ASSIGN(const std::unique_ptr<DrainWatch> watch, app.watch_drain());
  return await_condition([&] { return watch->done(); }, stop);
}

Status Steps::cut(Admin& admin) {
  for (auto& [job, cuts] : cuts_) {
    WEIR_TRY_ASSIGN(exporting::Cut ends, high_watermarks_of(admin, *job));
    cuts.publish(std::move(ends));
  }
  return {};
}

Steps::Delay Steps::suspend(const std::string& reason) {
  for (auto& [job, cuts] : cuts_) {
    if (suspension_ != reason) {
      warn_of_eventual_results(*job, reason);
    }
    cuts.publish(std::nullopt);
  }
  suspension_ = reason;
  return {};
}

void Steps::report(const Delay& delay, MonotonicTime began) {
  if (delay.empty()) {
    current_at_ = began;
    if (std::exchange(has_warned_of_delay_, false)) {
      WEIR_WARN("the exported tables are updated again");
    }
  } else if (system_clock().monotonic() - current_at_.load() >= kStepDelayWarned &&
             !std::exchange(has_warned_of_delay_, true)) {
    WEIR_WARN("{}", suspension_.empty() ? delay_text(delay)
                                        : "the exported tables are not consistent yet: " + delay);
  }
}

void Steps::collect_metrics(std::vector<MetricSample>& samples) const {
  if (!has_exports()) {
    return;
  }
  const std::chrono::duration<double> age = system_clock().monotonic() - current_at_.load();
  for (const auto& [job, gate] : gates_) {
    const std::string labels = metric_labels({{"import", job->import_options.name}});
    samples.push_back({"weir_import_step_age_seconds", labels, age.count(), MetricKind::kGauge,
                       "Time since the exports last had a result for all imported records."});
  }
}

}  // namespace weir::main_program
