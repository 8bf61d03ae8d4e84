#pragma once

#include "tests/event_time/model/results.h"
#include "tests/event_time/model/scenario.h"

#include <weir/runtime/backend.h>
#include <weir/runtime/result.h>

#include <cstddef>
#include <map>
#include <memory>

namespace weir::test::event_time {

// The input and result topics of a scenario on any log. Borrows both.
class ScenarioTopics {
 public:
  ScenarioTopics(const Scenario& scenario, Backend& backend)
      : scenario_(scenario), backend_(backend) {}

  Status create();
  // Stores the inputs [begin, end). With kOneByOne, a running application sees them in this order.
  enum class Storing { kTogether, kOneByOne };
  Status store(std::size_t begin, std::size_t end, Storing storing);
  // Places the key among `partitions`, for a topic that grows. It is stored by flush() at the latest.
  Status send(const Input& input, std::int32_t partitions);
  Status flush();
  // Everything that was committed so far.
  Result<Results> read_results();

 private:
  const Scenario& scenario_;
  Backend& backend_;
  std::unique_ptr<RecordSink> sink_;
  std::map<std::size_t, SinkTopicInfo> opened_;
};

}  // namespace weir::test::event_time
