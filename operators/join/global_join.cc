#include "operators/join/join_operator.h"
#include "operators/join/join_planner.h"

#include <weir/operators/global_table.h>

#include <fmt/format.h>

// Global tables in the plan, and the lookups of tasks in them.

namespace weir::internal {
namespace {

struct GlobalJoinSpec : JoinSpec {
  JoinFunction table_key;
  std::string store;
};

class GlobalJoin final : public JoinOperator {
 public:
  GlobalJoin(const GlobalJoinSpec& spec, const NodeSlot& slot, Wiring& wiring)
      : JoinOperator(slot, wiring),
        spec_(spec),
        store_(*wiring.processor_host().global_store(spec.store)),
        table_key_(spec.table_key.create()),
        key_(spec.right.key()),
        value_(spec.right.value()),
        results_(spec.output, slot, wiring) {
    subscribe(spec.left, wiring.emitter(slot.parents.front()),
              [this](const ErasedRecord& record, Flow& flow) { return process(record, flow); });
  }

 private:
  Status process(const ErasedRecord& record, Flow& flow) {
    if (record.value == nullptr) {
      site_.pass_or_drop_tombstone(record.key, flow);
      return {};
    }
    const bool is_left = spec_.output.kind == JoinKind::kLeft;
    const void* key = record.key == nullptr && spec_.table_key.needs_key
                          ? nullptr
                          : table_key_->invoke(record.key, record.value, nullptr, flow);
    if (key == nullptr && !is_left) {
      return drop(DropReason::kNullKey, flow);
    }
    std::optional<state::OwnedValue> row;
    if (key != nullptr) {
      WEIR_TRY_ASSIGN(row, store_.get_committed(key_->write(key)));
    }
    if (row.has_value()) {
      WEIR_TRY_ASSIGN(const void* value, value_->read(row->value));
      results_.emit(record.key, record.value, value, flow);
    } else if (is_left) {
      results_.emit(record.key, record.value, nullptr, flow);
    }
    return {};
  }

  const GlobalJoinSpec& spec_;
  state::KeyValueStore& store_;
  std::unique_ptr<ErasedFunction> table_key_;
  std::unique_ptr<ErasedSerde> key_;
  std::unique_ptr<ErasedSerde> value_;
  JoinResults results_;
};

}  // namespace

Handle add_global_join(const JoinInput& stream, const GlobalTableHandle& table,
                       const JoinOutput& output, const JoinFunction& table_key) {
  const JoinPlanner planner(stream, {});
  if (!planner.accepts(table.plan)) {
    return stream.handle;
  }
  const PlanGlobalTable& global = planner.plan().global_tables[table.index];
  const GlobalJoinSpec spec{
      {stream.types, {global.key, global.value}, output}, table_key, global.store.name};
  const NodeId join = planner.builder().add_processor(
      Operator::kGlobalLookup, "KSTREAM-LEFTJOIN-", {stream.handle.node},
      std::make_shared<JoinFactory<GlobalJoin, GlobalJoinSpec>>(spec));
  if (output.kind == JoinKind::kLeft) {
    planner.keep_null_keys(join);
  }
  return planner.handle(join);
}

GlobalTableHandle add_global_table(std::shared_ptr<PlanBuilder> builder, std::string_view topic,
                                   const StoreDeclaration& store, const InputTypes& types) {
  Plan& plan = builder->plan();
  const std::string name = builder->store_name(store, std::string(topic) + "-");
  builder->check_name("topic", topic);
  builder->check_name("store", name);
  if (plan.find_store(name) != nullptr) {
    builder->mistake(fmt::format("store '{}' is used by two operators", name));
  }
  plan.global_tables.push_back({.topic = std::string(topic),
                                .store = {name, store.key, store.value, store.layout},
                                .key = types.key,
                                .value = types.value,
                                .source_name = builder->next_name("KSTREAM-SOURCE-"),
                                .name = builder->next_name("KTABLE-SOURCE-"),
                                .nodes_before = plan.nodes.size()});
  return {std::move(builder), plan.global_tables.size() - 1};
}

void name_global_table(const GlobalTableHandle& table, std::string_view name,
                       std::string_view source_name) {
  PlanGlobalTable& global = table.plan->plan().global_tables[table.index];
  global.name = name;
  global.source_name = source_name.empty() ? global.name + "-source" : std::string(source_name);
  table.plan->check_name("operator", global.name);
  table.plan->check_name("operator", global.source_name);
}

std::optional<std::string> read_global_store(ProcessorCore& core, std::string_view name,
                                             ByteView key) {
  state::KeyValueStore* store = core.host().global_store(name);
  if (store == nullptr) {
    core.fail(Error(Errc::kInvalidArgument,
                    fmt::format("operator '{}' reads global store '{}', which does not exist: pass "
                                "it to global_table_from()",
                                core.site().name, name)));
    return std::nullopt;
  }
  Result<std::optional<state::OwnedValue>> row = store->get_committed(key);
  if (!row.ok()) {
    core.fail(std::move(row).error(), FailureKind::kInfrastructure);
    return std::nullopt;
  }
  return row->has_value() ? std::optional(std::move((*row)->value)) : std::nullopt;
}

}  // namespace weir::internal
