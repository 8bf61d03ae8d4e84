#include "operators/join/join_planner.h"
#include "operators/join/stream_join.h"
#include "operators/join/unmatched_records.h"

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {
namespace {

bool is_valid_join_window(const JoinWindows& windows) {
  const auto is_bounded = [](std::chrono::milliseconds duration) {
    return duration.count() >= -kJoinDurationMsMax && duration.count() <= kJoinDurationMsMax;
  };
  return std::ranges::all_of(std::array{windows.before, windows.after, windows.grace},
                             is_bounded) &&
         windows.grace.count() >= 0 && (windows.before + windows.after).count() >= 0;
}

class StreamJoinPlan {
 public:
  StreamJoinPlan(const JoinPlanner& planner, StreamJoinSpec spec, const StreamJoined& options)
      : planner_(planner),
        spec_(std::move(spec)),
        options_(options),
        store_prefix_(options.store_name.empty() ? options.name : options.store_name) {}

  NodeId add(const JoinInput& left, const JoinInput& right) {
    if (store_prefix_.empty()) {
      planner_.require_name("stores");
    }
    std::vector<NodeId> inputs{planner_.partition_by_key(left, "-left")};
    if (!options_.single_store) {
      inputs.push_back(planner_.partition_by_key(right, "-right"));
    }
    choose_names();
    std::vector<NodeId> parents{add_window(kLeftSide, inputs.front(), left)};
    if (options_.single_store) {
      spec_.window_stores[kRightSide] = spec_.window_stores[kLeftSide];
    } else {
      parents.push_back(add_window(kRightSide, inputs.back(), right));
      parents = {add_side(kLeftSide, parents[0]), add_side(kRightSide, parents[1])};
    }
    if (!spec_.unmatched_store.empty()) {
      StoreDeclaration rows = left.rows;
      rows.layout.value = compose_layout("either", {rows.layout.value, right.rows.layout.value});
      add_private_store(planner_.builder(), parents[0], spec_.unmatched_store, rows);
      planner_.node(parents[1]).read_stores.push_back(spec_.unmatched_store);
    }
    const NodeId join = planner_.builder().add_node(Operator::kStreamJoin, parents,
                                                    planner_.next_name("KSTREAM-MERGE-", "-merge"),
                                                    stream_join_factory(spec_));
    planner_.node(join).join_inputs = inputs;
    planner_.node(join).traits.grace_ms = spec_.grace_ms;
    if (spec_.emit_interval_ms > 0 && !spec_.unmatched_store.empty()) {
      planner_.node(join).warning =
          "emit_interval follows the wall clock, so a replay can release other records without a "
          "match than a live run; remove it to make the results repeatable";
    }
    if (options_.single_store) {
      planner_.node(join).read_stores = {spec_.window_stores[kLeftSide]};
    }
    if (spec_.output.kind != JoinKind::kInner) {
      planner_.keep_null_keys(join);
    }
    return join;
  }

 private:
  void choose_names() {
    const bool is_inner = spec_.output.kind == JoinKind::kInner;
    const bool is_outer = spec_.output.kind == JoinKind::kOuter;
    window_names_[kLeftSide] = planner_.next_name("KSTREAM-WINDOWED-", "-this-windowed");
    window_names_[kRightSide] = planner_.next_name("KSTREAM-WINDOWED-", "-other-windowed");
    const std::string generated =
        is_outer ? name_side(kLeftSide, "KSTREAM-OUTERTHIS-", "-outer-this-join")
                 : name_side(kLeftSide, "KSTREAM-JOINTHIS-", "-this-join");
    name_side(kRightSide, is_inner ? "KSTREAM-JOINOTHER-" : "KSTREAM-OUTEROTHER-",
              is_inner ? "-other-join" : "-outer-other-join");
    if (!is_inner && !options_.single_store &&
        options_.emit_unmatched != EmitUnmatched::kImmediately) {
      spec_.unmatched_store =
          store_name("KSTREAM-OUTERSHARED" + generated.substr(generated.rfind('-')),
                     is_outer ? "-outer-shared-join" : "-left-shared-join");
    }
  }

  // Returns the generated name.
  std::string name_side(JoinSide side, const char* prefix, const char* suffix) {
    std::string generated = planner_.builder().next_name(prefix);
    side_names_[side] = planner_.is_named() ? std::string(options_.name) + suffix : generated;
    spec_.window_stores[side] = store_name(generated, suffix);
    return generated;
  }

  std::string store_name(const std::string& generated, const char* suffix) const {
    return (store_prefix_.empty() ? generated : store_prefix_ + suffix) + "-store";
  }

  NodeId add_window(JoinSide side, NodeId parent, const JoinInput& input) const {
    StoreDeclaration store = input.rows;
    store.schema = {.kind = state::StoreKind::kWindowWithDuplicates,
                    .retention_ms = spec_.retention_ms(),
                    .window_size_ms = spec_.reach_ms[kLeftSide] + spec_.reach_ms[kRightSide],
                    .has_strict_retention = options_.strict_retention};
    const NodeId id = planner_.add_step({parent}, window_names_[side]);
    planner_.builder().add_store(id, spec_.window_stores[side], store, false);
    return id;
  }

  NodeId add_side(JoinSide side, NodeId parent) const {
    const NodeId id = planner_.add_step({parent}, side_names_[side]);
    planner_.node(id).read_stores = {spec_.window_stores[other_side(side)]};
    return id;
  }

  const JoinPlanner& planner_;
  StreamJoinSpec spec_;
  const StreamJoined& options_;
  std::string store_prefix_;
  std::array<std::string, 2> window_names_;
  std::array<std::string, 2> side_names_;
};

}  // namespace

Handle add_stream_join(const JoinInput& left, const JoinInput& right, const JoinOutput& output,
                       const JoinWindows& windows, const StreamJoined& options) {
  const JoinPlanner planner(left, options.name);
  if (!planner.accepts(right.handle.plan)) {
    return left.handle;
  }
  if (!is_valid_join_window(windows)) {
    planner.refuse(fmt::format(
        "has before={} ms, after={} ms and grace={} ms: before + after and grace must not be "
        "negative, and none may exceed {} ms",
        windows.before.count(), windows.after.count(), windows.grace.count(), kJoinDurationMsMax));
    return left.handle;
  }
  if (options.single_store && left.handle.node != right.handle.node) {
    planner.refuse("does not join a stream with itself: remove single_store");
    return left.handle;
  }
  StreamJoinSpec spec{{left.types, right.types, output}};
  spec.reach_ms[kLeftSide] = windows.after.count();
  spec.reach_ms[kRightSide] = windows.before.count();
  spec.grace_ms = windows.grace.count();
  spec.arrival_grace_ms = options.emit_unmatched == kEmitAsInKafkaStreams ? 0 : spec.grace_ms;
  spec.emit_interval_ms = options.emit_interval.count();
  return planner.handle(StreamJoinPlan(planner, std::move(spec), options).add(left, right));
}

}  // namespace weir::internal
