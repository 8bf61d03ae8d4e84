#pragma once

#include "tests/event_time/graphs/graph.h"
#include "tests/event_time/graphs/timing.h"

#include <compare>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

// The records of the reference, with the moments at which one thread produces them.
namespace weir::test::graphs {

// A millisecond of the input's clock. What is released in it precedes its input records.
struct Moment {
  static constexpr int kRelease = -1;

  Millis clock = 0;
  int micros = kRelease;

  friend auto operator<=>(const Moment&, const Moment&) = default;
};
inline constexpr Moment kEndOfInput{INT64_MAX};

struct Event {
  static constexpr int kUnknownMicros = -1;

  std::string key;
  MaybeRow value;  // only tables have tombstones
  Millis time = 0;
  int micros = 0;  // the rest of its exact time
  Moment moment = {};
  // Stands for the branches that it has passed. Events of one moment have a defined order only if
  // their paths are equal. It is that of their lineages: the key that was released, if any, and the
  // place among the results of each function.
  std::uint64_t path = 0;
  std::vector<std::string> lineage = {};
  Millis due = 0;          // of that release
  bool is_second = false;  // it comes from a node's second input
  bool is_from_timer = false;

  friend bool operator==(const Event&, const Event&) = default;
};
using Events = std::vector<Event>;  // by moment

// How much of a node's output is the same in all runs.
enum class Certainty {
  kNothing,
  kFinalRows,  // of a table
  kRows,       // of a table, after each moment
  kEverything,
};

struct Output {
  Events events;
  Certainty certainty = Certainty::kEverything;
  bool is_behind_suppress = false;  // a table whose readers can see updates that are withheld
};

// What a node receives.
struct Step {
  const Node& node;
  const Timing& timing;
  Events events;  // of all inputs, under the keys by which the node groups them

  // When the node's time reaches `time`.
  Moment moment_at(Millis time) const;
  // A result that the node has withheld until then. It has the timestamp 0.
  Event released(const std::string& key, const Row& row, Millis due) const;
};

std::uint64_t extend_path(std::uint64_t path, const std::string& step);
void sort_by_moment(Events& events);
std::map<std::string, Events> by_key(const Events& events);
bool are_tied(const Event& a, const Event& b);
// Whether two different events have no defined order.
bool has_tie(const Events& events);
bool has_tie_within_key(const Events& events);
// The aggregate of the events under the function of the node.
Row folded(const Node& node, const Events& events);
// The rows of the best `ranks` events, best first.
std::vector<Row> best_rows(const Events& events, Millis ranks);

}  // namespace weir::test::graphs
