#pragma once

#include "tests/event_time/graphs/run.h"
#include "tests/event_time/graphs/topics.h"

#include <weir/runtime/backend.h>
#include <weir/runtime/internal/topic_growth.h>
#include <weir/runtime/rng.h>

#include <cstddef>
#include <map>
#include <string>
#include <vector>

namespace weir::test::graphs {

// Writes a graph's input while its topics grow. Like a Kafka producer, it holds the records of a
// new partition back until that is open, and may use the previous count until the log refuses it.
// Borrows its arguments. Requires: the log advances a growth only between the calls.
class GrowingInputs {
 public:
  GrowingInputs(const Graph& graph, const Run& run, GraphTopics& topics, Backend& log)
      : graph_(graph), run_(run), topics_(topics), log_(log), rng_(run.seed + 1) {}

  // Begins to grow a topic by a multiple, and returns a description. That is empty if no topic has
  // records, or the chosen one is still growing or is large enough.
  Result<std::string> grow();
  // Stores or holds the inputs before `end`.
  Status store_until(std::size_t end);
  // Stores the held records whose partitions have opened.
  Status release();
  // Whether no growth is in progress and no record is held.
  bool is_settled() const { return growing_.empty(); }
  // An entry of weir.upgrade.accept for each topic that has grown.
  std::vector<std::string> splits() const;

 private:
  struct Growing {
    std::int32_t from = 0;
    int stale_records = 0;  // that are still placed among `from` partitions
    std::vector<Input> held = {};
  };

  std::int32_t partitions_of(std::size_t topic) const;
  Result<internal::GrowthPhase> phase_of(std::size_t topic);
  Status send(const Input& input);

  const Graph& graph_;
  const Run& run_;
  GraphTopics& topics_;
  Backend& log_;
  Rng rng_;
  std::size_t sent_ = 0;
  std::map<std::size_t, std::int32_t> grown_;  // the partition counts
  std::map<std::size_t, Growing> growing_;
};

}  // namespace weir::test::graphs
