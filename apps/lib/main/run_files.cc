#include "apps/lib/main/run_files.h"

#include "apps/cli/bell.h"
#include "apps/cli/topic_reader.h"
#include "apps/lib/main/transient_log.h"
#include "apps/lib/main/unsynced_files.h"

#include <weir/operators/internal/checkpoint_executor.h>
#include <weir/operators/internal/user_topics.h>
#include <weir/runtime/internal/temporary_directory.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/memory_budget.h>
#include <weir/runtime/murmur2.h>

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <chrono>

namespace weir {
namespace main_program {
namespace {

class FileJob {
 public:
  FileJob(const Topology& topology, const AppOptions& options, cli::Notices& notices)
      : topology_(topology),
        topics_(internal::user_topics(topology)),
        input_(topics_, options, {first_time_, 1}, notices) {}

  Result<OrderedRun> run(const std::vector<InputSource>& sources, AppOptions options) {
    if (topics_.chooses_topics) {
      return Error(Errc::kUnsupported,
                   "the topology chooses output topics by record, so they cannot be created for a "
                   "run on files; name them with to(topic), or run it on a data directory");
    }
    WEIR_TRY(input_.read(sources));
    if (!options.dead_letter_topic.empty()) {
      topics_.outputs.emplace(options.dead_letter_topic, internal::UserTopic{});
    }
    std::optional<Topology> direct = with_handovers(sources, options);
    WEIR_TRY(load(direct.has_value() ? 1 : partition_count()));
    // The topics accept any time, because finish_input() can stamp results in the future.
    if (topics_.has_stores && options.timestamp_after_max_ms < 0) {
      options.timestamp_after_max_ms = 3'600'000;
    }
    OrderedRun results;
    if (input_.skipped() > 0) {
      results.dropped["deserialization"] = input_.skipped();
    }
    if (Status processed = process(direct.value_or(topology_), std::move(options), results);
        !processed.ok()) {
      return locate(std::move(processed).error());
    }
    for (const auto& [name, topic] : topics_.outputs) {
      OrderedOutput& output = results.outputs.try_emplace(name, topic).first->second;
      WEIR_TRY_ASSIGN(const auto reader, cli::TopicReader::open(log_, name));
      WEIR_TRY(reader->update_to_end([&](const RecordView& record) { return output.add(record); }));
    }
    return results;
  }

 private:
  // Several partitions reveal state that is split over them. But equal timestamps are merged by
  // partition, so only records that share one keep their order.
  std::int32_t partition_count() const { return topics_.merges_partitions && has_keys() ? 1 : 4; }
  bool has_keys() const {
    return std::ranges::any_of(input_.totals(),
                               [](const auto& topic) { return topic.second.has_keys; });
  }

  // With several threads, the readers of a repartition topic run in parallel. A dead letter holds
  // the record that its task read.
  std::optional<Topology> with_handovers(const std::vector<InputSource>& sources,
                                         const AppOptions& options) const {
    const auto keeps_order = [](const InputSource& source) { return source.file.keeps_order; };
    if (sources.empty() || std::ranges::any_of(sources, keeps_order) ||
        options.num_stream_threads > 1 || !options.dead_letter_topic.empty()) {
      return std::nullopt;
    }
    return internal::with_handovers(topology_, sources.front().file.topic);
  }

  Status load(std::int32_t usual_partitions) {
    std::map<std::string, std::int32_t> counts = internal::copartitioned_inputs(topology_);
    TransientTopics& topics = log_.admin();
    for (const auto* of_program : {&topics_.inputs, &topics_.outputs}) {
      for (const auto& [name, topic] : *of_program) {
        topics.add(name, counts.try_emplace(name, usual_partitions).first->second);
      }
    }
    // With a usual count of one, the topology asks for no other.
    if (std::optional<Spool> records =
            usual_partitions == 1 || !has_keys() ? input_.take_unchanged() : std::nullopt) {
      const std::string& name = input_.totals().begin()->first;
      topics.add(name, counts.at(name), std::move(records));
    }
    WEIR_TRY_ASSIGN(const std::unique_ptr<RecordSink> sink, log_.make_sink({}));
    std::map<const std::string*, SinkTopicInfo> opened;
    WEIR_TRY(input_.drain([&](const SortedInput::Record& record) -> Status {
      if (!opened.contains(&record.topic)) {
        WEIR_TRY_ASSIGN(opened[&record.topic], sink->open_topic(record.topic));
      }
      const SinkTopicInfo& topic = opened[&record.topic];
      const PartitionId partition = record.key.is_null()
                                        ? PartitionId(0)
                                        : partition_for_key(record.key.view(), topic.partitions);
      const RecordRef sent{record.key, record.value, record.timestamp, {}};
      return sink->send(topic.handle, partition, {&sent, 1});
    }));
    for (const auto& [name, totals] : input_.totals()) {
      for (std::int32_t i = 0; i < counts.at(name); ++i) {
        WEIR_TRY_ASSIGN(const PartitionOffsets offsets, topics.offsets({name, PartitionId(i)}));
        loaded_[{name, PartitionId(i)}] = offsets.log_end.value();
      }
    }
    return {};
  }

  Status count_timers(const App& app, OrderedRun& results) const {
    for (const std::string& store : topics_.timer_stores) {
      WEIR_TRY(app.store_bytes(store, std::chrono::seconds(60))
                   .scan_timed({}, [&](const auto& /*timer*/, ByteView /*cursor*/) {
                     ++results.unfired_timers[store];
                     return true;
                   }));
    }
    return {};
  }

  // Lanes count null keys and null values together, but only the topology can write a null value.
  const char* reason_of_lanes() const {
    const auto is_written = [this](const auto& input) {
      return topics_.outputs.contains(input.first);
    };
    return std::ranges::any_of(topics_.inputs, is_written) ? "null_record" : "null_key";
  }

  Status process(const Topology& topology, AppOptions options, OrderedRun& results) {
    const std::unique_ptr<Executor> executor = internal::make_checkpoint_executor(options);
    App app(topology, std::move(options), log_,
            {.clock = system_clock(),
             .files = unsynced_files(),
             .executor = *executor,
             .keeps_state = false});
    WEIR_TRY(app.start());
    WEIR_TRY_ASSIGN(const std::unique_ptr<DrainWatch> watch, app.finish_input());
    for (bool is_done = false; !is_done;) {
      cli::Bell().wait(std::chrono::milliseconds(5));
      WEIR_TRY(app.error());
      WEIR_TRY_ASSIGN(is_done, watch->done());
    }
    for (const MetricSample& sample : app.metrics().read()) {
      if (sample.name == "weir_task_dropped_records_by_reason_total" && sample.value > 0) {
        const std::string labels = sample.labels.substr(0, sample.labels.rfind('"'));
        results.dropped[labels.substr(labels.rfind('"') + 1)] +=
            static_cast<std::uint64_t>(sample.value);
      } else if (sample.name == "weir_lanes_dropped_records_total" && sample.value > 0) {
        results.dropped[reason_of_lanes()] += static_cast<std::uint64_t>(sample.value);
      } else if (sample.name == "weir_task_join_misses_total") {
        results.join_misses += static_cast<std::uint64_t>(sample.value);
      }
    }
    WEIR_TRY(count_timers(app, results));
    return app.stop(std::chrono::seconds(60));
  }

  Result<std::string> origin_of(const TopicPartition& partition, Offset offset) {
    WEIR_TRY_ASSIGN(const auto source, log_.make_source({.poll_bytes_max = 1}));
    WEIR_TRY(source->assign({partition}));
    WEIR_TRY(source->seek(0, offset));
    WEIR_TRY_ASSIGN(const std::vector<RecordBlock> blocks, source->poll(Duration::zero()));
    return blocks.empty() || blocks.front().records.empty()
               ? std::string()
               : input_.origin_of(blocks.front().records.front().timestamp - first_time_);
  }

  // Adds the file and line of the input record that an error of a task names.
  Error locate(Error error) {
    const std::string message = error.message();
    for (const auto& [partition, count] : loaded_) {
      const std::string place = fmt::format(" at {} offset ", partition.to_string());
      const std::size_t found = message.find(place);
      std::int64_t offset = INT64_MAX;
      if (found != std::string::npos) {
        std::from_chars(message.data() + found + place.size(), message.data() + message.size(),
                        offset);
      }
      const Result<std::string> origin =
          offset < count ? origin_of(partition, Offset(offset)) : std::string();
      if (origin.ok() && !origin->empty()) {
        return std::move(error).with_context(*origin);
      }
    }
    return error;
  }

  const Topology& topology_;
  internal::UserTopics topics_;
  TransientLog log_;
  // A millisecond for each record, so that a billion records are still in the past.
  const Timestamp first_time_ = system_clock().now() - 1'000'000'000;
  SortedInput input_;
  std::map<TopicPartition, std::int64_t> loaded_;  // the number of records
};

}  // namespace

Result<OrderedRun> run_files_in(const std::string& directory, const Topology& topology,
                                const std::vector<InputSource>& sources, AppOptions options,
                                cli::Notices& notices) {
  const MemoryBudget::Limit memory_limit(options.memory_max_bytes);
  options.application_id = options.application_id.empty() ? "files" : options.application_id;
  options.state_dir = directory + "/state";
  options.manual_stepping = false;
  options.auto_offset_reset = "earliest";
  options.idle_advance_ms = 0;
  options.task_timeout_ms = 0;  // no task can resume
  if (options.processing_guarantee == "auto") {
    options.processing_guarantee = "at_least_once";  // nothing can be repeated
  }
  options.repartition_purge_interval_ms = 0;
  // Nobody sees a table's updates, and the budget of the stores bounds the results that wait in them.
  if (options.statestore_cache_max_bytes == AppOptions().statestore_cache_max_bytes) {
    options.statestore_cache_max_bytes = INT64_MAX;
  }
  return FileJob(topology, options, notices).run(sources, options);
}

}  // namespace main_program

Result<FileRun> run_files(const Topology& topology, const std::vector<FileInput>& inputs,
                          AppOptions options) {
  if (!topology.status().ok()) {
    return topology.status().error();
  }
  std::vector<main_program::InputSource> sources;
  sources.reserve(inputs.size());
  for (const FileInput& input : inputs) {
    sources.push_back({input});
  }
  cli::Notices notices([](const std::string& text) { WEIR_WARN("{}", text); },
                       internal::user_topics(topology).time_zone);
  internal::TemporaryDirectory directory;
  WEIR_TRY_ASSIGN(const std::string path, directory.create("weir-files"));
  WEIR_TRY_ASSIGN(main_program::OrderedRun run,
                  main_program::run_files_in(path, topology, sources, std::move(options), notices));
  FileRun results;
  results.dropped = std::move(run.dropped);
  results.unfired_timers = std::move(run.unfired_timers);
  for (auto& [name, output] : run.outputs) {
    std::vector<FileRun::Output>& records = results.outputs[name];
    WEIR_TRY(output.drain([&records](FileRun::Output record) {
      records.push_back(std::move(record));
      return true;
    }));
  }
  return results;
}

}  // namespace weir
