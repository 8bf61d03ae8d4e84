#pragma once

#include "tests/cluster/sim/simulation.h"

#include <weir/runtime/executor.h>
#include <weir/runtime/testing/memory_file_system.h>

namespace weir::log::sim {

// A disk in memory whose submitted requests complete later, in order.
class SimDisk final : public weir::testing::MemoryFileSystem {
 public:
  explicit SimDisk(Simulation& simulation)
      : MemoryFileSystem({.seed = simulation.rng().next()}), simulation_(simulation) {}

  void submit(IoRequest request, std::function<void(Status)> done) override;

  // Requests complete on `thread`. With null, the waiting ones complete now and later ones at once,
  // which is for calls that wait for them.
  void complete_on(Executor* thread);
  void set_latency(Duration latency) { latency_ = latency; }
  // The mutating operation after `skipped` others fails with an I/O error.
  void fail_after(std::uint64_t skipped);
  void set_full(bool is_full);
  bool is_full() const { return is_full_; }
  // Whether fail_after() has taken effect since forget_failure().
  bool has_failed() const { return has_failed_; }
  void forget_failure() { has_failed_ = false; }
  void heal();

  // A planted bug: submitted writes succeed without reaching the disk.
  void drop_submitted_writes() { drops_writes_ = true; }

  static constexpr Duration kUsualLatency = ms(1);

 private:
  struct Submitted {
    IoRequest request;
    std::function<void(Status)> done;
  };
  void complete_next();

  Simulation& simulation_;
  Executor* thread_ = nullptr;
  std::deque<Submitted> waiting_;
  Duration latency_ = kUsualLatency;
  bool is_full_ = false;
  bool has_failed_ = false;
  bool drops_writes_ = false;
};

}  // namespace weir::log::sim
