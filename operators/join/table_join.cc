#include "operators/join/join_planner.h"
#include "operators/join/table_reader.h"

#include <algorithm>
#include <array>

// The join of two tables on their primary key.

namespace weir::internal {
namespace {

// The left and the right value of a key.
using RowPair = std::array<const void*, 2>;

void* join_rows(JoinKind kind, ErasedFunction& joiner, const JoinKey& key, const RowPair& rows,
                const Flow& flow) {
  const auto [left, right] = rows;
  const bool has_result = left != nullptr ? right != nullptr || kind != JoinKind::kInner
                                          : right != nullptr && kind == JoinKind::kOuter;
  return has_result ? joiner.invoke(key.object, left, right, flow) : nullptr;
}

std::array<std::unique_ptr<TableReader>, 2> open_sides(const JoinSpec& spec, const Plan& plan,
                                                       NodeId join, Wiring& wiring) {
  const std::vector<NodeId>& inputs = plan.nodes[join].join_inputs;
  return {open_table_reader(plan, inputs[0], spec.left.value, wiring),
          open_table_reader(plan, inputs[1], spec.right.value, wiring)};
}

bool reads_ahead(const Plan& plan, NodeId join) {
  const std::vector<NodeId>& inputs = plan.nodes[join].join_inputs;
  return is_read_ahead(plan, inputs[0], inputs[1]) || is_read_ahead(plan, inputs[1], inputs[0]);
}

class JoinedTableReader final : public TableReader {
 public:
  JoinedTableReader(const JoinSpec& spec, const Plan& plan, NodeId join, Wiring& wiring)
      : kind_(spec.output.kind),
        joiner_(spec.output.joiner.create()),
        sides_(open_sides(spec, plan, join, wiring)) {}

  Result<TableRow> get(const JoinKey& key, Timestamp /*as_of*/, const Flow& flow) override {
    WEIR_TRY_ASSIGN(const TableRow left, sides_[0]->get(key, state::kLatestTime, flow));
    WEIR_TRY_ASSIGN(const TableRow right, sides_[1]->get(key, state::kLatestTime, flow));
    const void* value = join_rows(kind_, *joiner_, key, {left.value, right.value}, flow);
    return TableRow{
        .value = value,
        .timestamp = value == nullptr ? kNoTimestamp : std::max(left.timestamp, right.timestamp),
        .doubt = std::max(left.doubt, right.doubt)};
  }

 private:
  JoinKind kind_;
  std::unique_ptr<ErasedFunction> joiner_;
  std::array<std::unique_ptr<TableReader>, 2> sides_;
};

class TableJoin final : public JoinOperator {
 public:
  TableJoin(const JoinSpec& spec, const NodeSlot& slot, Wiring& wiring)
      : JoinOperator(slot, wiring),
        kind_(spec.output.kind),
        computes_old_values_(slot.sends_old_values && slot.stores.empty()),
        reads_ahead_(reads_ahead(*slot.plan, slot.id)),
        key_(spec.left.key()),
        new_joiner_(spec.output.joiner.create()),
        old_joiner_(spec.output.joiner.create()),
        emitter_(spec.output.create_emitter(slot, wiring)),
        sides_(open_sides(spec, *slot.plan, slot.id, wiring)) {
    for (std::size_t side = 0; side < 2; ++side) {
      const NodeId table = slot.plan->nodes[slot.id].join_inputs[side];
      const bool is_versioned = slot.plan->nodes[table].table.is_versioned;
      bypass_caches(*slot.plan, table, wiring);
      subscribe(side == 0 ? spec.left : spec.right, wiring.emitter(table),
                [this, side, is_versioned](const ErasedRecord& change, const Flow& flow) {
                  return is_versioned && flow.is_out_of_order ? skip(DropReason::kLate, flow)
                                                              : process(side, change, flow);
                });
    }
  }

 private:
  Status process(std::size_t side, const ErasedRecord& change, const Flow& cause) {
    const JoinKey key = join_key_of(change, *key_, cause);
    WEIR_TRY_ASSIGN(const TableRow other, sides_[1 - side]->get(key, state::kLatestTime, cause));
    if (other.value == nullptr && !matters_alone(side, change)) {
      return {};
    }
    Flow flow = result_flow(cause, key, std::max(cause.record.timestamp, other.timestamp));
    RowPair rows{other.value, other.value};
    rows[side] = change.value;
    void* result = join_rows(kind_, *new_joiner_, key, rows, flow);
    rows[side] = change.old_value;
    void* old_result =
        computes_old_values_ ? join_rows(kind_, *old_joiner_, key, rows, flow) : nullptr;
    emitter_->forward(key.object, result, old_result, flow);
    return {};
  }

  // Whether a change is forwarded although the other table lacks its key.
  bool matters_alone(std::size_t side, const ErasedRecord& change) const {
    // In these cases an earlier result may exist that neither side would otherwise delete.
    if (change.value == nullptr && (reads_ahead_ || site_.task.is_catching_up())) {
      return true;
    }
    const bool is_outer_side = kind_ == JoinKind::kOuter || (kind_ == JoinKind::kLeft && side == 0);
    return is_outer_side && (change.value != nullptr || change.old_value != nullptr);
  }

  JoinKind kind_;
  bool computes_old_values_;
  bool reads_ahead_;
  std::unique_ptr<ErasedSerde> key_;
  std::unique_ptr<ErasedFunction> new_joiner_;
  std::unique_ptr<ErasedFunction> old_joiner_;
  std::unique_ptr<ErasedEmitter> emitter_;
  std::array<std::unique_ptr<TableReader>, 2> sides_;
};

class TableJoinFactory final : public JoinFactory<TableJoin, JoinSpec, CombinedTable> {
 public:
  using JoinFactory::JoinFactory;

  std::unique_ptr<TableReader> open_reader(const Plan& plan, NodeId table,
                                           Wiring& wiring) const override {
    return std::make_unique<JoinedTableReader>(spec_, plan, table, wiring);
  }
};

}  // namespace

Handle add_table_join(const JoinInput& left, const JoinInput& right, const JoinOutput& output) {
  const JoinPlanner planner(left, {});
  if (!planner.accepts(right.handle.plan)) {
    return left.handle;
  }
  PlanBuilder& builder = planner.builder();
  if (output.kind != JoinKind::kInner) {
    builder.request_old_values(left.handle.node, PlanBuilder::Materialize::kIfNeeded);
  }
  if (output.kind == JoinKind::kOuter) {
    builder.request_old_values(right.handle.node, PlanBuilder::Materialize::kIfNeeded);
  }
  const std::string name = builder.next_name("KTABLE-MERGE-");
  const NodeId of_left =
      planner.add_step({left.handle.node}, builder.next_name("KTABLE-JOINTHIS-"));
  const NodeId of_right =
      planner.add_step({right.handle.node}, builder.next_name("KTABLE-JOINOTHER-"));
  planner.connect_table(of_right, left.handle.node);
  planner.connect_table(of_left, right.handle.node);
  const NodeId join = builder.add_node(
      Operator::kTableJoin, {of_left, of_right}, name,
      std::make_shared<TableJoinFactory>(JoinSpec{left.types, right.types, output}));
  planner.node(join).join_inputs = {left.handle.node, right.handle.node};
  planner.node(join).table.is_versioned = false;
  if (!output.store.name.empty()) {
    builder.keep_table(join, std::string(output.store.name), output.store);
  } else if (reads_ahead(planner.plan(), join)) {
    builder.keep_table(join, name + "-store", output.store);  // old results cannot be recomputed
  }
  return planner.handle(join);
}

}  // namespace weir::internal
