#pragma once

#include "tests/operators/support/app_world.h"

#include <weir/runtime/rng.h>

#include <cstdint>
#include <string>
#include <vector>

namespace weir::test {

// A record of strings. The order is by timestamp first.
struct TimedText {
  Timestamp timestamp = 0;
  std::string key;
  std::string value;
  friend auto operator<=>(const TimedText&, const TimedText&) = default;
};
// NOLINTNEXTLINE(readability-identifier-naming): GoogleTest's name
void PrintTo(const TimedText& record, std::ostream* out);

// Runs an application with the id "t" on stored input, and kills it at random moments.
struct CrashingWorld : World {
  CrashingWorld(std::uint64_t seed, const std::string& guarantee);

  // To the key's partition.
  void send(const std::string& topic, const TimedText& record);
  // Committed records, partition by partition.
  std::vector<TimedText> read(const std::string& topic);
  // The number of keys that the store's changelog leaves.
  std::size_t rows(const std::string& store);

  // Runs up to `steps` rounds, then crashes. The log may die before that.
  void run_and_crash(const Topology& topology, std::uint64_t steps);
  // Starts the application and waits until it has processed its input.
  std::unique_ptr<App> run_to_end(const Topology& topology);
  void finish_input(App& app);
  // Exactly the expected records; under at_least_once, each of them at least once.
  void expect_output(const std::string& topic, std::vector<TimedText> expected);

  Rng rng;
  AppOptions app_options;
};

}  // namespace weir::test
