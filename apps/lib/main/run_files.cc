#include "apps/lib/main/run_files.h"

#include "apps/cli/bell.h"
#include "apps/cli/topic_reader.h"
#include "apps/lib/main/file_records.h"

#include <weir/operators/internal/user_topics.h>
#include <weir/runtime/internal/temporary_directory.h>
#include <weir/runtime/murmur2.h>

#include <fmt/core.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <iterator>
#include <ranges>

namespace weir {
namespace main_program {
namespace {

constexpr std::int32_t kPartitions = 4;

// One run on a temporary log.
class FileJob {
 public:
  FileJob(const Topology& topology, const std::atomic<bool>& stop, log::EmbeddedLog& log)
      : topology_(topology), topics_(internal::user_topics(topology)), stop_(stop), log_(log) {}

  Result<OrderedRun> run(const std::vector<FileInput>& inputs, AppOptions options) {
    WEIR_TRY(check(inputs));
    if (!options.dead_letter_topic.empty()) {
      topics_.outputs.emplace(options.dead_letter_topic, internal::UserTopic{});
    }
    for (const auto* topics : {&topics_.inputs, &topics_.outputs}) {
      for (const auto& [name, topic] : *topics) {
        if (!log_.admin().describe_topic(name).ok()) {
          WEIR_TRY(log_.admin().create_topic({name, kPartitions, {}}).status());
        }
      }
    }
    WEIR_TRY_ASSIGN(const std::unique_ptr<log::Producer> producer, log::Producer::open(log_));
    for (const FileInput& input : inputs) {
      WEIR_TRY(load(input, *producer));
    }
    WEIR_TRY(producer->close());
    // The topics accept any time, because finish_input() can stamp results in the future.
    if (topics_.has_stores && options.timestamp_after_max_ms < 0) {
      options.timestamp_after_max_ms = 3'600'000;
    }
    OrderedRun results;
    if (Status processed = process(std::move(options), results); !processed.ok()) {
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
  // The first of the records that were read from consecutive lines.
  struct Origin {
    const FileInput* input = nullptr;
    std::uint64_t line = 0;
  };

  Status check(const std::vector<FileInput>& inputs) const {
    if (topics_.chooses_topics) {
      return Error(Errc::kUnsupported,
                   "the topology chooses output topics by record, so they cannot be created for a "
                   "run on files; name them with to(topic), or run it on a data directory");
    }
    for (const FileInput& input : inputs) {
      if (!topics_.inputs.contains(input.topic)) {
        return Error(Errc::kInvalidArgument,
                     fmt::format("the topology has no input topic '{}'; it reads {}", input.topic,
                                 fmt::join(std::views::keys(topics_.inputs), ", ")));
      }
    }
    return {};
  }

  // Timestamps rise with each line. Records without a key share a partition, so that they keep their
  // order even if their times come from the payload.
  Status load(const FileInput& input, log::Producer& producer) {
    const internal::UserTopic& topic = topics_.inputs.at(input.topic);
    const auto send = [&](std::string_view value, std::uint64_t line) -> Status {
      std::optional<std::string> key;
      if (input.key_of) {
        WEIR_TRY_ASSIGN(key, input.key_of(value));
      } else if (topic.is_global) {
        return Error(Errc::kInvalidArgument, "the rows of a table need keys; pass --key");
      }
      const PartitionId partition = key ? partition_for_key(*key, kPartitions) : PartitionId(0);
      ++loaded_[{input.topic, partition}];
      if (const Origin expected = origin_at(next_time_);
          expected.input != &input || expected.line != line) {
        origins_[next_time_] = {&input, line};
      }
      return producer.send(log::ProducerRecord{input.topic,
                                               partition,
                                               key ? NullableBytes(*key) : NullableBytes(),
                                               ByteView(value),
                                               next_time_++,
                                               {}});
    };
    return read_file_records(input.path, topic.value_layout, stop_, send);
  }

  Status process(AppOptions options, OrderedRun& results) {
    const std::unique_ptr<Executor> executor = make_asio_executor(1);
    App app(topology_, std::move(options), log_, {system_clock(), posix_file_system(), *executor});
    WEIR_TRY(app.start());
    WEIR_TRY_ASSIGN(const std::unique_ptr<DrainWatch> watch, app.finish_input());
    for (bool is_done = false; !is_done;) {
      cli::Bell().wait(std::chrono::milliseconds(5));
      WEIR_TRY(app.error());
      if (stop_) {
        return Error(Errc::kClosed, "interrupted before the end of the input");
      }
      WEIR_TRY_ASSIGN(is_done, watch->done());
    }
    for (const MetricSample& sample : app.metrics().read()) {
      if (sample.name == "weir_task_dropped_records_by_reason_total" && sample.value > 0) {
        const std::string labels = sample.labels.substr(0, sample.labels.rfind('"'));
        results.dropped[labels.substr(labels.rfind('"') + 1)] +=
            static_cast<std::uint64_t>(sample.value);
      }
    }
    return app.stop(std::chrono::seconds(60));
  }

  // Of the record that was loaded with this timestamp.
  Origin origin_at(Timestamp time) const {
    const auto after = origins_.upper_bound(time);
    if (after == origins_.begin()) {
      return {};
    }
    const auto& [first_time, first] = *std::prev(after);
    return {first.input, first.line + static_cast<std::uint64_t>(time - first_time)};
  }

  Result<Origin> origin_of(const TopicPartition& partition, Offset offset) const {
    WEIR_TRY_ASSIGN(const auto source, log_.make_source({.poll_bytes_max = 1}));
    WEIR_TRY(source->assign({partition}));
    WEIR_TRY(source->seek(0, offset));
    WEIR_TRY_ASSIGN(const std::vector<RecordBlock> blocks, source->poll(Duration::zero()));
    return blocks.empty() || blocks.front().records.empty()
               ? Origin()
               : origin_at(blocks.front().records.front().timestamp);
  }

  // Adds the file and line of the input record that an error of a task names.
  Error locate(Error error) const {
    const std::string message = error.message();
    for (const auto& [partition, count] : loaded_) {
      const std::string place = fmt::format(" at {} offset ", partition.to_string());
      const std::size_t found = message.find(place);
      std::int64_t offset = INT64_MAX;
      if (found != std::string::npos) {
        std::from_chars(message.data() + found + place.size(), message.data() + message.size(),
                        offset);
      }
      const Result<Origin> origin =
          offset < count ? origin_of(partition, Offset(offset)) : Origin();
      if (origin.ok() && origin->input != nullptr) {
        const std::string& path = origin->input->path;
        return std::move(error).with_context(
            fmt::format("{}:{}", path == "-" ? "stdin" : path, origin->line));
      }
    }
    return error;
  }

  const Topology& topology_;
  internal::UserTopics topics_;
  const std::atomic<bool>& stop_;
  log::EmbeddedLog& log_;
  std::map<TopicPartition, std::int64_t> loaded_;  // the number of records
  std::map<Timestamp, Origin> origins_;
  // A millisecond for each line, so that a billion lines are still in the past.
  Timestamp next_time_ = system_clock().now() - 1'000'000'000;
};

}  // namespace

Result<OrderedRun> run_files_until(const Topology& topology, const std::vector<FileInput>& inputs,
                                   AppOptions options, const std::atomic<bool>& stop) {
  if (!topology.status().ok()) {
    return topology.status().error();
  }
  internal::TemporaryDirectory directory;
  WEIR_TRY_ASSIGN(const std::string path, directory.create("weir-files"));
  log::EmbeddedLogOptions settings;
  settings.topic_defaults = {{"log.retention.ms", "-1"},
                             {"log.message.timestamp.after.max.ms", std::to_string(INT64_MAX)},
                             {"log.roll.ms", "3155760000000000"}};
  settings.memory_max_bytes = options.memory_max_bytes;
  settings.offsets_partitions = settings.transaction_partitions = 1;
  WEIR_TRY_ASSIGN(const auto log, log::EmbeddedLog::open(path + "/log", settings));
  options.application_id = options.application_id.empty() ? "files" : options.application_id;
  options.state_dir = path + "/state";
  options.manual_stepping = false;
  options.auto_offset_reset = "earliest";
  options.idle_advance_ms = 0;
  Result<OrderedRun> results = FileJob(topology, stop, *log).run(inputs, std::move(options));
  log->close().ignore("the log is deleted");
  return results;
}

}  // namespace main_program

Result<FileRun> run_files(const Topology& topology, const std::vector<FileInput>& inputs,
                          AppOptions options) {
  const std::atomic<bool> never{false};
  WEIR_TRY_ASSIGN(main_program::OrderedRun run,
                  main_program::run_files_until(topology, inputs, std::move(options), never));
  FileRun results;
  results.dropped = std::move(run.dropped);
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
