#pragma once

#include <weir/runtime/clock.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/rng.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace weir::log::sim {

constexpr Duration us(std::int64_t count) {
  return std::chrono::microseconds(count);
}
constexpr Duration ms(std::int64_t count) {
  return std::chrono::milliseconds(count);
}

using Counts = std::map<std::string, std::int64_t>;

// Virtual time, randomness and the trace of one run. While it exists, it receives the log messages
// and TBB uses only the calling thread.
class Simulation {
 public:
  using Action = std::function<void()>;

  explicit Simulation(std::uint64_t seed);
  ~Simulation();
  Simulation(const Simulation&) = delete;
  Simulation& operator=(const Simulation&) = delete;

  Rng& rng() { return rng_; }
  bool percent(std::uint32_t chance) { return chance > 0 && rng_.chance(chance, 100); }
  Duration between(Duration low, Duration high) {
    return Duration(rng_.between(low.count(), high.count()));
  }
  template <class Items>
  auto& pick(Items& items) {
    return items[rng_.below(items.size())];
  }

  Duration now() const { return now_; }
  // Actions that are due at the same time run in the order of these calls.
  void after(Duration delay, Action action);
  // Both end early at a violation. `is_done` is asked every few virtual milliseconds.
  void run_for(Duration time);
  bool run_until(const std::function<bool()>& is_done, Duration limit);

  // The node whose log messages follow; 0 for none.
  void set_speaker(std::int32_t node) { speaker_ = node; }
  void note(const std::string& text);
  // Adds a value and the current time to the trace hash.
  void mix(std::uint64_t value);
  std::uint64_t trace_hash() const { return hash_; }
  void count(const std::string& what) { ++counts_[what]; }
  const Counts& counts() const { return counts_; }

  // Only the first violation is kept.
  void violate(const std::string& invariant, const std::string& detail);
  bool has_failed() const { return !invariant_.empty(); }
  const std::string& violated_invariant() const { return invariant_; }
  // The seed, the violation and the end of the trace. Empty if nothing was violated.
  const std::string& failure() const { return failure_; }

 private:
  struct Event {
    Duration::rep due = 0;
    std::uint64_t sequence = 0;
    std::size_t slot = 0;  // in actions_
  };
  struct OneThread;
  static bool is_later(const Event& a, const Event& b);

  const std::uint64_t seed_;
  const bool prints_trace_;
  const std::unique_ptr<OneThread> one_thread_;
  LogSink previous_sink_;
  Rng rng_;
  Duration now_{0};
  std::uint64_t sequence_ = 0;
  std::vector<Event> heap_;
  std::vector<Action> actions_;
  std::vector<std::size_t> free_slots_;
  std::int32_t speaker_ = 0;
  std::uint64_t hash_ = 0;
  std::deque<std::string> tail_;
  Counts counts_;
  std::string invariant_;
  std::string failure_;
};

}  // namespace weir::log::sim

// Reports a violation of `invariant` unless `condition` holds. The rest are fmt::format arguments.
#define WEIR_SIM_CHECK(simulation, condition, invariant, ...)    \
  do {                                                           \
    if (!(condition)) {                                          \
      (simulation).violate(invariant, fmt::format(__VA_ARGS__)); \
    }                                                            \
  } while (false)
