#include "apps/lib/main/transient_run.h"

#include "apps/lib/cli/bell.h"
#include "apps/lib/main/history_log.h"
#include "apps/lib/main/plain_records.h"
#include "apps/lib/main/unsynced_files.h"

#include <weir/operators/app_snapshot.h>
#include <weir/operators/internal/advance_input.h>
#include <weir/operators/internal/checkpoint_executor.h>
#include <weir/operators/internal/failed_rows.h>
#include <weir/operators/internal/lanes_settings.h>

#include <algorithm>
#include <chrono>
#include <set>

namespace weir::main_program {
namespace {

// A record that lanes drop leaves no trace, so it could not be reported.
Status keep_dropped_records(SessionOptions& lanes) {
  if (lanes.retry.on_exhausted == OnExhausted::kDrop) {
    lanes.retry.on_exhausted = OnExhausted::kDeadLetter;
  }
  return {};
}

// Lanes count null keys and null values together, but only the topology can write a null value.
const char* reason_of_lanes(const internal::UserTopics& topics) {
  const auto is_written = [&topics](const auto& input) {
    return topics.outputs.contains(input.first);
  };
  return std::ranges::any_of(topics.inputs, is_written) ? "null_record" : "null_key";
}

}  // namespace

Result<Trial> Trial::prepare(const std::string& directory, const Topology& topology,
                             AppOptions options, const Selection& selection) {
  options.application_id = options.application_id.empty() ? "files" : options.application_id;
  options.state_dir = directory + "/state";
  options.manual_stepping = false;
  options.group_instance_id.clear();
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
  Topology adapted = internal::with_lanes_options(
      internal::with_session_settings(topology, options.session_settings), keep_dropped_records);
  WEIR_TRY(Status(adapted.status()));
  options.session_settings.erase("session.on.exhausted");
  internal::UserTopics topics = internal::user_topics(adapted);
  if (!options.dead_letter_topic.empty()) {
    topics.outputs.emplace(options.dead_letter_topic, internal::UserTopic{"string", "string"});
  }
  // The topics accept any time, because finish_input() can stamp results in the future.
  if (topics.has_stores && options.timestamp_after_max_ms < 0) {
    options.timestamp_after_max_ms = 3'600'000;
  }
  if (!selection.why.has_value()) {
    return Trial{std::move(adapted), std::move(options), std::move(topics)};
  }
  const auto history = std::make_shared<KeyHistory>(*selection.why, selection.times);
  return Trial{internal::with_key_tracer(adapted, history),
               internal::traced_options(std::move(options)), std::move(topics), history};
}

TransientRun::TransientRun(Trial trial, Backend& log, TransientLog& own, Hooks hooks)
    : trial_(std::move(trial)),
      log_(log),
      own_(own),
      hooks_(std::move(hooks)),
      executor_(internal::make_checkpoint_executor(trial_.options)),
      app_(internal::with_observer(trial_.topology, notes_), trial_.options, log,
           {.clock = system_clock(),
            .files = unsynced_files(),
            .executor = *executor_,
            .keeps_state = false,
            .logs_dead_letters = false}) {}

Status TransientRun::start() {
  if (trial_.topics.chosen_outputs.has_value()) {
    own_.admin().create_on_write();
  }
  return app_.start();
}

Status TransientRun::await(Result<std::unique_ptr<DrainWatch>> watch) {
  WEIR_TRY(watch.status());
  for (bool is_done = false; !is_done;) {
    cli::Bell().wait(std::chrono::milliseconds(5));
    WEIR_TRY(app_.error());
    WEIR_TRY_ASSIGN(is_done, (*watch)->done());
    if (hooks_.on_wait) {
      hooks_.on_wait(app_);
    }
  }
  return internal::check_failed_rows(app_);
}

Status TransientRun::drain() {
  return await(app_.watch_drain());
}

Status TransientRun::advance(Timestamp time) {
  return await(internal::advance_input(app_, time));
}

Status TransientRun::mark_outputs() {
  has_mark_ = true;
  for (const auto& [name, topic] : outputs()) {
    WEIR_TRY_ASSIGN(const TopicDescription found, own_.admin().describe_topic(name));
    for (std::int32_t i = 0; i < found.partitions; ++i) {
      WEIR_TRY_ASSIGN(const PartitionOffsets offsets, own_.admin().offsets({name, PartitionId(i)}));
      marked_ends_[{name, PartitionId(i)}] = offsets.log_end;
    }
  }
  return {};
}

Status TransientRun::finish() {
  has_finished_ = true;
  return await(app_.finish_input());
}

Result<RunLosses> TransientRun::stop() {
  RunLosses losses;
  losses.joins = trial_.topics.lookup_joins;
  count_drops(losses);
  WEIR_TRY(has_finished_ ? count_timers(losses) : Status());
  WEIR_TRY(collect_dead_letters(losses));
  WEIR_TRY(app_.stop(std::chrono::seconds(60)));
  return losses;
}

Status TransientRun::close_history() {
  CauseRecords records(log_, trial_.topics, trial_.serdes(), hooks_.origin);
  return trial_.history->close(std::bind_front(&CauseRecords::find, &records));
}

void TransientRun::count_drops(RunLosses& losses) {
  losses.dropped = notes_->drops();
  losses.grace_advice = notes_->grace_advice();
  for (const MetricSample& sample : app_.metrics().read()) {
    const auto count = [&sample] { return static_cast<std::uint64_t>(sample.value); };
    if (sample.name == "weir_lanes_dropped_records_total" && sample.value > 0) {
      losses.dropped[reason_of_lanes(trial_.topics)] += count();
    } else if (sample.name == "weir_task_join_misses_total") {
      losses.join_misses += count();
    }
  }
}

Status TransientRun::count_timers(RunLosses& losses) const {
  for (const std::string& store : trial_.topics.timer_stores) {
    WEIR_TRY(app_.store_bytes(store, std::chrono::seconds(60))
                 .scan_timed({}, [&](const auto& /*timer*/, ByteView /*cursor*/) {
                   ++losses.unfired_timers[store];
                   return true;
                 }));
  }
  return {};
}

Status TransientRun::collect_dead_letters(RunLosses& losses) {
  std::set<std::string> topics{trial_.options.dead_letter_topic};
  for (const LanesSnapshot& lanes : app_.snapshot().lanes) {
    topics.insert(lanes.dead_letter_topic);
  }
  const auto take = [&](const StoredDeadLetter& letter) -> Status {
    if (!letter.is_from_pipeline) {  // a task has counted its own by their reason
      if (!letter.source.has_value()) {
        return {};  // the program has written it
      }
      ++losses.dropped["dead_letter"];
    }
    WEIR_TRY_ASSIGN(const auto origin, hooks_.trace(letter));
    return losses.dead_letters.add(origin.first, origin.second, letter);
  };
  for (const std::string& topic : topics) {
    if (own_.admin().describe_topic(topic).ok()) {
      WEIR_TRY(read_dead_letters(own_, topic, {}, take));
    }
  }
  return {};
}

std::map<std::string, internal::UserTopic> TransientRun::outputs() const {
  std::map<std::string, internal::UserTopic> all = trial_.topics.outputs;
  for (const std::string& name : own_.admin().created_on_write()) {
    all.emplace(name, trial_.topics.chosen_outputs.value_or(internal::UserTopic()));
  }
  return all;
}

std::optional<std::vector<Spool>> TransientRun::plain_output(
    const std::string& name, const internal::UserTopic& topic) const {
  const auto [key, value] = topic.context_serdes;
  if (hooks_.removes_schema_ids && (key != nullptr || value != nullptr)) {
    return std::nullopt;
  }
  TransientTopics& topics = own_.admin();
  const MutexLock lock(topics.mutex);
  const TransientTopics::Topic* const found = topics.find(name);
  return found == nullptr ? std::nullopt : std::optional(found->partitions);
}

Status TransientRun::read_output(const std::string& name, const internal::UserTopic& topic,
                                 const Visitor& visit) {
  const SerdeEnvironment serdes = trial_.serdes();
  PlainRecords plain(name, hooks_.removes_schema_ids ? topic : internal::UserTopic(), serdes);
  WEIR_TRY_ASSIGN(const TopicDescription found, own_.admin().describe_topic(name));
  for (std::int32_t i = 0; i < found.partitions; ++i) {
    const TopicPartition partition{name, PartitionId(i)};
    const Offset mark = marked_ends_.try_emplace(partition, 0).first->second;
    WEIR_TRY(scan_partition(own_, partition, [&](const RecordView& written) -> Status {
      WEIR_TRY_ASSIGN(const RecordView record, plain.convert(written));
      return visit(record, has_mark_ && record.offset >= mark);
    }));
  }
  return {};
}

}  // namespace weir::main_program
