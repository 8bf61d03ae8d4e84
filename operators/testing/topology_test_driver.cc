#include "operators/commit/committer.h"
#include "operators/join/global_store_writer.h"
#include "operators/plan/plan.h"
#include "operators/query/store_registry.h"
#include "operators/task/task.h"
#include "operators/testing/lanes_test_stage.h"

#include <weir/operators/internal/optimize.h>
#include <weir/operators/testing/topology_test_driver.h>
#include <weir/runtime/assert.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/testing/manual_clock.h>

#include <algorithm>
#include <deque>
#include <map>
#include <utility>

namespace weir::testing {

namespace {

constexpr std::size_t kTopicsMax = 1U << 16U;

// Keeps what is sent: the driver's log.
class CapturingSink final : public RecordSink {
 public:
  Result<SinkTopicInfo> open_topic(const std::string& name) override {
    for (SinkTopic handle = 0; handle < topics_.size(); ++handle) {
      if (topics_[handle] == name) {
        return SinkTopicInfo{handle, 1, {}};
      }
    }
    WEIR_ASSERT(topics_.size() < kTopicsMax);
    topics_.push_back(name);
    return SinkTopicInfo{static_cast<SinkTopic>(topics_.size() - 1), 1, {}};
  }
  Status send(SinkTopic topic, PartitionId /*partition*/,
              std::span<const RecordRef> records) override {
    for (const RecordRef& record : records) {
      RawTestRecord raw{
          topics_[topic], record.key.to_owned(), record.value.to_owned(), record.timestamp, {}};
      for (const HeaderView& header : record.headers) {
        raw.headers.emplace_back(header.name, header.value.to_owned());
      }
      written_.push_back(std::move(raw));
      ++ends_[topic];
    }
    return {};
  }
  Result<std::vector<FlushedPartition>> flush() override {
    std::vector<FlushedPartition> flushed;
    flushed.reserve(ends_.size());
    for (const auto& [topic, end] : ends_) {
      flushed.push_back({topic, PartitionId(0), Offset(end), LeaderEpoch(0)});
    }
    return flushed;
  }
  Status begin() override { return Error(Errc::kUnsupported, "the driver has no transactions"); }
  Status send_offsets(std::span<const std::pair<TopicPartition, CommittedOffset>> /*offsets*/,
                      const GroupMetadata& /*group*/) override {
    return Error(Errc::kUnsupported, "the driver has no transactions");
  }
  Result<TransactionOutcome> end(bool /*commit*/) override {
    return Error(Errc::kUnsupported, "the driver has no transactions");
  }

  std::vector<RawTestRecord> take() { return std::exchange(written_, {}); }

 private:
  std::vector<std::string> topics_;
  std::vector<RawTestRecord> written_;
  std::map<SinkTopic, std::int64_t> ends_;
};

NullableBytes borrow(const std::optional<std::string>& text) {
  return text.has_value() ? NullableBytes(*text) : NullableBytes();
}

// A record that a block may borrow from.
struct OwnedInput {
  RawTestRecord record;
  Headers headers;
};

}  // namespace

struct TopologyTestDriver::State {
  State(Topology given, Options given_options, std::unique_ptr<CapturingSink> log)
      : topology(std::move(given)),
        options(std::move(given_options)),
        clock(options.now),
        sink(*log),
        committer(std::move(log)),
        registry(std::make_shared<internal::StoreRegistry>(options.application_id,
                                                           topology.plan().all_stores())) {
    AppOptions settings;
    settings.processing_exception_handler =
        options.errors.processing == ErrorResponse::kFail ? "fail" : "continue";
    topology = internal::optimize(topology, settings).topology;
  }

  struct Input {
    internal::Task* task = nullptr;
    std::size_t index = 0;
    std::int64_t next_offset = 0;
  };

  void build();
  state::KeyValueStore& open_store(const std::string& name);
  std::unique_ptr<internal::Task> make_task(std::uint32_t sub_topology);
  bool is_read(std::string_view topic) const;
  Status process_waiting();
  Status process_one();
  Status process_in_task(RawTestRecord record);
  Status run(internal::Task& task);
  Status commit(internal::Task& task);
  void collect();

  Topology topology;
  Options options;
  SerdeEnvironment serdes{options.schema_registry, options.serde_settings};
  internal::SerdeContexts contexts{&serdes};
  ManualClock clock;
  CapturingSink& sink;  // owned by the committer
  internal::Committer committer;
  std::shared_ptr<internal::StoreRegistry> registry;  // query handles may outlive the driver
  std::map<std::string, std::unique_ptr<internal::StoreLifecycle>, std::less<>> stores;
  std::vector<state::KeyValueStore*> global_stores;
  std::multimap<std::string, internal::GlobalStoreWriter, std::less<>> global_writers;  // by topic
  internal::CacheBudget budget;
  std::vector<std::unique_ptr<internal::Task>> tasks;
  std::vector<std::unique_ptr<LanesTestStage>> lanes;
  std::map<std::string, Input, std::less<>> inputs;  // by topic on the log
  std::deque<RawTestRecord> waiting;                 // to be fed in, oldest first
  std::map<std::string, std::deque<RawTestRecord>, std::less<>> outputs;
  std::vector<RawTestRecord> written;
};

void TopologyTestDriver::State::build() {
  if (!topology.status().ok()) {
    WEIR_ERROR("topology cannot be tested error={}", topology.status().error().to_string());
  }
  WEIR_ASSERT(topology.status().ok());
  registry->open();
  budget.bytes_max = options.cache_bytes_max;
  for (const internal::PlanGlobalTable& table : topology.plan().global_tables) {
    state::KeyValueStore& store = open_store(table.store.name);
    global_stores.push_back(&store);
    global_writers.emplace(std::piecewise_construct, std::tie(table.topic),
                           std::forward_as_tuple(table, store, ErrorResponse::kContinue, &serdes));
  }
  for (std::uint32_t i = 0; i < topology.plan().sub_topologies.size(); ++i) {
    if (topology.plan().sub_topologies[i].lanes.has_value()) {
      lanes.push_back(std::make_unique<LanesTestStage>(topology.plan(), i, options.application_id,
                                                       serdes, clock, sink));
    } else {
      tasks.push_back(make_task(i));
    }
  }
  for (const std::unique_ptr<internal::Task>& task : tasks) {
    Status ready = task->init();
    if (ready.ok()) {
      ready = commit(*task);
    }
    if (!ready.ok()) {
      WEIR_ERROR("topology cannot be tested error={}", ready.error().to_string());
    }
    WEIR_ASSERT(ready.ok());
  }
  collect();
}

state::KeyValueStore& TopologyTestDriver::State::open_store(const std::string& name) {
  const std::string changelog =
      internal::internal_topic_name(options.application_id, internal::changelog_name(name));
  std::unique_ptr<internal::StoreLifecycle>& store = stores[name];
  store = internal::StoreLifecycle::open(
              {.store = {.name = name,
                         .mode = state::StoreMode::kMemory,
                         .schema = topology.plan().store(name).schema,
                         .deletes_expired_rows = false,
                         .key_layout = topology.plan().store(name).layout.key},
               .changelog = {changelog, PartitionId(0)}},
              clock)
              .value();
  WEIR_ASSERT(store->attach(committer).ok());
  registry->publish(store->store(), PartitionId(0), 1);
  return store->store();
}

std::unique_ptr<internal::Task> TopologyTestDriver::State::make_task(std::uint32_t sub_topology) {
  const internal::Plan& plan = topology.plan();
  internal::TaskParts parts{.plan = &plan,
                            .id = {sub_topology, PartitionId(0)},
                            .application_id = options.application_id,
                            .sink = &committer,
                            .cache_budget = &budget,
                            .clock = &clock,
                            .errors = options.errors,
                            .stores = {},
                            .sink_records_max = 1};  // the order over all topics stays visible
  parts.letters.topic = options.errors.dead_letter_topic;
  parts.global_stores = global_stores;
  parts.serdes = &serdes;
  parts.idle_advance_ms = options.idle_advance_ms;
  parts.timestamp_after_max_ms = options.timestamp_after_max_ms;
  for (const std::string& name : plan.sub_topologies[sub_topology].stores) {
    parts.stores.push_back(&open_store(name));
  }
  std::unique_ptr<internal::Task> task = internal::Task::make(std::move(parts)).value();
  for (const std::string& topic : plan.sub_topologies[sub_topology].source_topics) {
    const std::string name = internal::topic_on_log(plan, options.application_id, topic);
    const std::size_t index = task->add_input({name, PartitionId(0)}, kNoTimestamp);
    inputs.emplace(name, Input{task.get(), index, 0});
  }
  return task;
}

void TopologyTestDriver::State::collect() {
  for (RawTestRecord& record : sink.take()) {
    if (is_read(record.topic)) {
      waiting.push_back(record);
    }
    outputs[record.topic].push_back(record);
    written.push_back(std::move(record));
  }
}

bool TopologyTestDriver::State::is_read(std::string_view topic) const {
  return inputs.contains(topic) || global_writers.contains(topic) ||
         std::ranges::any_of(lanes, [&](const auto& stage) { return stage->input() == topic; });
}

Status TopologyTestDriver::State::process_waiting() {
  while (!waiting.empty()) {
    WEIR_TRY(process_one());
  }
  return {};
}

Status TopologyTestDriver::State::process_one() {
  RawTestRecord record = std::move(waiting.front());
  waiting.pop_front();
  for (auto& [topic, writer] : global_writers) {
    if (topic == record.topic) {
      const RecordView row{
          borrow(record.key), borrow(record.value), kNoOffset, record.timestamp, {}};
      WEIR_TRY(writer.apply(PartitionId(0), {&row, 1}));
    }
  }
  for (const std::unique_ptr<LanesTestStage>& stage : lanes) {
    if (stage->input() == record.topic) {
      WEIR_TRY(stage->process(record));
      collect();
    }
  }
  return inputs.contains(record.topic) ? process_in_task(std::move(record)) : Status();
}

Status TopologyTestDriver::State::process_in_task(RawTestRecord record) {
  auto owned = std::make_shared<OwnedInput>();
  owned->record = std::move(record);
  owned->headers = headers_of(owned->record);
  Input& input = inputs.find(owned->record.topic)->second;
  RecordBlock block;
  block.next_offset = Offset(input.next_offset + 1);
  block.records.push_back({.key = borrow(owned->record.key),
                           .value = borrow(owned->record.value),
                           .offset = Offset(input.next_offset++),
                           .timestamp = owned->record.timestamp,
                           .headers = owned->headers.view()});
  block.owner = owned;
  input.task->add(input.index, std::move(block));
  return run(*input.task);
}

// More than one record waits only after a serde outage.
Status TopologyTestDriver::State::run(internal::Task& task) {
  do {
    WEIR_TRY(task.process(1).status());
    WEIR_TRY(commit(task));
    collect();
    WEIR_TRY(Status(task.outage()));
  } while (task.is_ready());
  return {};
}

Headers TopologyTestDriver::headers_of(const RawTestRecord& record) {
  Headers headers;
  for (const auto& [name, value] : record.headers) {
    headers.add(name, borrow(value));
  }
  return headers;
}

SerdeContext* TopologyTestDriver::serde_context(std::string_view topic, Side side,
                                                const void* type) {
  const std::string prefix = internal::internal_topic_name(state_->options.application_id, "");
  if (topic.starts_with(prefix) &&
      (topic.ends_with("-changelog") ||
       state_->topology.plan().is_repartition_topic(topic.substr(prefix.size())))) {
    return nullptr;
  }
  return &state_->contexts.find(topic, side, type);
}

Status TopologyTestDriver::State::commit(internal::Task& task) {
  std::vector<internal::StoreLifecycle*> of_task;
  for (const state::KeyValueStore* store : task.stores()) {
    of_task.push_back(stores.at(store->options().name).get());
  }
  while (true) {
    WEIR_TRY(task.flush_results());
    WEIR_TRY(committer.commit(of_task, {}));
    task.committed();
    if (!task.continues_release()) {
      return {};
    }
    WEIR_TRY(task.continue_release());
  }
}

TopologyTestDriver::TopologyTestDriver(Topology topology, Options options)
    : state_(std::make_unique<State>(std::move(topology), std::move(options),
                                     std::make_unique<CapturingSink>())) {
  state_->build();
}

TopologyTestDriver::~TopologyTestDriver() {
  state_->registry->close({});
  for (const auto& [name, lifecycle] : state_->stores) {
    state_->registry->withdraw(name, PartitionId(0));
  }
}

ReadOnlyByteStore TopologyTestDriver::store_bytes(std::string_view name) {
  return {state_->registry, name, Duration::zero()};
}

Status TopologyTestDriver::pipe_bytes(std::string_view topic, const RecordRef& record) {
  if (!state_->is_read(topic)) {
    WEIR_ERROR("the topology does not read topic={}", topic);
  }
  WEIR_ASSERT(state_->is_read(topic));
  RawTestRecord raw{
      std::string(topic), record.key.to_owned(), record.value.to_owned(), record.timestamp, {}};
  for (const HeaderView& header : record.headers) {
    raw.headers.emplace_back(header.name, header.value.to_owned());
  }
  state_->waiting.push_back(std::move(raw));
  return state_->process_waiting();
}

std::optional<RawTestRecord> TopologyTestDriver::read_bytes(std::string_view topic) {
  const auto found = state_->outputs.find(topic);
  if (found == state_->outputs.end() || found->second.empty()) {
    return std::nullopt;
  }
  RawTestRecord record = std::move(found->second.front());
  found->second.pop_front();
  return record;
}

std::vector<RawTestRecord> TopologyTestDriver::take_written() {
  return std::exchange(state_->written, {});
}

std::optional<std::pair<std::string, Timestamp>> TopologyTestDriver::get_bytes(
    std::string_view store, ByteView key) {
  const auto found = state_->stores.find(store);
  if (found == state_->stores.end()) {
    WEIR_ERROR("the topology has no store name={}", store);
  }
  WEIR_ASSERT(found != state_->stores.end());
  const auto value = found->second->store().get(key).value();
  if (!value.has_value()) {
    return std::nullopt;
  }
  return std::pair(std::string(value->value), value->timestamp);
}

std::vector<TopologyTestDriver::StoreRow> TopologyTestDriver::rows(std::string_view store) {
  std::vector<StoreRow> rows;
  if (const auto found = state_->stores.find(store); found != state_->stores.end()) {
    const std::unique_ptr<state::StoreIterator> entries =
        found->second->store().scan({}, {}).value();
    for (; entries->valid(); entries->next()) {
      rows.push_back(
          {std::string(entries->key()), std::string(entries->value()), entries->timestamp()});
    }
  }
  return rows;
}

std::uint64_t TopologyTestDriver::dropped() const {
  std::uint64_t dropped = 0;
  for (const std::unique_ptr<internal::Task>& task : state_->tasks) {
    dropped += task->context().dropped();
  }
  for (const std::unique_ptr<LanesTestStage>& stage : state_->lanes) {
    dropped += stage->dropped();
  }
  for (const auto& [topic, writer] : state_->global_writers) {
    dropped += writer.context().dropped();
  }
  return dropped;
}

Timestamp TopologyTestDriver::now() const {
  return state_->clock.now();
}

Status TopologyTestDriver::advance_wall_clock(Duration by) {
  state_->clock.advance(by);
  for (const std::unique_ptr<internal::Task>& task : state_->tasks) {
    WEIR_TRY(task->outage().ok() ? Status() : state_->run(*task));
    WEIR_TRY(task->punctuate_wall_clock());
    WEIR_TRY(state_->commit(*task));
  }
  state_->collect();
  return state_->process_waiting();
}

Status TopologyTestDriver::finish_input() {
  const auto last = internal::last_time_stage(state_->topology.plan());
  for (std::uint32_t stage = 0; stage <= last; ++stage) {
    for (const std::unique_ptr<internal::Task>& task : state_->tasks) {
      WEIR_TRY(task->close_windows(stage));
      WEIR_TRY(state_->commit(*task));
    }
    state_->collect();
    WEIR_TRY(state_->process_waiting());
  }
  return {};
}

}  // namespace weir::testing
