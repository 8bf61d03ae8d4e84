#include "operators/task/task.h"

#include "operators/plan/record_path.h"
#include "operators/plan/tie_ranks.h"
#include "operators/task/task_builder.h"
#include "operators/task/task_trace.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/internal/keyed_sink.h>

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

namespace weir::internal {
namespace {

// The values that are decoded for their timestamps are still in the CPU's cache when they are used.
constexpr std::size_t kAdmittedRecordsMax = 256;

// weir.upgrade.accept=repartition:TOPIC puts a copy of TOPIC between it and its source.
std::string_view topic_for_serdes(const Plan& plan, std::string_view topic) {
  constexpr std::string_view kCopySuffix = "-by-key-repartition";
  if (topic.ends_with(kCopySuffix) && plan.is_repartition_topic(topic)) {
    topic.remove_suffix(kCopySuffix.size());
  }
  return topic;
}

}  // namespace

Task::Task(TaskParts parts)
    : parts_(std::move(parts)),
      task_id_(parts_.id.to_string()),
      retry_(parts_.outages, "task " + task_id_),
      release_pauses_(context_, store_bounds_, times_),
      idle_(parts_.idle_advance_ms) {
  context_.set_serdes(parts_.serdes);
  context_.set_repartition_values(parts_.repartition_values);
  parts_.place.plan = &*parts_.plan;
  context_.set_place(parts_.place);
  context_.future().set_limit(*parts_.clock, parts_.ahead_max_ms.value_or(INT64_MAX));
}

Task::~Task() {
  if (parts_.plan->traces != nullptr) {
    parts_.plan->traces->remove(context_);
  }
  context_.fail(Error(Errc::kClosed, "the task is closed"));  // its sinks send nothing more
  for (const Step& step : steps_) {
    if (step.node->is_open()) {
      run_users_code([&] { step.node->close(); });
    }
  }
}

Result<std::unique_ptr<Task>> Task::make(TaskParts parts) {
  std::unique_ptr<Task> task(new Task(std::move(parts)));
  WEIR_TRY(task->build());
  return task;
}

Result<std::unique_ptr<SinkBuffer>> Task::make_sink(RecordSink& sink,
                                                    const std::string& topic_on_log) {
  Result<KeyedTopic> info = KeyedTopic::open(sink, topic_on_log);
  if (!info.ok()) {
    return std::move(info).error().with_context(
        fmt::format("output topic '{}' (create it before the application starts)", topic_on_log));
  }
  return std::make_unique<SinkBuffer>(sink, topic_on_log, info->info(), context_,
                                      parts_.sink_records_max);
}

void Task::make_order() {
  if (parts_.order == nullptr) {
    return;
  }
  const OrderPlan::Part& part = parts_.order->parts[parts_.id.sub_topology];
  if (!part.is_ordered()) {
    return;
  }
  const auto writer = static_cast<std::uint32_t>(
      (static_cast<std::size_t>(parts_.id.partition.value()) * parts_.order->parts.size()) +
      parts_.id.sub_topology);
  order_ = std::make_unique<TaskOrder>(
      fifos_, context_.late_records(),
      TaskOrder::Options{
          part.holds, part.releases, part.shares_time, writer, part.converges,
          part.has_origins ? std::optional(Origins(part.upstream.size())) : std::nullopt});
  release_pauses_.set_stamper(order_->stamper());
  if (part.releases) {
    release_schedule_ = std::make_unique<ReleaseSchedule>(
        *order_, context_, release_pauses_, times_.closing_span(),
        [this](std::size_t step, Timestamp time) { advance(steps_[step], time); });
  }
}

Status Task::make_dead_letters() {
  DeadLetterSink::Options options = parts_.letters;
  options.sink = parts_.sink;
  options.records_max = parts_.sink_records_max;
  if (!options.topic.empty()) {
    dead_letters_ = std::make_unique<DeadLetterSink>(options, context_);
  }
  context_.set_error_policies(parts_.errors, dead_letters_.get());
  Status opened =
      dead_letters_ == nullptr || options.create_topic ? Status() : dead_letters_->open();
  if (!opened.ok()) {
    return std::move(opened).error().with_context(fmt::format(
        "dead-letter topic '{}' (create it before the application starts)", options.topic));
  }
  return {};
}

Status Task::build() {
  const Plan& plan = *parts_.plan;
  make_order();
  for (const std::string& topic : plan.sub_topologies[parts_.id.sub_topology].sink_topics) {
    WEIR_TRY_ASSIGN(std::unique_ptr<SinkBuffer> sink,
                    make_sink(*parts_.sink, topic_on_log(plan, parts_.application_id, topic)));
    if (order_ != nullptr && parts_.order->topics.contains(topic)) {
      sink->set_stamper(order_->stamper());
    }
    if (plan.is_repartition_topic(topic)) {
      sink->set_internal();
    }
    sink->set_carries_fractions(carries_fractions(plan, topic));
    sinks_.emplace(topic, std::move(sink));
  }
  dynamic_sinks_ = std::make_unique<DynamicSinks>(*parts_.sink, context_, parts_.sink_records_max);
  WEIR_TRY(make_dead_letters());
  for (state::KeyValueStore* store : parts_.stores) {
    caches_.push_back(std::make_unique<StoreCache>(*store, context_, *parts_.cache_budget));
  }
  context_.set_exposes_aborted_output(parts_.exposes_aborted_output);
  run_users_code([&] { make_nodes(); });
  if (plan.traces != nullptr) {
    start_trace();
  }
  if (idle_.is_enabled() || !timers_.empty()) {
    timer_time_ = &times_.declare("weir:stream-time");
  }
  WEIR_TRY(times_.check_size(
      order_ == nullptr
          ? 0
          : kInputProgressBytesMax + (parts_.order->has_origins() ? kProgressOriginsBytesMax : 0)));
  return context_.status();
}

// During an outage the task processes nothing, because a write that fails rolls the thread back.
Status Task::prepare_outputs() {
  Status prepared;
  run_users_code([&] {
    for (auto step = steps_.begin(); step != steps_.end() && prepared.ok(); ++step) {
      prepared = step->node->prepare_output();
    }
  });
  are_outputs_prepared_ = prepared.ok();
  if (!prepared.ok() && is_serde_outage(prepared.error().code())) {
    has_outage_ = true;
    retry_.failed(std::move(prepared).error().with_context("prepare an output topic"),
                  parts_.clock->monotonic());
  } else if (!prepared.ok()) {
    context_.fail(std::move(prepared).error());
  }
  return status_in("preparing its output topics");
}

Status Task::init() {
  WEIR_TRY(prepare_outputs());
  if (Status loaded = release_pauses_.load(); !loaded.ok()) {
    return std::move(loaded).error().with_context("task " + task_id_);
  }
  has_work_ = has_work_ || is_releasing();
  set_closing(release_pauses_.activity().is_closing);
  if (timer_time_ != nullptr) {
    fifos_.raise_stream_time(*timer_time_);
  }
  idle_.restart(parts_.clock->monotonic());
  run_users_code([&] {
    for (const Step& step : steps_) {
      if (!context_.failed() && step.node->init()) {
        has_work_ = true;
      }
    }
    if (release_schedule_ != nullptr && !context_.failed()) {
      release_schedule_->publish();
    }
  });
  if (context_.failed()) {
    return Error(context_.status().error())
        .with_context(fmt::format("task {} in init() of a processor", task_id_));
  }
  return flush_sinks();
}

void Task::make_nodes() {
  Builder builder(*this);
  const Plan& plan = *parts_.plan;
  const std::vector<NodeTiming> idle_timings =
      plan_timing(plan, add_or_max(parts_.idle_advance_ms, parts_.commit_interval_ms));
  const std::vector<NodeTiming> timings = plan_timing(plan);
  std::set<StoreCache*> emitting;
  for (const NodeId id : plan.sub_topologies[parts_.id.sub_topology].nodes) {
    const PlanNode& node = plan.nodes[id];
    const NodeSlot slot{.id = id,
                        .name = node.name,
                        .parents = node.parents,
                        .child_names = node.child_names,
                        .stores = node.stores,
                        .sends_old_values = node.table.sends_old_values,
                        .plan = &plan,
                        .choices = node.choices};
    std::unique_ptr<NodeClock> clock = builder.make_clock(id);
    const auto chosen = parts_.factories.find(id);
    std::unique_ptr<Node> made =
        (chosen == parts_.factories.end() ? node.factory : chosen->second)->make(slot, builder);
    builder.count(id, made.get());
    if (made == nullptr) {
      continue;
    }
    steps_.push_back(
        {id, std::move(clock), std::move(made), {}, timings[id], idle_timings[id].lag_ms});
    if (release_schedule_ != nullptr) {
      release_schedule_->add(steps_.size() - 1, *steps_.back().node, *steps_.back().clock);
    }
    // Not the order of the stores: an upstream processor may share the store of a table.
    for (const std::string& name : node.stores) {
      if (node.table.bypasses_cache) {
        builder.store(name).disable_caching();
      }
      if (StoreCache* cache = &builder.store(name);
          cache->has_emission() && emitting.insert(cache).second) {
        steps_.back().caches.push_back(cache);
      }
    }
  }
  builder.route_tombstones();
  pace_caches();
}

Status Task::close() {
  start_timer();
  run_users_code([&] {
    for (const Step& step : steps_) {
      if (step.node->is_open()) {
        release_pauses_.forbid();
        flush_caches(true);  // a processor receives all its input before it is closed
        step.node->close();
      }
    }
  });
  if (context_.failed()) {
    return Error(context_.status().error()).with_context("close task " + task_id_);
  }
  return {};
}

bool Task::wants_commit() const {
  return wants_commit_ || context_.awaits_commit() || continues_release() ||
         std::ranges::any_of(parts_.stores, &state::KeyValueStore::needs_early_commit);
}

void Task::committed() {
  has_work_ = false;
  wants_commit_ = false;
  std::ranges::for_each(caches_, &StoreCache::committed);
  context_.set_awaits_commit(false);
  context_.future().committed();
  times_.committed();
  if (TaskTrace* const trace = trace_of(context_)) {
    trace->committed();
  }
  if (order_ != nullptr) {
    order_->committed();
  }
  for (const Step& step : steps_) {
    step.node->on_commit();
  }
}

std::size_t Task::add_input(const TopicPartition& partition, Timestamp partition_time,
                            bool is_unread) {
  const auto source = std::find_if(sources_.begin(), sources_.end(), [&](const Source& candidate) {
    return candidate.topic == partition.topic;
  });
  WEIR_ASSERT(source != sources_.end());
  const auto sibling = static_cast<std::size_t>(
      inputs_.rend() - std::ranges::find(inputs_.rbegin(), inputs_.rend(), partition.topic,
                                         &TopicPartition::topic));  // its index plus one
  inputs_.push_back(partition);
  const PlanNode& node = *source->node;
  const SourceInput input{.topic = topic_for_serdes(*parts_.plan, *source->planned_topic),
                          .is_internal = node.is_internal,
                          .is_only_counted = is_only_counted(*parts_.plan, node),
                          .extractor = node.factory->timestamp_extractor(),
                          .has_packed_rows = node.input.has_packed_rows};
  // Internal topics always have the timestamps that we gave them.
  const bool is_checked = source->is_internal && !input.extractor;
  std::unique_ptr<SourceEntry> entry = source->entry->open_input(input);
  TimestampAssigner timestamps(
      input.extractor ? entry.get() : nullptr,
      {is_checked ? -1 : parts_.timestamp_after_max_ms, context_.future().ahead_max_ms(),
       node.input.loads_first, parts_.checks_time_unit && !source->is_internal},
      partition_time);
  InputFractions fractions(
      is_checked ? InputFractions::Origin::kHeader : InputFractions::Origin::kFunction,
      {*parts_.plan, source->id, parts_.warnings});
  readers_.push_back({&*source, std::move(entry), std::move(timestamps), std::move(fractions),
                      is_unread && sibling == 0});
  const std::size_t index = fifos_.add_partition(
      partition_time, is_checked ? InvalidTimestamp::kFail : parts_.errors.invalid_timestamp,
      &readers_.back().fractions);
  if (sibling != 0) {
    fifos_.follow(index, sibling - 1);
  } else if (source->node->input.feeds_joined_table) {
    fifos_.prefer(index, tie_ranks(*parts_.plan).at(*source->planned_topic));
  }
  if (order_ != nullptr) {
    const std::string& topic = *source->planned_topic;
    TaskOrder::InputOptions options{source->topic,
                                    source_of(parts_.order->ranks.at(topic), id().partition),
                                    parts_.order->topics.contains(topic)};
    options.branch = parts_.order->branches.contains(topic) ? parts_.order->branches.at(topic) : 0;
    if (!options.is_ordered && parts_.plan->is_repartition_topic(topic)) {
      options.closing = &times_.closing_span();
    }
    if (parts_.order->tie_users.contains(topic) && parts_.warnings != nullptr) {
      options.ties.emplace(*parts_.plan, parts_.order->tie_users.at(topic), *parts_.warnings);
    }
    order_->add_input(options);
  }
  return index;
}

void Task::add(std::size_t index, RecordBlock block) {
  if (ordered_input(index) != nullptr) {
    order_->add(index, std::move(block));
    return;
  }
  readers_[index].staged.add(std::move(block));
  admit(index);
}

void Task::insert(std::size_t index, RecordBlock block) {
  block.next_offset = fifos_.position(index);
  block.leader_epoch = fifos_.leader_epoch(index);
  fifos_.begin_insertion(index, block.records.front().offset);
  readers_[index].timestamps.forget_records();
  add(index, std::move(block));
}

void Task::reset_input(std::size_t index) {
  fifos_.reset(index);
  readers_[index].staged = {};
  readers_[index].timestamps.forget_records();
}

void Task::admit(std::size_t index, std::size_t wanted) {
  Reader& reader = readers_[index];
  // A task that holds its input must know how far in time it has fetched.
  const bool takes_all = !reader.timestamps.has_extractor() || holds_input();
  while (!reader.staged.empty() && (takes_all || fifos_.buffered(index) < wanted) &&
         !(has_outage_ && reader.timestamps.has_extractor())) {
    RecordContext context;
    context.topic = topic_in_program(&*parts_.plan, inputs_[index].topic);
    context.partition = inputs_[index].partition;
    const std::size_t batch = wanted == 1 ? kAdmittedRecordsMax : wanted - fifos_.buffered(index);
    const auto records = reader.staged.front(takes_all ? SIZE_MAX : batch);
    Status outage;
    const std::size_t count =
        reader.timestamps.assign(records, context, *parts_.clock, reader.fractions, outage);
    const Offset stopped_at = outage.ok() ? kNoOffset : records[count].offset;
    enqueue(index, reader.staged.take(count));
    if (!outage.ok()) {
      if (fifos_.buffered(index) == 0) {  // otherwise the earlier records are processed first
        begin_outage(std::move(outage).error(), index, stopped_at);
      }
      return;
    }
  }
}

void Task::enqueue(std::size_t index, RecordBlock block) {
  if (order_ != nullptr) {
    order_->observe(index, block.records);
  }
  Flow flow;
  flow.record.topic = topic_in_program(&*parts_.plan, inputs_[index].topic);
  flow.record.partition = inputs_[index].partition;
  for (std::size_t left_out = fifos_.add(index, std::move(block)); left_out > 0; --left_out) {
    const Source& source = *readers_[index].source;
    counters_.count_input(source.id, 1);
    context_.drop(DropReason::kInvalidTimestamp, flow, source.node->name);
  }
}

// The whole task waits, because no record of another input may overtake this one.
void Task::begin_outage(Error outage, std::size_t index, Offset offset) {
  has_outage_ = true;
  retry_.failed(std::move(outage).with_context(
                    fmt::format("{} offset {}", inputs_[index].to_string(), offset.value())),
                parts_.clock->monotonic());
}

Status Task::retry_after_outage() {
  has_outage_ = false;
  WEIR_TRY(are_outputs_prepared_ ? Status() : prepare_outputs());
  for (std::size_t index = 0; index < readers_.size(); ++index) {
    admit(index);
  }
  gate_.update();
  return {};
}

void Task::take(const PartitionGroup::Run& run, std::size_t count) {
  order_ == nullptr ? fifos_.take(run.partition, count) : order_->take(run, count, is_untimed(run));
}

// Searches from the end, where the highest timestamp usually is.
void Task::note_time_source(std::size_t input, std::span<const RecordView> records,
                            Timestamp time) {
  const auto found = std::find_if(records.rbegin(), records.rend(),
                                  [time](const auto& record) { return record.timestamp == time; });
  if (found != records.rend()) {
    time_source_ = {input, found->offset, time};
    warn_if_ahead();
  }
}

std::vector<std::pair<NodeId, OperatorClock>> Task::clocks() {
  std::vector<std::pair<NodeId, OperatorClock>> found;
  for (const Step& step : steps_) {
    if (const OperatorClock clock = step.node->clock(); !clock.kind.empty()) {
      found.emplace_back(step.id, clock);
    }
  }
  return found;
}

Result<std::size_t> Task::process_run(const PartitionGroup::Run& run) {
  Flow flow;
  flow.record.topic = topic_in_program(&*parts_.plan, inputs_[run.partition].topic);
  flow.record.partition = inputs_[run.partition].partition;
  const Timestamp time_before = fifos_.stream_time();
  flow.record.stream_time = time_before;
  context_.begin_run();
  if (dead_letters_ != nullptr) {
    dead_letters_->begin_run();
  }
  Reader& reader = readers_[run.partition];
  reader.is_unread = false;
  flow.passed_before = reader.passed.records;
  flow.objects = pending_passed(run.partition) != 0 ? &reader.passed.objects : nullptr;
  times_.set_finished(false);
  std::size_t accepted = 0;
  if (!run_users_code([&] { accepted = consume(run, flow); })) {
    return stop_at(run, progress_);
  }
  if (flow.objects != nullptr) {
    context_.set_source_value({});  // the exchange may free that object
  }
  if (context_.failed()) {
    return stop_at(run, progress_ == 0 ? 0 : progress_ - 1);
  }
  std::size_t done = std::max<std::size_t>(1, context_.stops_run() ? progress_ : accepted);
  if (Status outage = context_.take_outage(); !outage.ok()) {
    if (done > 1) {
      retry_.succeeded();  // this outage is a new one
    }
    begin_outage(std::move(outage).error(), run.partition, run.records[--done].offset);
  } else if (context_.take_deferral()) {
    --done;
  }
  if (timer_time_ != nullptr && !flow.is_untimed) {
    for (const RecordView& record : run.records.first(done)) {
      *timer_time_ = std::max(*timer_time_, record.timestamp);
    }
  }
  if (flow.record.stream_time > time_before) {
    note_time_source(run.partition, run.records.first(done), flow.record.stream_time);
  }
  if (flow.is_untimed && !loads_first(run.partition)) {
    commit_if_store_is_ahead(flow.record.timestamp);
  }
  counters_.count_input(reader.source->id, done);
  take(run, done);
  return done;
}

std::uint64_t Task::add_counts(std::size_t index, std::span<const RecordView> counts) {
  const Source& source = *readers_[index].source;
  has_work_ = true;
  start_timer();
  Flow flow;
  flow.record.topic = topic_in_program(&*parts_.plan, inputs_[index].topic);
  flow.record.partition = inputs_[index].partition;
  flow.record.stream_time = fifos_.stream_time();
  std::uint64_t records = 0;
  run_users_code([&] { records = source.emitter->forward_counts(counts, flow, context_); });
  fifos_.raise_times(index, flow.record.stream_time);
  counters_.count_input(source.id, records);
  processed_.add(records);
  return records;
}

Result<std::optional<PartitionGroup::Run>> Task::next_run(std::size_t records_max) {
  if (context_.failed()) {
    return context_.status().error();
  }
  while (true) {
    Result<std::optional<PartitionGroup::Run>> run =
        order_ == nullptr ? fifos_.next(records_max) : order_->next(records_max);
    if (!run.ok()) {
      context_.fail(run.error());
      return std::move(run).error().with_context(
          fmt::format("task {} ({})", parts_.id.to_string(), inputs_.front().topic));
    }
    std::optional<PartitionGroup::Run>& chosen = *run;
    if (!chosen.has_value()) {
      return run;
    }
    if (gate_.is_active()) {
      chosen->records = chosen->records.first(gate_.admit(*chosen));
      if (chosen->records.empty()) {
        continue;
      }
    }
    if (!inherit_partition_time(*chosen)) [[likely]] {
      return run;
    }
  }
}

// A tombstone has no time to extract. At the start of a partition that a growth added, it gets the
// time that the family has reached, which the gate has let pass the cut. Returns whether it did.
bool Task::inherit_partition_time(const PartitionGroup::Run& run) {
  const std::size_t child = run.partition;
  if (run.records.empty() || run.records.front().timestamp != 0 ||
      !run.records.front().value.is_null() || ordered_input(child) != nullptr ||
      !readers_[child].timestamps.has_extractor() || loads_first(child)) {
    return false;
  }
  Timestamp time = 0;
  for (std::size_t i = 0; i < child; ++i) {
    if (readers_[i].source == readers_[child].source) {
      time = std::max(time, std::min(fifos_.partition_time(i), fifos_.stream_time()));
    }
  }
  if (time > 0) {
    fifos_.time_first_tombstones(child, time);
  }
  return time > 0;
}

// Processes the run up to the next timer or punctuation. Returns 0 if the task needs a commit first.
Result<std::size_t> Task::process_next(PartitionGroup::Run run) {
  has_work_ = true;
  progress_ = 0;
  if (order_ != nullptr) {
    order_->begin_run(run, progress_);
  }
  const bool is_timed = !is_untimed(run);
  const Result<std::size_t> before_timer =
      is_timed ? records_until_timer(run.records) : run.records.size();
  if (!before_timer.ok() || context_.awaits_commit()) {
    take(run, 0);
    WEIR_TRY(before_timer.status());
    return std::size_t{0};
  }
  run.records = run.records.first(*before_timer);
  // The run itself may schedule the first punctuation.
  const bool punctuates =
      is_timed && (stream_punctuations_.empty() ||
                   readers_[run.partition].timestamps.accepted(run.records) > 0);
  if (punctuates && !stream_punctuations_.empty()) {
    run.records = run.records.first(records_until_punctuation(run.records));
  }
  WEIR_TRY_ASSIGN(const std::size_t count,
                  parts_.plan->traces == nullptr ? process_run(run) : process_traced(run));
  processed_.add(count);
  if (punctuates && !stream_punctuations_.empty() && count != 0) {
    if (release_pauses_.any()) {
      rest_of_advance_ = Punctuating{};
    } else {
      WEIR_TRY(punctuate(stream_punctuations_, fifos_.stream_time()));
    }
  }
  admit(run.partition);
  if (gate_.is_active()) {
    gate_.update();
  }
  // The block may go now: what borrows from it was copied into the sinks' arenas.
  return count;
}

Result<std::size_t> Task::process(std::size_t records_max) {
  std::size_t processed = 0;
  start_timer();
  WEIR_TRY(has_outage_ ? retry_after_outage() : Status());
  while (processed < records_max && !has_outage_ && !is_releasing()) {
    WEIR_TRY_ASSIGN(const std::optional<PartitionGroup::Run> run,
                    next_run(records_max - processed));
    if (release_schedule_ != nullptr) {
      WEIR_TRY(release_before(run));
    }
    if (!run.has_value()) {
      break;
    }
    WEIR_TRY_ASSIGN(const std::size_t count,
                    release_schedule_ == nullptr
                        ? process_next(*run)
                        : process_until_release(*run, records_max - processed));
    processed += count;
    if (count == 0 || ends_turn() || context_.awaits_readers() || context_.timer().step()) {
      break;
    }
  }
  if (!has_outage_) {
    retry_.succeeded();
  }
  if (release_schedule_ != nullptr) {
    run_users_code([&] { release_schedule_->publish(); });
  }
  if (idle_.is_enabled() && processed != 0) {
    idle_.restart(parts_.clock->monotonic());
  }
  WEIR_TRY(flush_sinks());
  return processed;
}

void Task::fire_timers(Timestamp time) {
  *timer_time_ = std::max(*timer_time_, time);
  for (StreamTimer* timer : timers_) {
    if (timer->due() <= *timer_time_ && !context_.awaits_commit()) {
      timer->fire(*timer_time_);
    }
  }
}

Result<std::size_t> Task::records_until_timer(std::span<const RecordView> records) {
  if (timers_.empty()) {
    return records.size();
  }
  run_users_code([&] { fire_timers(records.front().timestamp); });
  WEIR_TRY(status_in("expiring table rows"));
  // A timer may interrupt the run after any record, which would waste a long search.
  constexpr std::size_t kSearchedMax = 256;
  const Timestamp due = std::ranges::min(timers_, {}, &StreamTimer::due)->due();
  std::size_t count = 1;
  while (count < std::min(records.size(), kSearchedMax) && records[count].timestamp < due) {
    ++count;
  }
  return count;
}

std::size_t Task::records_until_punctuation(std::span<const RecordView> records) const {
  const Timestamp due = stream_punctuations_.next_due();
  const auto reaches = [due](const RecordView& record) { return record.timestamp >= due; };
  const auto first = std::find_if(records.begin(), records.end(), reaches);
  return std::min(records.size(), static_cast<std::size_t>(first - records.begin()) + 1);
}

Status Task::punctuate(PunctuationQueue& queue, Timestamp now) {
  run_users_code([&] {
    if (queue.punctuate(now)) {
      has_work_ = true;
    }
  });
  if (context_.failed()) {
    return Error(context_.status().error())
        .with_context(fmt::format("task {} in a punctuator at {}", task_id_, now));
  }
  return {};
}

Status Task::punctuate_wall_clock() {
  if (idle_.is_enabled() && !is_releasing()) {
    WEIR_TRY(advance_idle_time());
  }
  if (wall_clock_punctuations_.empty() || is_releasing()) {
    return {};
  }
  start_timer();
  WEIR_TRY(punctuate(wall_clock_punctuations_, parts_.clock->now()));
  return flush_sinks();
}

std::uint64_t Task::schedule(PunctuationType type, std::int64_t interval_ms,
                             std::optional<Timestamp> start,
                             std::function<void(Timestamp)> function) {
  const std::uint64_t id = next_punctuation_++;
  if (type == PunctuationType::kStreamTime) {
    stream_punctuations_.schedule(
        id, start.value_or(0), interval_ms,
        [this, punctuator = std::move(function)](Timestamp now) {
          release_pauses_.finish();  // an earlier punctuator may have caused one
          punctuator(now);
        });
    context_.interrupt();  // the run that is under way did not know of it
  } else {
    wall_clock_punctuations_.schedule(id, start.value_or(parts_.clock->now() + interval_ms),
                                      interval_ms, std::move(function));
  }
  return id;
}

state::KeyValueStore* Task::global_store(std::string_view name) {
  const auto found = std::ranges::find_if(
      parts_.global_stores, [&](const auto* store) { return store->options().name == name; });
  return found == parts_.global_stores.end() ? nullptr : *found;
}

void Task::cancel(std::uint64_t id) {
  stream_punctuations_.cancel(id);
  wall_clock_punctuations_.cancel(id);
}

Status Task::flush_sinks() {
  for (auto& [topic, sink] : sinks_) {
    sink->flush();
  }
  dynamic_sinks_->flush();
  if (dead_letters_ != nullptr) {
    dead_letters_->flush();
  }
  return status_in("its results were sent");
}

// `early`: more results may follow before the commit.
void Task::flush(const Step& step, bool early) {
  if (!context_.failed()) {
    step.node->flush_buffered(fifos_.stream_time(), early);
  }
  for (StoreCache* cache : step.caches) {
    cache->flush(fifos_.stream_time(), early);
  }
}

void Task::flush_caches(bool early) {
  for (const Step& step : steps_) {
    flush(step, early);
  }
}

Status Task::flush_early(std::span<const NodeId> nodes) {
  start_timer();
  run_users_code([&] {
    for (const Step& step : steps_) {
      if (std::ranges::binary_search(nodes, step.id)) {
        flush(step, true);
      }
    }
    if (release_schedule_ != nullptr && !context_.failed()) {
      release_schedule_->publish();
    }
  });
  if (order_ != nullptr) {
    order_->stamper().committed();
  }
  WEIR_TRY(status_in("results left its stores"));
  return flush_sinks();
}

Status Task::flush_results() {
  start_timer();
  run_users_code([&] {
    flush_caches(false);
    if (release_schedule_ != nullptr && !context_.failed()) {
      release_schedule_->publish();
    }
  });
  observe_changes(context_);
  store_bounds_.restore();
  release_pauses_.save();
  WEIR_TRY(status_in("results left its stores"));
  return flush_sinks();
}

}  // namespace weir::internal
