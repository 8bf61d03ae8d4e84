#include "tests/event_time/graphs/generator.h"

#include "tests/event_time/graphs/reference.h"

#include <weir/runtime/rng.h>

#include <algorithm>
#include <array>
#include <optional>
#include <span>
#include <utility>

namespace weir::test::graphs {
namespace {

constexpr std::size_t kOperatorsMax = 10;
constexpr std::size_t kFormsPerSeed = 2;
constexpr std::size_t kEventsMax = 400;  // of a node

void add_aggregation_forms(std::vector<Node>& forms) {
  for (const Fold fold : {Fold::kCount, Fold::kReduce, Fold::kAggregate, Fold::kCountDistinct}) {
    forms.push_back({.op = Op::kAggregate, .fold = fold});
    forms.push_back({.op = Op::kAggregate, .fold = fold, .pre_aggregates = true});
    forms.push_back({.op = Op::kWindow, .fold = fold});
    forms.push_back({.op = Op::kWindow, .fold = fold, .pre_aggregates = true});
    if (fold != Fold::kCountDistinct) {
      forms.push_back({.op = Op::kRegroup, .fold = fold});
      forms.push_back({.op = Op::kWindow, .fold = fold, .window = Window::kSliding});
      forms.push_back({.op = Op::kWindow, .fold = fold, .window = Window::kSession});
    }
  }
  forms.push_back({.op = Op::kTop, .pre_aggregates = true});
  forms.push_back({.op = Op::kWindowTop, .pre_aggregates = true});
  forms.push_back({.op = Op::kWindowCogroup, .window = Window::kSession});
  forms.push_back({.op = Op::kWindow, .is_variant = true});
  forms.push_back({.op = Op::kWindowCogroup, .is_variant = true});
  forms.push_back({.op = Op::kWindow, .emission = Emission::kSuppressed});
  forms.push_back({.op = Op::kToTable, .ttl = 1});
  forms.push_back({.op = Op::kAggregate, .ttl = 1});
}

// Nodes with the choices that select a function of the library. The generator draws the rest.
const std::vector<Node>& all_forms() {
  static const std::vector<Node> all = [] {
    std::vector<Node> forms;
    for (int op = static_cast<int>(Op::kFilter); op <= static_cast<int>(Op::kGroupTop); ++op) {
      forms.push_back({.op = static_cast<Op>(op)});
    }
    for (const Op op : {Op::kStreamJoin, Op::kAsofJoin, Op::kGlobalJoin, Op::kLookup,
                        Op::kTableJoin, Op::kForeignJoin}) {
      forms.push_back({.op = op, .join = Join::kLeft});
    }
    forms.push_back({.op = Op::kStreamJoin, .join = Join::kOuter});
    forms.push_back({.op = Op::kTableJoin, .join = Join::kOuter});
    forms.push_back({.op = Op::kProcess, .size = 1});
    forms.push_back({.op = Op::kLanes, .size = 1});
    add_aggregation_forms(forms);
    forms.push_back({.op = Op::kKeyed, .keying = Keying::kLargeState});
    forms.push_back({.op = Op::kKeyed, .keying = Keying::kSideOutput});
    forms.push_back({.op = Op::kConnect, .keying = Keying::kThreeInputs});
    forms.push_back({.op = Op::kConnect, .keying = Keying::kBroadcast});
    forms.push_back({.op = Op::kKeyed, .keying = Keying::kRolling});
    forms.push_back({.op = Op::kKeyed, .keying = Keying::kRolling, .is_variant = true});
    return forms;
  }();
  return all;
}

// These make graphs deep and branches rejoin.
constexpr std::array kFrequentOps{Op::kMerge,    Op::kMerge,    Op::kSelectKey, Op::kKeyed,
                                  Op::kConnect,  Op::kToStream, Op::kToStream,  Op::kLookup,
                                  Op::kDistinct, Op::kWindow,   Op::kSuppress,  Op::kLanes};

// For each input of the operator, whether it is a table.
std::vector<bool> input_kinds(Op op) {
  if (op == Op::kLookup) {
    return {false, true};
  }
  const bool has_two = op == Op::kMerge || op == Op::kConnect || op == Op::kWindowCogroup ||
                       op == Op::kCogroup || op == Op::kTableJoin || op == Op::kForeignJoin ||
                       (op >= Op::kStreamJoin && op <= Op::kAsofJoin);
  std::vector<bool> kinds(has_two ? 2 : 1, op >= Op::kToStream);
  return kinds;
}

class Generator {
 public:
  Generator(std::uint64_t seed, std::size_t forms)
      : forms_(std::span(all_forms()).first(forms)), rng_(seed), graph_{seed, {}, {}} {}

  Generator&& with_record_times(Millis midnight) && {
    graph_.has_record_times = true;
    origin_ = midnight;
    return std::move(*this);
  }

  Graph generate_input(std::vector<Node> nodes) && {
    graph_.nodes = std::move(nodes);
    add_inputs();
    return std::move(graph_);
  }

  Graph generate() && {
    const bool is_small = graph_.has_record_times;
    unit_ = one_of<Millis>({1, 1, 1, 5, 1000, is_small ? 1 : kHour});
    add_sources();
    const std::size_t sources = graph_.nodes.size();
    if (is_small && rng_.chance(1, 6)) {
      add_operator(Node{.op = Op::kLanes});
    }
    // A form that is due may need a table to be added before it.
    const std::size_t slots = is_small ? kFormsPerSeed + rng_.below(3)
                                       : 3 + rng_.below(kOperatorsMax - 2 - kFormsPerSeed);
    std::vector<std::optional<Node>> due(slots);
    for (std::size_t index = 0; index < kFormsPerSeed; ++index) {
      due[index] = forms_[((graph_.seed * kFormsPerSeed) + index) % forms_.size()];
    }
    for (std::size_t index = slots - 1; index > 0; --index) {
      std::swap(due[index], due[rng_.below(index + 1)]);
    }
    for (const std::optional<Node>& form : due) {
      if (form.has_value() && input_kinds(form->op).back() && candidates(*form, true).empty()) {
        add_operator(Node{.op = one_of({Op::kToTable, Op::kAggregate})});
      }
      add_operator(form);
    }
    for (std::size_t source = 0; source < sources; ++source) {
      if (graph_.is_leaf(source) && graph_.nodes.size() - sources < kOperatorsMax) {
        add_reader(source);
      }
    }
    return std::move(graph_);
  }

 private:
  template <class T>
  T one_of(std::initializer_list<T> choices) {
    return *(choices.begin() + rng_.below(choices.size()));
  }
  Millis duration() { return unit_ * rng_.between(1, rng_.chance(1, 2) ? 8 : 40); }
  Millis duration_or_zero() { return rng_.chance(3, 5) ? 0 : unit_ * rng_.between(1, 10); }

  void add_sources() {
    graph_.nodes.resize(one_of<std::size_t>({1, 1, 2, 2, 3}));
    for (std::size_t index = 1; index < graph_.nodes.size(); ++index) {
      if (rng_.chance(1, 3)) {
        graph_.nodes[index] = {.op = Op::kTableSource, .ttl = rng_.chance(1, 4) ? duration() : 0};
      }
    }
    add_inputs();
    outputs_ = interpret(graph_);
  }

  // Users and topics fall silent one after another.
  void add_inputs() {
    const bool shares_milliseconds = rng_.chance(1, 2) && !graph_.has_record_times;
    const Number count = rng_.between(30, 90) + (graph_.has_record_times ? 90 : 0);
    const Number users_at_end = rng_.between(1, kUsers);
    const Number sources = std::ranges::count_if(graph_.nodes, &Node::is_source);
    const Number sources_at_end = rng_.between(1, sources);
    const Number first_source = rng_.between(0, sources - 1);
    Millis time = origin_ - (unit_ * rng_.between(0, 60));
    Number micros = 0;
    for (Number index = 0; index < count; ++index) {
      if (shares_milliseconds && micros < 800 && rng_.chance(1, 2)) {
        micros += rng_.between(1, 199);
      } else {
        time += unit_ * (rng_.chance(1, 15) ? rng_.between(20, 90) : rng_.between(1, 3));
        micros = shares_milliseconds && rng_.chance(1, 2) ? rng_.between(1, 400) : 0;
      }
      const bool is_late_part = index * 3 > count * 2;
      const Number source =
          first_source + rng_.between(0, (is_late_part ? sources_at_end : sources) - 1);
      graph_.inputs.push_back(
          {static_cast<std::size_t>(source % sources),
           {user_name(rng_.between(0, (is_late_part ? users_at_end : kUsers) - 1)),
            shop_name(rng_.between(0, kShops - 1)), (index * 1000) + rng_.between(0, 999),
            Instant(std::chrono::microseconds((time * 1000) + micros))}});
    }
  }

  std::vector<std::size_t> candidates(const Node& reader, bool is_table) const {
    std::vector<std::size_t> found;
    for (std::size_t index = 0; index < graph_.nodes.size(); ++index) {
      const Node& node = graph_.nodes[index];
      // Evictions are not forwarded, so only the updates of such a table have one meaning.
      const bool suits = node.op != Op::kMaxKeys || reader.op == Op::kToStream;
      if (node.is_table() == is_table && !node.is_terminal() && suits) {
        found.insert(found.end(), graph_.is_leaf(index) ? 4 : 1, index);
      }
    }
    return found;
  }

  void add_reader(std::size_t source) {
    const bool is_table = graph_.nodes[source].is_table();
    Node node = complete({.op = is_table ? Op::kLookup : one_of({Op::kMerge, Op::kConnect})});
    const std::vector<std::size_t> streams = candidates(node, false);
    node.inputs = {streams[rng_.below(streams.size())], source};
    outputs_.push_back(append(node));
  }

  Output append(const Node& node) {
    graph_.nodes.push_back(node);
    return interpret_next(graph_, timings_of(graph_).back(), outputs_);
  }

  // Mostly draws again if the results would be undetermined, too few or too many.
  void add_operator(const std::optional<Node>& form) {
    const int tries = rng_.chance(1, 8) ? 1 : 8;
    for (int attempt = 1;; ++attempt) {
      Node node = complete(form.value_or(
          rng_.chance(2, 5) ? Node{.op = kFrequentOps.at(rng_.below(kFrequentOps.size()))}
                            : forms_[rng_.below(forms_.size())]));
      if (!draw_inputs(node)) {
        continue;
      }
      Output output = append(node);
      if (output.certainty == Certainty::kNothing && can_commute(node)) {
        graph_.nodes.pop_back();
        node.order = Order::kIsIrrelevant;
        output = append(node);
      }
      if (output.certainty == Certainty::kNothing && node.keying == Keying::kRolling) {
        graph_.nodes.pop_back();
        node.op = Op::kInTimeOrder;  // so that it drops no record
        output = append(node);
      }
      const bool is_useful = output.certainty != Certainty::kNothing && output.events.size() > 1;
      if ((is_useful || attempt >= tries) && (output.events.size() <= kEventsMax || attempt > 30)) {
        outputs_.push_back(std::move(output));
        return;
      }
      graph_.nodes.pop_back();
    }
  }

  bool draw_inputs(Node& node) {
    for (const bool is_table : input_kinds(node.op)) {
      const std::vector<std::size_t> found = candidates(node, is_table);
      if (found.empty()) {
        return false;
      }
      std::size_t input = found[rng_.below(found.size())];
      for (int again = 0; again < 3 && node.inputs == std::vector{input}; ++again) {
        input = found[rng_.below(found.size())];
      }
      node.inputs.push_back(input);
    }
    return true;
  }

  static bool can_commute(const Node& node) {
    return node.has_windows() || (node.op >= Op::kAggregate && node.op <= Op::kCogroup);
  }

  Node complete(Node node) {
    const Op op = node.op;
    node.salt = rng_.between(1, 1'000'000);
    if ((op >= Op::kMap && op <= Op::kSelectKey) || op == Op::kForeignJoin || op == Op::kRegroup ||
        op == Op::kGroupTop || node.pre_aggregates) {
      node.by = one_of({By::kUser, By::kShop});
    } else if (node.groups()) {
      node.by = one_of({By::kKey, By::kKey, By::kUser, By::kShop});
    }
    node.join = op == Op::kVersionedJoin ? Join::kLeft : node.join;
    if (op == Op::kCogroup || op == Op::kWindowCogroup) {
      node.fold = Fold::kAggregate;
    } else if (op == Op::kMaxKeys) {
      node.fold = one_of({Fold::kCount, Fold::kReduce, Fold::kAggregate});
      node.by = rng_.chance(1, 6) ? By::kKey : one_of({By::kUser, By::kShop});
    } else if (op == Op::kWindowOfAll || op == Op::kWindowTop || op == Op::kTopPerWindow) {
      node.fold = Fold::kCount;
    }
    if (node.has_windows()) {
      draw_windows(node);
    } else if (node.keying == Keying::kRolling) {
      node.advance = node.is_variant ? rng_.between(1, 6) : duration();
    } else {
      draw_periods(node);
      draw_options(node);
    }
    if (node.pre_aggregates || !node.is_aligned() || op == Op::kRegroup ||
        node.fold == Fold::kCount || node.fold == Fold::kCountDistinct ||
        (op == Op::kWindow && node.fold == Fold::kAggregate && node.is_variant)) {
      node.order = Order::kIsIrrelevant;
    }
    return node;
  }

  void draw_periods(Node& node) {
    const Op op = node.op;
    const bool has_timers = (op == Op::kKeyed || op == Op::kConnect) && rng_.chance(2, 3);
    if (has_timers || node.size > 0 || op == Op::kDistinct || op == Op::kSuppress) {
      node.size = duration();
    } else if (op == Op::kMaxKeys || op == Op::kTop || op >= Op::kTableTop) {
      node.size = rng_.between(2, node.by == By::kShop ? 2 : 4);
    } else if (op == Op::kStreamJoin || op == Op::kJoinUntil) {
      node.size = op == Op::kStreamJoin && rng_.chance(2, 3) ? duration() : 0;
      node.advance = rng_.chance(3, 4) ? duration() : 0;
    }
    if (has_timers || (op >= Op::kInTimeOrder && op <= Op::kAsofJoin && op != Op::kJoinForever)) {
      node.grace = duration_or_zero();
    }
    if (op == Op::kStreamJoin && node.salt % 3 == 0) {
      negate_lower_bound(node);
    }
  }

  // An unmatched record still becomes due after its own time.
  static void negate_lower_bound(Node& join) {
    Millis& lower = join.size < join.advance ? join.size : join.advance;
    lower = -(join.join == Join::kInner ? lower : std::min(lower, join.grace));
  }

  void draw_options(Node& node) {
    const Op op = node.op;
    const bool has_timers = (op == Op::kKeyed || op == Op::kConnect) && node.size > 0;
    if (op == Op::kToTable || op == Op::kAggregate || op == Op::kCogroup) {
      node.ttl = node.ttl > 0 || rng_.chance(1, 5) ? duration() : 0;
    }
    if (has_timers || op == Op::kDistinct || op == Op::kToTable || op == Op::kRepartition ||
        (op >= Op::kTableFilter && op <= Op::kTableMap)) {
      node.is_variant = rng_.chance(1, 2);
    }
  }

  void draw_windows(Node& node) {
    const bool ranks = node.op == Op::kWindowTop || node.op == Op::kTopPerWindow;
    const bool is_plain = node.op == Op::kWindow && !node.pre_aggregates;
    if (ranks) {
      node.emission = Emission::kAtWindowEnd;
    } else if (node.emission == Emission::kOnClose && rng_.chance(1, 2)) {
      node.emission = one_of({Emission::kAtWindowEnd, Emission::kCached, Emission::kEveryUpdate});
      const bool lacks_form = node.emission == Emission::kAtWindowEnd
                                  ? node.op == Op::kWindowCogroup || node.window == Window::kSession
                                  : node.emission == Emission::kEveryUpdate && !node.is_aligned();
      node.emission = lacks_form ? Emission::kOnClose : node.emission;
    }
    node.size = duration();
    node.grace = duration_or_zero();
    if (!node.is_aligned()) {
      return;
    }
    node.advance = node.size;
    if (rng_.chance(1, 3)) {
      node.window = Window::kHopping;
      node.size += rng_.between(1, 2 * node.advance);
    } else if (rng_.chance(1, unit_ == kHour ? 2 : 12)) {
      node.window = Window::kCalendar;
      node.size = node.advance = kDay;
    } else if (is_plain && node.emission >= Emission::kEveryUpdate &&
               node.fold != Fold::kCountDistinct && rng_.chance(1, 3)) {
      node.window = Window::kUnlimited;
      node.size = node.advance = node.grace = 0;
    }
  }

  std::span<const Node> forms_;
  Rng rng_;
  Graph graph_;
  Outputs outputs_;
  Millis origin_ = kOrigin;
  Millis unit_ = 1;  // times and periods are its multiples, so that they often coincide
};

}  // namespace

std::uint64_t seeds_for_all_forms() {
  return (all_forms().size() + kFormsPerSeed - 1) / kFormsPerSeed;
}

Graph generate_graph(std::uint64_t seed) {
  return generate_graph(seed, all_forms().size());
}

Graph generate_graph(std::uint64_t seed, std::size_t forms) {
  return Generator(seed, forms).generate();
}

Graph generate_small_graph(std::uint64_t seed, Millis midnight) {
  return Generator(seed, all_forms().size()).with_record_times(midnight).generate();
}

Graph generate_rejoining_graph(std::uint64_t seed, Millis midnight) {
  Rng rng(seed);
  Node rejoin{.op = Op::kMerge, .inputs = {2, 0}};
  if (rng.chance(3, 4)) {
    rejoin.op = Op::kStreamJoin;
    rejoin.join = static_cast<Join>(rng.below(3));
    rejoin.size = rng.between(0, 15);
    rejoin.advance = rng.between(0, 15);
  }
  const Millis size = rng.between(5, 60);
  return generate_input({{},
                         {.op = Op::kMap, .inputs = {0}, .by = By::kUser, .salt = 1},
                         {.op = Op::kRepartition, .inputs = {1}},
                         rejoin,
                         {.op = Op::kWindow,
                          .inputs = {3},
                          .by = rng.chance(1, 2) ? By::kKey : By::kShop,
                          .order = Order::kIsIrrelevant,
                          .size = size,
                          .advance = size}},
                        seed, midnight);
}

Graph generate_input(std::vector<Node> nodes, std::uint64_t seed, Millis midnight) {
  return Generator(seed, 0).with_record_times(midnight).generate_input(std::move(nodes));
}

}  // namespace weir::test::graphs
