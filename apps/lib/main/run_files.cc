#include "apps/lib/main/run_files.h"

#include "apps/lib/main/file_options.h"
#include "apps/lib/main/file_plan.h"
#include "apps/lib/main/replay.h"
#include "apps/lib/main/topic_records.h"
#include "apps/lib/main/trial_registry.h"

#include <weir/log/internal/topic_overlay.h>
#include <weir/runtime/internal/temporary_directory.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/memory_budget.h>

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <functional>

namespace weir {
namespace main_program {
namespace {

// Carries the number of a record's row to lanes that do not read the input itself.
constexpr std::string_view kRowHeader = "weir.row";
constexpr std::int64_t kUnknownRow = INT64_MAX;

std::int64_t leading_number(std::string_view text) {
  std::int64_t number = kUnknownRow;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

std::int64_t row_in_header(const RecordView& record) {
  return leading_number(record.headers.last(kRowHeader).value_or(NullableBytes()).view_or_empty());
}

class FileJob {
 public:
  FileJob(FilePlan plan, cli::Notices& notices, FileProgress* progress)
      : trial_(std::move(plan.trial)),
        partitioning_{std::move(plan.input.key_of), plan.input.partitions},
        notices_(notices),
        progress_(progress),
        input_(trial_.topics, trial_.options, {first_time_, 1}, notices, partitioning_) {}

  Result<OrderedRun> run(const std::vector<InputSource>& sources, const Selection& selection) {
    WEIR_TRY(check_selection(trial_, selection));
    WEIR_TRY(check_times_exist(selection.times));
    divide_inputs();
    WEIR_TRY(input_.read(sources, progress_));
    WEIR_TRY(load(partition_count(has_keys())));
    Result<OrderedRun> results = process(trial_, selection);
    if (results.ok() && input_.skipped() > 0) {
      results->losses.dropped["deserialization"] += input_.skipped();
    }
    return results;
  }

 private:
  Status check_times_exist(const TimeRange& times) const {
    for (const std::string& name : stored_inputs(topics_)) {
      const internal::UserTopic& topic = topics_.inputs.at(name);
      if ((times.has_start() || times.has_end()) && !topic.has_payload_time && !topic.is_untimed) {
        return Error(Errc::kInvalidArgument,
                     fmt::format("--from-time and --to-time need event times, but the rows of "
                                 "topic {} have none; give its source a timestamp function",
                                 name));
      }
    }
    return {};
  }

  // Several partitions reveal state that is split over them. But equal timestamps are merged by
  // partition, so only records that share one keep their order.
  std::int32_t partition_count(bool has_keys) const {
    if (partitioning_.partitions != 0) {
      return partitioning_.partitions;
    }
    return topics_.merges_partitions && has_keys ? 1 : 4;
  }
  bool has_keys() const {
    return std::ranges::any_of(input_.totals(),
                               [](const auto& topic) { return topic.second.has_keys; });
  }

  // Records without keys all go to the first partition, however many the topic then gets.
  void divide_inputs() {
    std::map<std::string, std::int32_t> counts = internal::copartitioned_inputs(trial_.topology);
    for (const auto& [name, topic] : topics_.inputs) {
      input_.divide(name, counts.try_emplace(name, partition_count(true)).first->second);
    }
  }

  Status load(std::int32_t usual_partitions) {
    std::map<std::string, std::int32_t> counts = internal::copartitioned_inputs(trial_.topology);
    TransientTopics& topics = log_.admin();
    for (const auto* of_program : {&topics_.inputs, &topics_.outputs}) {
      for (const auto& [name, topic] : *of_program) {
        topics.add(name, counts.try_emplace(name, usual_partitions).first->second);
      }
    }
    for (const auto& [name, totals] : input_.totals()) {
      if (!topics_.has_indirect_lanes && !has_registry_serde(topics_.inputs.at(name))) {
        topics.add(name, counts.at(name), input_.take_unchanged(name));
      }
    }
    WEIR_TRY(write_rows());
    for (const auto& [name, totals] : input_.totals()) {
      for (std::int32_t i = 0; i < counts.at(name); ++i) {
        WEIR_TRY_ASSIGN(const PartitionOffsets offsets, topics.offsets({name, PartitionId(i)}));
        loaded_[{name, PartitionId(i)}] = offsets.log_end.value();
      }
    }
    return {};
  }

  Status write_rows() {
    WEIR_TRY_ASSIGN(const std::unique_ptr<RecordSink> sink, log_.make_sink({}));
    const std::string* topic = nullptr;
    SinkTopicInfo opened;
    std::map<const std::string*, TopicRecords> converters;
    TopicRecords* converter = nullptr;
    return input_.drain([&](const SortedInput::Record& record) -> Status {
      if (std::exchange(topic, &record.topic) != &record.topic) {
        WEIR_TRY_ASSIGN(opened, sink->open_topic(*topic));
        converter =
            &converters.try_emplace(topic, *topic, topics_.inputs.at(*topic), trial_.serdes())
                 .first->second;
      }
      Headers headers;
      if (topics_.has_indirect_lanes) {
        headers.add(kRowHeader, ByteView(std::to_string(record.timestamp - first_time_)));
      }
      RecordRef sent{record.key, record.value, record.timestamp, {}};
      WEIR_TRY(converter->convert(sent.key, sent.value, headers));
      sent.headers = headers.view();
      return sink->send(opened.handle, record.partition, {&sent, 1});
    });
  }

  // The ids of a registry in memory mean nothing after the run.
  bool has_own_schema_ids() const {
    const auto has_ids = [](const auto& output) { return has_registry_serde(output.second); };
    return is_trial_registry(trial_.options.schema_registry.get()) &&
           (std::ranges::any_of(topics_.outputs, has_ids) ||
            has_registry_serde(topics_.chosen_outputs.value_or(internal::UserTopic())));
  }

  Result<OrderedRun> process(Trial trial, const Selection& selection) {
    std::unique_ptr<HistoryLog> history;
    std::unique_ptr<Backend> cut_log;
    if (needs_time_cut(selection)) {
      WEIR_TRY_ASSIGN(
          history, HistoryLog::open(log_, stored_inputs(topics_), HistoryLog::Extent::kComplete));
      WEIR_TRY_ASSIGN(cut_log, log::overlay_topics(*history, log_));
    }
    TransientRun run(
        std::move(trial), cut_log != nullptr ? *cut_log : log_, log_,
        {std::bind_front(&FileJob::trace, this), std::bind_front(&FileJob::show_progress, this),
         has_own_schema_ids(), std::bind_front(&FileJob::origin_of, this)});
    Result<OrderedRun> results = run_selection(run, selection, history.get(), notices_);
    if (!results.ok()) {
      return locate(run, std::move(results).error());
    }
    if (!results->failure.ok()) {
      results->failure = locate(run, std::move(results->failure).error());
    }
    return results;
  }

  // A letter has its record's event time, and a repartition topic has been purged.
  Result<std::pair<std::int64_t, std::string>> trace(const StoredDeadLetter& letter) {
    const TopicPartition source = letter.source.value_or(TopicPartition());
    WEIR_TRY_ASSIGN(const std::int64_t row,
                    loaded_.contains(source) ? row_at(source, leading_number(letter.source_offset))
                                             : row_in_header(letter.record));
    return std::pair(row, input_.origin_of(row));
  }

  Result<std::int64_t> row_at(const TopicPartition& partition, std::int64_t offset) {
    WEIR_TRY_ASSIGN(const auto source, log_.make_source({.poll_bytes_max = 1}));
    WEIR_TRY(source->assign({partition}));
    WEIR_TRY(source->seek(0, Offset(offset)));
    WEIR_TRY_ASSIGN(const std::vector<RecordBlock> blocks, source->poll(Duration::zero()));
    if (blocks.empty() || blocks.front().records.empty()) {
      return kUnknownRow;
    }
    const RecordView& record = blocks.front().records.front();
    const bool is_row = loaded_.contains(partition) && offset < loaded_.at(partition);
    return is_row ? record.timestamp - first_time_ : row_in_header(record);
  }

  std::string origin_of(const RecordView& record) const {
    const std::int64_t row = record.timestamp - first_time_;
    const std::string origin = input_.origin_of(row);
    return origin.empty() ? fmt::format("row {}", row + 1) : origin;
  }

  // Adds the file and line of the record that has caused the error.
  Error locate(const TransientRun& run, Error error) {
    const std::optional<RecordPlace> record = run.record_of(error);
    const Result<std::int64_t> row =
        record.has_value() ? row_at(record->partition, record->offset.value()) : kUnknownRow;
    const std::string origin = row.ok() ? input_.origin_of(*row) : "";
    return origin.empty() ? error : std::move(error).with_context(origin);
  }

  // The positions are sampled, so they are more recent than the commits.
  void show_progress(const App& app) {
    const MonotonicTime now = system_clock().monotonic();
    if (progress_ == nullptr || now < next_progress_) {
      return;
    }
    next_progress_ = now + std::chrono::milliseconds(300);
    std::map<TopicPartition, Offset> positions = app.committed_offsets();
    for (const TaskSnapshot& task : app.snapshot().tasks) {
      for (const InputSnapshot& input : task.inputs) {
        positions[input.partition] = input.position;
      }
    }
    std::int64_t done = 0;
    std::int64_t total = 0;
    for (const auto& [partition, records] : loaded_) {
      if (!topics_.inputs.at(partition.topic).is_global) {
        done += std::clamp<std::int64_t>(positions[partition].value(), 0, records);
        total += records;
      }
    }
    progress_->set("processed", static_cast<std::uint64_t>(done),
                   static_cast<std::uint64_t>(total));
  }

  const Trial trial_;
  const Partitioning partitioning_;
  const internal::UserTopics& topics_ = trial_.topics;
  const cli::Notices& notices_;
  FileProgress* const progress_;  // may be null
  MonotonicTime next_progress_ = system_clock().monotonic() + std::chrono::milliseconds(300);
  TransientLog log_;
  // A millisecond for each record, so that a billion records are still in the past.
  const Timestamp first_time_ = system_clock().now() - 1'000'000'000;
  SortedInput input_;
  std::map<TopicPartition, std::int64_t> loaded_;  // the number of records
};

}  // namespace

Result<OrderedRun> run_files_in(const std::string& directory, const Topology& topology,
                                const std::vector<InputSource>& sources, AppOptions options,
                                const Selection& selection, const FileReports& reports) {
  const MemoryBudget::Limit memory_limit(options.memory_max_bytes);
  WEIR_TRY_ASSIGN(FilePlan plan,
                  plan_files(directory, topology, sources, std::move(options), selection));
  return FileJob(std::move(plan), reports.notices, reports.progress).run(sources, selection);
}

}  // namespace main_program

Result<FileRun> run_files(const Topology& topology, const std::vector<FileInput>& inputs,
                          AppOptions options) {
  if (!topology.status().ok()) {
    return topology.status().error();
  }
  const internal::UserTopics topics = internal::user_topics(topology);
  std::vector<main_program::InputSource> sources;
  std::vector<std::string> given;
  for (const FileInput& input : inputs) {
    sources.push_back({input});
    given.push_back(input.topic);
  }
  if (const auto topic = main_program::find_input_without_file(topics, given)) {
    return Error(
        Errc::kInvalidArgument,
        fmt::format("the topology also reads topic {}, which has no file; add a FileInput, "
                    "with the path /dev/null to run without its records",
                    *topic));
  }
  cli::Notices notices([](const std::string& text) { WEIR_WARN("{}", text); }, topics.time_zones);
  internal::TemporaryDirectory directory;
  WEIR_TRY_ASSIGN(const std::string path, directory.create("weir-files"));
  WEIR_TRY_ASSIGN(
      main_program::OrderedRun run,
      main_program::run_files_in(path, topology, sources, std::move(options), {}, {notices}));
  return main_program::collect_run(std::move(run));
}

}  // namespace weir
