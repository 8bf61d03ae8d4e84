#include "operators/join/foreign_key_messages.h"
#include "operators/join/join_planner.h"
#include "operators/join/partner_values.h"
#include "operators/join/table_reader.h"

#include <weir/operators/internal/processor_host.h>
#include <weir/operators/internal/sink_buffer.h>

#include <algorithm>

// The foreign-key join of KIP-213. The task of a left row subscribes to a right row through one
// internal topic; the task of the right row responds, then and on each change, through another.

namespace weir::internal {
namespace {

constexpr std::size_t kMessagesAhead = 4;

struct ForeignKeySpec : JoinSpec {
  JoinFunction foreign_key;
  std::string subscription_topic = {};
  std::string subscription_store = {};
  std::string response_topic = {};
};

// One end of the join. Its inputs are a table and the source of the other end's messages.
class ForeignKeyEnd : public JoinOperator, public SourceEntry {
 public:
  void consume(std::span<const RecordView> records, Flow& flow, std::size_t& progress) final {
    for (progress = 0; progress < records.size() && !site_.task.stops_before(progress);
         ++progress) {
      prefetch(records.subspan(progress));
      begin_record(records[progress], flow);
      run(flow, [&] { return on_message(records[progress], flow); });
    }
  }

 protected:
  ForeignKeyEnd(const InputTypes& types, const std::string& topic, const NodeSlot& slot,
                Wiring& wiring)
      : JoinOperator(slot, wiring),
        key_(types.key()),
        value_(types.value()),
        sink_(wiring.sink(topic)) {
    const std::vector<NodeId>& inputs = slot.plan->nodes[slot.id].join_inputs;
    const bool is_versioned = slot.plan->nodes[inputs[0]].table.is_versioned;
    table_ = open_table_reader(*slot.plan, inputs[0], types.value, wiring);
    bypass_caches(*slot.plan, inputs[0], wiring);
    subscribe(types, wiring.emitter(inputs[0]),
              [this, is_versioned](const ErasedRecord& change, const Flow& flow) {
                return is_versioned && flow.is_out_of_order
                           ? skip(DropReason::kLate, flow)
                           : on_change(join_key_of(change, *key_, flow), change, flow);
              });
    wiring.set_source(inputs[1], *this);
  }

  virtual Status on_change(const JoinKey& key, const ErasedRecord& change, const Flow& flow) = 0;
  virtual Status on_message(const RecordView& message, const Flow& flow) = 0;
  // Starts loading what the messages after the first of `rest` need into the CPU cache.
  // The key of a message is one of the table.
  virtual void prefetch(std::span<const RecordView> rest) {
    const state::KeyValueStore* const rows = table_->hashed_store();
    if (rows != nullptr && rest.size() > kMessagesAhead) {
      rows->prefetch(state::KeyValueStore::hash(rest[kMessagesAhead].key.view_or_empty()));
      rows->prefetch_entry(state::KeyValueStore::hash(rest[1].key.view_or_empty()));
    }
  }

  SinkMark begin_message(NullableBytes key) {
    SinkMark mark{.begin = sink_.bytes().size(), .key_is_null = key.is_null()};
    mark.key_end = sink_.bytes().append(key.view_or_empty()).size();
    return mark;
  }

  std::unique_ptr<ErasedSerde> key_;
  std::unique_ptr<ErasedSerde> value_;
  std::unique_ptr<TableReader> table_;
  SinkBuffer& sink_;
};

class ForeignKeySubscriber final : public ForeignKeyEnd {
 public:
  ForeignKeySubscriber(const ForeignKeySpec& spec, const NodeSlot& slot, Wiring& wiring)
      : ForeignKeyEnd(spec.left, spec.subscription_topic, slot, wiring),
        is_inner_(spec.output.kind == JoinKind::kInner),
        partition_(wiring.processor_host().partition().value()),
        extractor_(spec.foreign_key.create()),
        foreign_key_(spec.right.key()),
        foreign_values_(spec.right.value),
        results_(spec.output, slot, wiring),
        has_timed_results_(!slot.stores.empty() &&
                           slot.plan->store(slot.stores.front()).schema.is_timed()) {}

  void on_commit() override { is_repairing_ = false; }

 private:
  using ForeignKey = std::optional<std::string>;
  using enum SubscriptionAction;

  Status on_change(const JoinKey& key, const ErasedRecord& change, const Flow& flow) override {
    if (change.value == nullptr && change.old_value == nullptr) {
      return {};
    }
    const ForeignKey before = foreign_key_of(key, change.old_value, flow);
    const ForeignKey after = foreign_key_of(key, change.value, flow);
    const std::optional<RowHash> hash = hash_of(change.value);
    const bool leaves_join = is_inner_ && !after.has_value();
    const bool moves = before.has_value() && before != after;
    if (moves) {
      send(before, {leaves_join ? kDeleteAndRespond : kDelete, hash, key.bytes, partition_}, flow);
    }
    if (leaves_join) {
      return change.value == nullptr ? Status() : drop(DropReason::kNullKey, flow);
    }
    send(after, {is_inner_ && !moves ? kRespondIfPresent : kRespond, hash, key.bytes, partition_},
         flow);
    return {};
  }

  Status on_message(const RecordView& message, const Flow& cause) override {
    WEIR_TRY_ASSIGN(ForeignKeyResponse response, parse_response(message.value.view_or_empty()));
    JoinKey key{.bytes = message.key.view_or_empty()};
    WEIR_TRY_ASSIGN(key.object, key_->read(key.bytes));
    Flow flow = result_flow(cause, key, message.timestamp);
    const bool is_empty = response.foreign_value.is_null() &&
                          message.headers.last(kEmptyForeignValueHeader).has_value();
    const bool is_repair = message.headers.last(kRepairHeader).has_value();
    Headers headers;
    if (is_empty || is_repair) {
      headers = Headers(message.headers);
      headers.remove(kEmptyForeignValueHeader);
      headers.remove(kRepairHeader);
      flow.record.headers = headers.view();
    }
    if (is_empty) {
      response.foreign_value = ByteView("");
    }
    if (is_repair && !site_.task.is_catching_up()) {
      is_repairing_ = true;
      site_.task.set_catching_up(true);  // until the next commit, which flushes the record caches
    }
    return resolve(key, response, is_repair, flow);
  }

  Status resolve(const JoinKey& key, const ForeignKeyResponse& response, bool is_repair,
                 Flow& flow) {
    WEIR_TRY_ASSIGN(const TableRow row, table_->get(key, state::kLatestTime, flow));
    const bool deletes = is_inner_ && response.foreign_value.is_null();
    if (!has_hash(row, response.hash)) {
      if (const bool repairs = is_repair || may_have_exposed_results(); repairs || deletes) {
        refresh(key, row, repairs, flow);
      }
    } else if (deletes || row.value == nullptr) {
      results_.emit_tombstone(key.object, flow);
    } else if (response.foreign_value.is_null()) {
      results_.emit(key.object, row.value, nullptr, flow);
    } else {
      const ByteView bytes = response.foreign_value.view();
      WEIR_TRY_ASSIGN(const void* foreign, foreign_values_.read(bytes, bytes));
      results_.emit(key.object, row.value, foreign, flow);
    }
    return {};
  }

  // Requests the result of the current row again. An outdated deletion needs this: the change of
  // the row gets no response if it has no partner, so the result could remain forever.
  void refresh(const JoinKey& key, const TableRow& row, bool is_repair, const Flow& cause) {
    Flow flow = result_flow(cause, key, std::max(cause.record.timestamp, row.timestamp));
    const ForeignKey foreign = foreign_key_of(key, row.value, flow);
    if (row.value == nullptr || (is_inner_ && !foreign.has_value())) {
      results_.emit_tombstone(key.object, flow);
      return;
    }
    Headers headers(flow.record.headers);
    if (is_repair) {
      headers.add(kRepairHeader, {});
    }
    flow.record.headers = headers.view();
    send(foreign, {kRespond, hash_of(row.value), key.bytes, partition_}, flow);
  }

  // Before a crash, an outdated response may have been current and its result may have reached
  // consumers. No store has that result, so stores and filters would omit a tombstone that arrives
  // after the task has caught up. They omit none in a commit that has the response to a repair.
  bool may_have_exposed_results() const {
    return site_.task.exposes_aborted_output() && site_.task.is_catching_up() && !is_repairing_ &&
           !has_timed_results_;
  }

  // If the error policy skips an exception, the row has no foreign key. Skipping the whole change
  // would also skip the one that replaces this row.
  ForeignKey foreign_key_of(const JoinKey& key, const void* value, const Flow& flow) {
    ForeignKey bytes;
    if (value != nullptr) {
      site_.guard(flow, [&] {
        if (const void* foreign = extractor_->invoke(key.object, value, nullptr, flow)) {
          bytes = foreign_key_->write(foreign);
        }
      });
    }
    return bytes;
  }

  std::optional<RowHash> hash_of(const void* value) {
    return value == nullptr ? std::nullopt : std::optional(hash_row(value_->write(value)));
  }

  // The stored bytes are usually those that were hashed, which saves encoding the row again.
  bool has_hash(const TableRow& row, const std::optional<RowHash>& hash) {
    return (!row.stored.is_null() && hash == hash_row(row.stored.view())) ||
           hash == hash_of(row.value);
  }

  void send(const ForeignKey& to, const ForeignKeySubscription& subscription, const Flow& flow) {
    const SinkMark mark = begin_message(to.has_value() ? NullableBytes(*to) : NullableBytes());
    append_subscription(subscription, sink_.bytes());
    sink_.add(mark, flow);
  }

  bool is_inner_;
  std::int32_t partition_;
  std::unique_ptr<ErasedFunction> extractor_;
  std::unique_ptr<ErasedSerde> foreign_key_;
  PartnerValues foreign_values_;
  JoinResults results_;
  bool has_timed_results_;
  bool is_repairing_ = false;  // the task is catching up only because of a repair
};

class ForeignKeyResponder final : public ForeignKeyEnd {
 public:
  ForeignKeyResponder(const ForeignKeySpec& spec, const NodeSlot& slot, Wiring& wiring)
      : ForeignKeyEnd(spec.right, spec.response_topic, slot, wiring),
        subscriptions_(wiring.store(spec.subscription_store).store()) {}

 private:
  using enum SubscriptionAction;

  Status on_change(const JoinKey& key, const ErasedRecord& change, const Flow& flow) override {
    const NullableBytes value = bytes_of(change.value);
    WEIR_TRY_ASSIGN(const auto rows, subscriptions_.scan_prefix(store_key(key.bytes, {})));
    for (; rows->valid(); rows->next()) {
      WEIR_TRY_ASSIGN(const ForeignKeySubscription subscription, parse_subscription(rows->value()));
      respond(subscription, value, flow.record.timestamp, flow);
    }
    return rows->status();
  }

  void prefetch(std::span<const RecordView> rest) override {
    ForeignKeyEnd::prefetch(rest);
    if (rest.size() <= kMessagesAhead) {
      return;
    }
    const RecordView& message = rest[kMessagesAhead];
    if (const auto ahead = parse_subscription(message.value.view_or_empty()); ahead.ok()) {
      subscriptions_.prefetch(
          state::KeyValueStore::hash(store_key(message.key.view_or_empty(), ahead->primary_key)));
    }
  }

  Status on_message(const RecordView& message, const Flow& flow) override {
    WEIR_TRY_ASSIGN(const ForeignKeySubscription subscription,
                    parse_subscription(message.value.view_or_empty()));
    const SubscriptionAction action = subscription.action;
    const bool deletes = action == kDelete || action == kDeleteAndRespond;
    state::NullableValue row;
    if (!message.key.is_null()) {
      WEIR_TRY(subscriptions_.put(store_key(message.key.view(), subscription.primary_key),
                                  deletes ? NullableBytes() : message.value, message.timestamp));
      WEIR_TRY_ASSIGN(row, encoded_row(message.key.view(), flow));
    }
    if (action != kDelete && (action != kRespondIfPresent || row.has_value())) {
      respond(subscription,
              deletes || !row.has_value() ? NullableBytes() : NullableBytes(row->value),
              std::max(message.timestamp, row.has_value() ? row->timestamp : kNoTimestamp), flow);
    }
    return {};
  }

  // A stored row goes into the response as it is.
  Result<state::NullableValue> encoded_row(ByteView key_bytes, const Flow& flow) {
    if (state::KeyValueStore* const rows = table_->store_of_rows()) {
      return rows->peek(key_bytes);
    }
    JoinKey key{.bytes = key_bytes};
    WEIR_TRY_ASSIGN(key.object, key_->read(key.bytes));
    WEIR_TRY_ASSIGN(const TableRow row, table_->get(key, state::kLatestTime, flow));
    if (row.value == nullptr) {
      return state::NullableValue();
    }
    return state::NullableValue({value_->write(row.value), row.timestamp});
  }

  // Valid until the next call.
  ByteView store_key(ByteView foreign_key, ByteView primary_key) {
    store_key_.clear();
    append_subscription_store_key(foreign_key, primary_key, store_key_);
    return store_key_;
  }

  NullableBytes bytes_of(const void* value) {
    return value == nullptr ? NullableBytes() : NullableBytes(value_->write(value));
  }

  void respond(const ForeignKeySubscription& to, NullableBytes value, Timestamp timestamp,
               const Flow& flow) {
    SinkMark mark = begin_message(to.primary_key);
    mark.partition = to.primary_partition;
    append_response({to.hash, value}, sink_.bytes());
    Headers headers(flow.record.headers);
    if (!value.is_null() && value.view().empty()) {
      headers.add(kEmptyForeignValueHeader, {});
    }
    sink_.add(mark, timestamp, headers.view(), flow);
  }

  state::KeyValueStore& subscriptions_;
  std::string store_key_;
};

struct TopicEnds {
  NodeId sink = 0;
  NodeId source = 0;
};

TopicEnds add_message_topic(const JoinPlanner& planner, std::vector<NodeId> writers,
                            const std::string& topic, const std::string& suffix,
                            const RecordLayout& layout) {
  planner.builder().declare_message_topic(topic, layout);
  const TopicEnds ends{
      planner.add_step(std::move(writers), planner.next_name("KTABLE-SINK-", suffix + "-sink")),
      planner.add_step({}, planner.next_name("KTABLE-SOURCE-", suffix + "-source"))};
  planner.node(ends.sink).become(Operator::kSink, planner.node(ends.sink).factory);
  planner.node(ends.source).become(Operator::kSource, planner.node(ends.source).factory);
  for (const NodeId id : {ends.sink, ends.source}) {
    planner.node(id).topics = {topic};
    planner.node(id).is_internal = true;
  }
  return ends;
}

}  // namespace

Handle add_foreign_key_join(const JoinInput& left, const JoinInput& right, const JoinOutput& output,
                            const JoinFunction& foreign_key, std::string_view name) {
  const JoinPlanner planner(left, name);
  if (!planner.accepts(right.handle.plan)) {
    return left.handle;
  }
  planner.require_name("topics and its store");
  planner.require_partitioning_by_key(right.handle.node);
  PlanBuilder& builder = planner.builder();
  builder.request_old_values(left.handle.node, PlanBuilder::Materialize::kIfNeeded);
  builder.request_old_values(right.handle.node, PlanBuilder::Materialize::kIfNeeded);
  const auto next_name = [&](const std::string& generated, const char* suffix) {
    return planner.next_name("KTABLE-FK-JOIN-SUBSCRIPTION-" + generated + "-", suffix);
  };
  ForeignKeySpec spec{{left.types, right.types, output}, foreign_key};
  StoreDeclaration rows = right.rows;
  rows.layout.value = compose_layout("subscription", {left.rows.layout.key});

  spec.subscription_topic = next_name("REGISTRATION", "-subscription-registration") + "-topic";
  const NodeId sender = planner.add_step(
      {left.handle.node}, next_name("REGISTRATION", "-subscription-registration-processor"));
  const TopicEnds subscriptions = add_message_topic(planner, {sender}, spec.subscription_topic,
                                                    "-subscription-registration", rows.layout);

  spec.subscription_store = next_name("STATE-STORE", "-subscription-store");
  const NodeId receiver =
      planner.add_step({subscriptions.source}, next_name("PROCESSOR", "-subscription-receive"));
  add_private_store(planner.builder(), receiver, spec.subscription_store, rows);
  const NodeId lookup =
      planner.add_step({receiver}, next_name("PROCESSOR", "-subscription-join-foreign"));
  planner.connect_table(lookup, right.handle.node);
  const NodeId responder =
      planner.add_step({right.handle.node}, next_name("PROCESSOR", "-foreign-join-subscription"));
  planner.node(responder).read_stores = {spec.subscription_store};
  planner.node(responder).join_inputs = {right.handle.node, subscriptions.source};

  spec.response_topic = next_name("RESPONSE", "-subscription-response") + "-topic";
  planner.node(responder).become(
      Operator::kForeignKeyJoin,
      std::make_shared<JoinFactory<ForeignKeyResponder, ForeignKeySpec>>(spec));
  const TopicEnds responses = add_message_topic(
      planner, {lookup, responder}, spec.response_topic, "-subscription-response",
      {left.rows.layout.key, compose_layout("response", {right.rows.layout.value})});
  planner.node(responses.source).input.follows_left_rows = true;

  const NodeId resolver =
      planner.add_step({responses.source},
                       next_name("RESPONSE-RESOLVER-PROCESSOR", "-subscription-response-resolver"));
  planner.connect_table(resolver, left.handle.node);
  const NodeId result = builder.add_node(
      Operator::kForeignKeyJoin, {resolver}, planner.next_name("KTABLE-FK-JOIN-OUTPUT-", "-result"),
      std::make_shared<JoinFactory<ForeignKeySubscriber, ForeignKeySpec>>(spec));
  planner.node(result).join_inputs = {left.handle.node, responses.source};
  builder.keep_table(result, builder.store_name(output.store, "KTABLE-FK-JOIN-OUTPUT-"),
                     output.store);
  return planner.handle(result);
}

}  // namespace weir::internal
