#pragma once

#include <weir/state/schemas/avro_resolver.h>

#include <deque>
#include <string>
#include <vector>

namespace weir::avro::detail {

// How one type of the writer becomes one type of the reader.
struct Step {
  enum class Kind : std::uint8_t {
    kFail,
    kScalar,
    kEnum,
    kRecord,
    kContainer,
    kWriterUnion,
    kReaderBranch,  // the writer's type is not a union, but the reader's is
  };
  static constexpr std::size_t kDropped = SIZE_MAX;

  const Node* writer = nullptr;
  const Node* reader = nullptr;
  Kind kind = Kind::kFail;
  // One for each field or branch of the writer, null for a dropped field; else the only one.
  std::vector<const Step*> children = {};
  // The reader's index for each field or symbol of the writer, or of its own branch.
  std::vector<std::size_t> targets = {};
  std::vector<std::size_t> defaulted = {};  // the reader's fields that the writer lacks
  bool keeps_order = true;                  // `targets` ascends
  std::int64_t factor = 1;                  // reader's ticks per writer's tick
  std::string problem = {};                 // kFail
};

// The steps for a pair of schemas, which must outlive it.
struct StepGraph {
  StepGraph(const Node& reader, const Node& writer, Rules rules);
  StepGraph(const StepGraph&) = delete;
  StepGraph& operator=(const StepGraph&) = delete;

  const Step& root() const { return steps.front(); }
  // Whether every value meets a problem.
  bool always_fails() const;
  // The first field of the writer that the reader lacks; empty if there is none.
  std::string dropped_field() const;
  // The first type that gains or loses a unit or scale; empty if there is none.
  std::string reinterpreted_type() const;

  std::deque<Step> steps;
  std::vector<std::string> problems;  // at most 20
};

// Whether `bytes` are a valid value of the writer with a type or symbol that the reader cannot
// read. It compiles a plan, so it is only for classifying a failure.
bool is_schema_mismatch(const Resolver& resolver, ByteView bytes);

std::string unknown_symbol(const Node& reader, std::string_view symbol);

}  // namespace weir::avro::detail
