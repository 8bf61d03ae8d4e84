#include "apps/lib/main/follow_command.h"

#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/main/file_plan.h"
#include "apps/lib/main/followed_input.h"
#include "apps/lib/main/input_backlog.h"
#include "apps/lib/main/live_results.h"
#include "apps/lib/main/program_end.h"
#include "apps/lib/main/topic_records.h"

#include <weir/runtime/memory_budget.h>
#include <weir/runtime/murmur2.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <utility>

namespace weir::main_program {
namespace {

constexpr auto kPrintInterval = std::chrono::milliseconds(20);

// Each topic has one partition, unless the topology needs more, so the lines keep their order.
// Bounds: records are deleted once they are processed or printed, and InputBacklog makes the input
// wait.
class TransientFollow {
 public:
  TransientFollow(const Trial& trial, FollowedInput& input, const ResultPrinter& printer)
      : input_(input),
        run_(trial, log_, log_, {trace}),
        results_(log_, printer, run_.trial().topology, trial.serdes(), {}) {}

  Result<RunLosses> run(FollowedInput::End end, bool finishes) {
    create_topics();
    WEIR_TRY(run_.start());
    std::future<Status> fed = std::async(std::launch::async, [&] { return feed(end); });
    Status shown;
    while (shown.ok() && fed.wait_for(kPrintInterval) == std::future_status::timeout) {
      shown = show();
    }
    input_.stop();
    backlog_.lift();
    const Status read = fed.get();
    WEIR_TRY(std::move(shown));
    // The rows before an invalid one have their results too.
    const Status ended = read.ok() && finishes ? run_.finish() : run_.drain();
    WEIR_TRY(results_.print(run_.outputs()));
    WEIR_TRY(Status(read.ok() ? ended : read));
    WEIR_TRY_ASSIGN(RunLosses losses, run_.stop());
    WEIR_TRY(results_.print(run_.outputs()));
    if (input_.skipped() > 0) {
      losses.dropped["deserialization"] += input_.skipped();
    }
    return losses;
  }

 private:
  static Result<std::pair<std::int64_t, std::string>> trace(const StoredDeadLetter& letter) {
    return std::pair(letter.record.timestamp, std::string());
  }

  void create_topics() {
    const Trial& trial = run_.trial();
    std::map<std::string, std::int32_t> counts = internal::copartitioned_inputs(trial.topology);
    for (const auto* topics : {&trial.topics.inputs, &trial.topics.outputs}) {
      for (const auto& [name, topic] : *topics) {
        log_.admin().add(name, counts.try_emplace(name, 1).first->second);
      }
    }
  }

  Status feed(FollowedInput::End end) {
    const std::string& name = input_.file().topic;
    TopicRecords records(name, run_.trial().topics.inputs.at(name), run_.trial().serdes());
    WEIR_TRY_ASSIGN(const std::unique_ptr<RecordSink> sink, log_.make_sink({}));
    WEIR_TRY_ASSIGN(const SinkTopicInfo topic, sink->open_topic(name));
    // A global table has no offsets that would tell how far it is read.
    const bool has_offsets = !run_.trial().topics.inputs.at(name).is_global;
    return input_.run(end, nullptr, [&](const SortedInput::Record& row) -> Status {
      Headers headers;
      RecordRef record{row.key, row.value, row.timestamp, {}};
      WEIR_TRY(records.convert(record.key, record.value, headers));
      record.headers = headers.view();
      const PartitionId partition = record.key.is_null()
                                        ? PartitionId(0)
                                        : partition_for_key(record.key.view(), topic.partitions);
      WEIR_TRY(sink->send(topic.handle, partition, {&record, 1}));
      if (has_offsets) {
        backlog_.add(record.key.size() + record.value.size());
      }
      return {};
    });
  }

  // The sampled positions are ahead of the commits, for which the input need not wait.
  void shorten_backlog(std::map<TopicPartition, Offset> positions) {
    for (const TaskSnapshot& task : run_.app().snapshot().tasks) {
      for (const InputSnapshot& input : task.inputs) {
        positions[input.partition] = std::max(positions[input.partition], input.position);
      }
    }
    std::int64_t records = 0;
    for (const auto& [partition, offset] : positions) {
      records += partition.topic == input_.file().topic ? offset.value() : 0;
    }
    backlog_.set_processed(records);
  }

  Status show() {
    Status running = run_.app().error();
    const Trial& trial = run_.trial();
    // Read first, so that it is not ahead of what is printed of a topic that is both.
    const std::map<TopicPartition, Offset> processed = run_.app().committed_offsets();
    if (backlog_.is_long()) {
      shorten_backlog(processed);
    }
    const LiveResults::Outputs outputs = run_.outputs();
    WEIR_TRY(results_.print(outputs));
    for (const auto& [partition, offset] : processed) {
      if (trial.topics.inputs.contains(partition.topic)) {
        WEIR_TRY(log_.admin().delete_records(partition, offset));
      }
    }
    for (const auto& [partition, offset] : results_.printed()) {
      if (!trial.topics.inputs.contains(partition.topic) &&
          partition.topic != trial.options.dead_letter_topic) {  // stop() reads that one
        WEIR_TRY(log_.admin().delete_records(partition, offset));
      }
    }
    return running;
  }

  FollowedInput& input_;
  InputBacklog backlog_;
  TransientLog log_;
  TransientRun run_;
  LiveResults results_;
};

}  // namespace

Result<int> run_follow_command(const std::string& program, const Topology& topology,
                               AppOptions defaults, const cli::StreamOptions& options,
                               const FileOptions& files, bool finishes) {
  const internal::UserTopics topics = internal::user_topics(topology);
  WEIR_TRY_ASSIGN(const AppOptions settings, given_settings(std::move(defaults), options));
  const MemoryBudget::Limit memory_limit(settings.memory_max_bytes);
  WEIR_TRY_ASSIGN(const auto input,
                  FollowedInput::open(program, topics, settings, options.common, files));
  std::vector<std::string> given = files.empty_topics;
  given.push_back(input->file().topic);
  if (const std::optional<std::string> topic = find_input_without_file(topics, given)) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("the program also reads topic {0}, which has no file; run --load "
                             "{0}=FILE and give both runs --data DIR, or add --empty-topic {0} to "
                             "run without its records",
                             *topic));
  }
  WEIR_TRY_ASSIGN(const auto scratch, Scratch::create({program, !topics.outputs.empty()}));
  WEIR_TRY_ASSIGN(const FilePlan plan, plan_files(scratch->path(), topology, {}, settings, {}));
  const ResultPrinter printer(program, settings, options.common, files);
  const auto end =
      options.until_end || finishes ? FollowedInput::End::kPresent : FollowedInput::End::kNever;
  WEIR_TRY_ASSIGN(RunLosses losses,
                  TransientFollow(plan.trial, *input, printer)
                      .run(end, finishes || (input->is_pipe() && !options.until_end)));
  WEIR_TRY_ASSIGN(const bool has_loss, printer.report_losses(losses, false));
  return has_loss ? cli::kRuntimeFailure : cli::kOk;
}

}  // namespace weir::main_program
