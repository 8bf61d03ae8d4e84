#include "state/avro/plan.h"

#include "state/avro/schema_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace weir::avro::detail {
namespace {

constexpr std::size_t kProblemsMax = 20;
// Types, fields and symbols visited. A schema of the largest size needs less to read itself, but
// two recursive schemas can have a number of pairs that is the product of their sizes.
constexpr std::size_t kPlanWorkMax = std::size_t{1} << 21U;

bool is_promotion(Type from, Type to, Rules rules) {
  if (from >= Type::kInt && from < Type::kDouble) {
    return to > from && to <= Type::kDouble;
  }
  return (from == Type::kString && to == Type::kBytes) ||
         (from == Type::kBytes && to == Type::kString) ||
         (from == Type::kFixed && to == Type::kBytes && rules == Rules::kConverting);
}

// Lower is better.
enum class Match : std::uint8_t { kExact, kShortName, kShortAlias, kPromotion, kNone };

Match match_types(const Node& reader, const Node& writer, Rules rules) {
  if (reader.type != writer.type) {
    return is_promotion(writer.type, reader.type, rules) ? Match::kPromotion : Match::kNone;
  }
  if (reader.size != writer.size) {
    return Match::kNone;
  }
  if (reader.name == writer.name) {
    return Match::kExact;
  }
  const auto is_writer = [&](const std::string& name) {
    return short_name(name) == short_name(writer.name);
  };
  if (is_writer(reader.name) || std::ranges::count(reader.aliases, writer.name) > 0) {
    return Match::kShortName;
  }
  // In the specification an alias is a full name, but the alias of a C++ type can be a short one.
  return rules == Rules::kConverting && std::ranges::any_of(reader.aliases, is_writer)
             ? Match::kShortAlias
             : Match::kNone;
}

// A plain type can gain or lose a logical type, as in the specification.
bool keeps_meaning(const Node& reader, const Node& writer, Rules rules) {
  if (reader.logical == Logical::kNone || writer.logical == Logical::kNone) {
    return (reader.logical != Logical::kDecimal && writer.logical != Logical::kDecimal) ||
           (reader.type != Type::kString && writer.type != Type::kString);
  }
  const bool converts = rules == Rules::kConverting;
  const bool is_since_midnight =
      writer.logical == Logical::kTime && reader.logical == Logical::kElapsed;
  return (reader.logical == writer.logical || (converts && is_since_midnight)) &&
         reader.scale == writer.scale && reader.precision >= writer.precision &&
         (converts ? reader.ticks_per_second >= writer.ticks_per_second
                   : reader.ticks_per_second == writer.ticks_per_second);
}

std::string mismatch_remedy(const Node& reader, const Node& writer) {
  if (writer.type == Type::kNull) {
    return "make the reader's type optional";
  }
  const auto is_same_type = [&](const Node* other) { return other->type == writer.type; };
  if (is_named(writer.type) &&
      (is_same_type(&reader) || std::ranges::any_of(reader.branches, is_same_type))) {
    return writer.type == Type::kFixed
               ? fmt::format("the reader needs this name and size {}", writer.size)
               : fmt::format("give the reader's type the name or alias {} (avro::Traits in C++)",
                             writer.name);
  }
  return "change the reader's type";
}

// Works through a queue, because types can be nested without bound through their names.
class PlanCompiler {
 public:
  PlanCompiler(StepGraph& graph, Rules rules) : graph_(graph), rules_(rules) {}

  void run(const Node& reader, const Node& writer) {
    step_for(reader, writer, {});
    for (std::size_t i = 0; i < graph_.steps.size(); ++i) {
      Step& step = graph_.steps[i];
      place_ = places_[i];
      work_ += 1 + step.reader->fields.size() + step.writer->fields.size() +
               step.reader->symbols.size() + step.writer->branches.size();
      if (work_ > kPlanWorkMax) {
        place_ = {};
        fail(graph_.steps.front(), "the schemas are too complex to compare");
        return;
      }
      compile(step);
    }
  }

 private:
  struct Place {
    const Node* record = nullptr;
    const Field* field = nullptr;
  };

  const Step* step_for(const Node& reader, const Node& writer, Place place) {
    const auto [entry, is_new] = known_.try_emplace({&reader, &writer}, nullptr);
    if (is_new) {
      entry->second = &graph_.steps.emplace_back(Step{.writer = &writer, .reader = &reader});
      places_.push_back(place);
    }
    return entry->second;
  }

  void note(const std::string& problem) {
    if (graph_.problems.size() < kProblemsMax) {
      graph_.problems.push_back(place_.field == nullptr
                                    ? problem
                                    : fmt::format("field {} of {}: {}", place_.field->name,
                                                  place_.record->name, problem));
    }
  }

  void fail(Step& step, std::string problem) {
    note(problem);
    work_ += problem.size() / 16;
    step.kind = Step::Kind::kFail;
    step.problem = std::move(problem);
  }

  void fail_pair(Step& step, std::string_view remedy) {
    fail(step, fmt::format("the writer's {} cannot be read as {}; {}", describe(*step.writer),
                           describe(*step.reader), remedy));
  }

  void compile(Step& step) {
    const Node& reader = *step.reader;
    const Node& writer = *step.writer;
    if (writer.type == Type::kUnion) {
      step.kind = Step::Kind::kWriterUnion;
      for (const Node* branch : writer.branches) {
        step.children.push_back(step_for(reader, *branch, place_));
      }
    } else if (reader.type == Type::kUnion) {
      choose_branch(step);
    } else if (match_types(reader, writer, rules_) == Match::kNone) {
      fail_pair(step, mismatch_remedy(reader, writer));
    } else if (!keeps_meaning(reader, writer, rules_)) {
      fail_pair(step, "use the writer's logical type, unit and scale");
    } else if (reader.type == Type::kRecord) {
      compile_record(step);
    } else if (reader.type == Type::kEnum) {
      compile_enum(step);
    } else if (reader.element != nullptr) {
      step.kind = Step::Kind::kContainer;
      step.children.push_back(step_for(*reader.element, *writer.element, place_));
    } else {
      step.kind = Step::Kind::kScalar;
      if (reader.ticks_per_second != 0 && writer.ticks_per_second != 0) {
        step.factor = reader.ticks_per_second / writer.ticks_per_second;
      }
    }
  }

  // Like Java, it prefers the same type to an earlier branch that needs a promotion.
  void choose_branch(Step& step) {
    const std::vector<const Node*>& branches = step.reader->branches;
    Match best = Match::kNone;
    std::size_t chosen = 0;
    for (std::size_t i = 0; i < branches.size() && best != Match::kExact; ++i) {
      if (const Match match = match_types(*branches[i], *step.writer, rules_); match < best) {
        best = match;
        chosen = i;
      }
    }
    if (best == Match::kNone) {
      fail_pair(step, mismatch_remedy(*step.reader, *step.writer));
      return;
    }
    step.kind = Step::Kind::kReaderBranch;
    step.targets.push_back(chosen);
    step.children.push_back(step_for(*branches[chosen], *step.writer, place_));
  }

  void compile_enum(Step& step) {
    const Node& reader = *step.reader;
    step.kind = Step::Kind::kEnum;
    std::map<std::string_view, std::size_t> indexes;
    for (const std::string& symbol : reader.symbols) {
      indexes.emplace(symbol, indexes.size());
    }
    work_ += step.writer->symbols.size();
    for (const std::string& symbol : step.writer->symbols) {
      const auto found = indexes.find(symbol);
      step.targets.push_back(
          found != indexes.end() ? found->second : reader.default_symbol.value_or(Step::kDropped));
      if (step.targets.back() == Step::kDropped) {
        note(unknown_symbol(reader, symbol));
      }
    }
  }

  // A field of the same name takes precedence over an alias.
  static void pair_fields(Step& step) {
    std::map<std::string_view, std::size_t> unpaired;
    for (const Field& field : step.writer->fields) {
      unpaired.emplace(field.name, unpaired.size());
    }
    step.targets.assign(unpaired.size(), Step::kDropped);
    const auto pair = [&](const std::string& name, std::size_t target) {
      const auto source = unpaired.extract(name);
      if (source) {
        step.targets[source.mapped()] = target;
      }
      return !source.empty();
    };
    const std::vector<Field>& fields = step.reader->fields;
    for (std::size_t i = 0; i < fields.size(); ++i) {
      if (!pair(fields[i].name, i)) {
        step.defaulted.push_back(i);
      }
    }
    for (const std::size_t i : std::exchange(step.defaulted, {})) {
      if (std::ranges::none_of(fields[i].aliases,
                               [&](const std::string& alias) { return pair(alias, i); })) {
        step.defaulted.push_back(i);
      }
    }
  }

  void compile_record(Step& step) {
    const Node& reader = *step.reader;
    step.kind = Step::Kind::kRecord;
    pair_fields(step);
    std::size_t previous = 0;
    for (std::size_t i = 0; i < step.targets.size(); ++i) {
      const std::size_t target = step.targets[i];
      if (target == Step::kDropped) {
        step.children.push_back(nullptr);
        continue;
      }
      const Field& field = reader.fields[target];
      step.children.push_back(
          step_for(*field.type, *step.writer->fields[i].type, {&reader, &field}));
      step.keeps_order = step.keeps_order && std::exchange(previous, target) <= target;
    }
    place_ = {};
    for (const std::size_t i : step.defaulted) {
      if (const Field& field = reader.fields[i]; !field.default_bytes) {
        fail(step, fmt::format("the writer has no field {} in {}, and the reader has no valid "
                               "default for it; add a default or an alias",
                               field.name, reader.name));
      }
    }
  }

  StepGraph& graph_;
  Rules rules_;
  std::map<std::pair<const Node*, const Node*>, const Step*> known_;
  std::vector<Place> places_;  // where each step was first needed
  Place place_;
  std::size_t work_ = 0;
};

}  // namespace

std::string unknown_symbol(const Node& reader, std::string_view symbol) {
  return fmt::format("the reader's enum {} has no symbol {}; add it, or give the enum a default",
                     reader.name, symbol);
}

StepGraph::StepGraph(const Node& reader, const Node& writer, Rules rules) {
  PlanCompiler(*this, rules).run(reader, writer);
}

std::string StepGraph::dropped_field() const {
  for (const Step& step : steps) {
    const auto found = std::ranges::find(step.children, nullptr);
    if (found != step.children.end()) {
      const auto index = static_cast<std::size_t>(found - step.children.begin());
      return fmt::format("{}.{}", step.writer->name, step.writer->fields[index].name);
    }
  }
  return {};
}

std::string StepGraph::reinterpreted_type() const {
  const auto is_plain = [](const Node& node) {
    return node.logical == Logical::kNone || node.logical == Logical::kUuid;
  };
  for (const Step& step : steps) {
    if (step.kind == Step::Kind::kScalar && is_plain(*step.reader) != is_plain(*step.writer)) {
      return fmt::format("{} as {}", describe(*step.writer), describe(*step.reader));
    }
  }
  return {};
}

bool StepGraph::always_fails() const {
  std::set<const Step*> seen{&root()};
  for (std::vector<const Step*> pending{&root()}; !pending.empty();) {
    const Step& step = *pending.back();
    pending.pop_back();
    if (step.kind == Step::Kind::kFail) {
      return true;
    }
    if (step.kind != Step::Kind::kRecord && step.kind != Step::Kind::kReaderBranch) {
      continue;
    }
    for (const Step* child : step.children) {
      if (child != nullptr && seen.insert(child).second) {
        pending.push_back(child);
      }
    }
  }
  return false;
}

}  // namespace weir::avro::detail
