#pragma once

#include "operators/plan/plan.h"

#include <weir/operators/session.h>
#include <weir/operators/testing/topology_test_driver.h>
#include <weir/runtime/testing/manual_clock.h>
#include <weir/runtime/testing/memory_backend.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

namespace weir::testing {

// Lanes in a TopologyTestDriver: a session processor on a log of its own, from which everything
// that it writes goes on to the driver's.
//
// Threading: confined to its owner.
class LanesTestStage {
 public:
  // Borrows all. `sub_topology`: of the plan, with lanes.
  LanesTestStage(const internal::Plan& plan, std::size_t sub_topology,
                 const std::string& application_id, const SerdeEnvironment& serdes,
                 ManualClock& clock, RecordSink& sink);

  const std::string& input() const { return input_; }
  // Returns when the record is finished and committed. Errors: what stopped the program; kTimedOut
  // when the handler refuses it for ever.
  Status process(const RawTestRecord& record);
  std::uint64_t dropped() const { return dropped_.load(std::memory_order_relaxed); }

 private:
  Status send(const RawTestRecord& record);
  bool is_committed();
  Status pass_on();

  const std::string group_;
  ManualClock& clock_;
  RecordSink& sink_;
  MemoryBackend log_;
  std::string input_;
  std::int64_t end_ = 0;                          // of the input
  std::map<std::string, std::size_t> passed_on_;  // records, by topic
  std::atomic<std::uint64_t> dropped_{0};
  std::unique_ptr<SessionProcessor> processor_;
};

}  // namespace weir::testing
