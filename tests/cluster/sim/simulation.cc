#include "tests/cluster/sim/simulation.h"

#include "tests/support/size_of_run.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <oneapi/tbb/global_control.h>

#include <algorithm>
#include <cstdio>

namespace weir::log::sim {

struct Simulation::OneThread {
  oneapi::tbb::global_control limit{oneapi::tbb::global_control::max_allowed_parallelism, 1};
};

Simulation::Simulation(std::uint64_t seed)
    : seed_(seed),
      prints_trace_(weir::testing::given_seed().has_value()),
      one_thread_(std::make_unique<OneThread>()),
      previous_sink_(set_log_sink([this](LogLevel /*level*/, std::string_view line) {
        note(fmt::format("node {}: {}", speaker_, line));
        if (line.starts_with("replica repaired")) {
          count("repairs");
        }
      })),
      rng_(seed) {}

Simulation::~Simulation() {
  set_log_sink(std::move(previous_sink_));
}

bool Simulation::is_later(const Event& a, const Event& b) {
  return a.due != b.due ? a.due > b.due : a.sequence > b.sequence;
}

void Simulation::after(Duration delay, Action action) {
  if (free_slots_.empty()) {
    free_slots_.push_back(actions_.size());
    actions_.emplace_back();
  }
  const std::size_t slot = free_slots_.back();
  free_slots_.pop_back();
  actions_[slot] = std::move(action);
  heap_.push_back({now_.count() + std::max<Duration::rep>(delay.count(), 0), ++sequence_, slot});
  std::push_heap(heap_.begin(), heap_.end(), is_later);
}

void Simulation::run_for(Duration time) {
  const Duration end = now_ + time;
  while (!has_failed() && !heap_.empty() && heap_.front().due <= end.count()) {
    std::pop_heap(heap_.begin(), heap_.end(), is_later);
    const Event event = heap_.back();
    heap_.pop_back();
    const Action action = std::exchange(actions_[event.slot], nullptr);
    free_slots_.push_back(event.slot);
    now_ = Duration(event.due);
    action();
  }
  now_ = end;
}

bool Simulation::run_until(const std::function<bool()>& is_done, Duration limit) {
  const Duration start = now_;
  while (!has_failed() && now_ - start < limit) {
    if (is_done()) {
      return true;
    }
    run_for(now_ - start < ms(200) ? ms(2) : ms(20));
  }
  return false;
}

void Simulation::note(const std::string& text) {
  constexpr std::size_t kTailLines = 40;
  if (has_failed()) {
    return;
  }
  const std::int64_t micros = now_ / us(1);
  tail_.push_back(fmt::format("{:3}.{:06} {}", micros / 1'000'000, micros % 1'000'000, text));
  if (prints_trace_) {
    fmt::print(stderr, "{}\n", tail_.back());
  }
  if (tail_.size() > kTailLines) {
    tail_.pop_front();
  }
}

void Simulation::mix(std::uint64_t value) {
  constexpr std::uint64_t kFnvPrime = 0x100000001b3;
  hash_ = (((hash_ ^ value) * kFnvPrime) ^ static_cast<std::uint64_t>(now_.count())) * kFnvPrime;
}

void Simulation::violate(const std::string& invariant, const std::string& detail) {
  if (has_failed()) {
    return;
  }
  note("violation");
  invariant_ = invariant;
  failure_ = fmt::format("WEIR_TEST_SEED={} violates \"{}\": {}\n{}", seed_, invariant, detail,
                         fmt::join(tail_, "\n"));
}

}  // namespace weir::log::sim
