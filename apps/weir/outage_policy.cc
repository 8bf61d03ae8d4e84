#include "apps/weir/outage_policy.h"

#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/cli/stop_signal.h"
#include "apps/weir/commands.h"

#include <weir/log/internal/remote_waits.h>
#include <weir/runtime/logger.h>

#include <CLI/CLI.hpp>

#include <algorithm>
#include <atomic>
#include <cstdlib>

namespace weir::cli {
namespace {

// Lets a call that times out by itself report what it was doing.
constexpr Duration kOwnErrorWait = std::chrono::seconds(2);
constexpr Duration kOutageWarningInterval = std::chrono::seconds(30);

struct PatientOption {
  std::string_view command;
  const char* option;
};
constexpr PatientOption kPatientOptions[] = {
    {"consume", "--follow"},    {"mirror", "--follow"}, {"export", "--follow"},
    {"export", "--max-outage"}, {"backup", "--every"},  {"backup", "--timeout"},
    {"status", "--wait"},       {"import", "--follow"}, {"import", "--max-outage"}};

bool has_patient_option(const CLI::App& command) {
  return std::ranges::any_of(kPatientOptions, [&](const PatientOption& patient) {
    const CLI::Option* const option = command.get_option_no_throw(patient.option);
    return patient.command == command.get_name() && option != nullptr && option->count() > 0;
  });
}

// The servers are still pinged after the signal, so the command exits if none of them responds.
std::optional<MonotonicTime> stop_that_ends_no_wait() {
  return StopSignal::first_signal_time() ? std::optional(MonotonicTime::max()) : std::nullopt;
}

// Threading: thread-safe; each remote log calls it on a thread of its own.
class OutagePolicy {
 public:
  enum class Reaction { kExit, kWarn, kNone };

  // `interrupted_code` is kOk for a command that has nothing to finish.
  OutagePolicy(Reaction reaction, ExitCode interrupted_code)
      : reaction_(reaction), interrupted_code_(interrupted_code) {}

  void observe(const log::Silence& silence) {
    const MonotonicTime now = system_clock().monotonic();
    if (const Duration stopping = now - StopSignal::first_signal_time().value_or(now);
        stopping >= log::kStopWaitMax) {
      on_slow_stop(silence, stopping);
    }
    if (silence.cause.ok() || silence.length < silence.api_timeout + kOwnErrorWait) {
      return;
    }
    const std::string& cause = silence.cause.error().message();
    if (reaction_ == Reaction::kExit) {
      std::_Exit(report(kProgram, as_incomplete(Error(Errc::kUnavailable, cause))));
    }
    MonotonicTime due = next_warning_;
    if (reaction_ == Reaction::kWarn && now >= due &&
        next_warning_.compare_exchange_strong(due, now + kOutageWarningInterval)) {
      WEIR_WARN("still waiting for the server error=\"{}\"", cause);
    }
  }

 private:
  // Some calls of librdkafka cannot see the stop.
  void on_slow_stop(const log::Silence& silence, Duration stopping) {
    if (!silence.cause.ok() &&
        std::min(silence.pinged, stopping - kOwnErrorWait) >= log::kStopWaitMax) {
      if (interrupted_code_ != kOk) {
        say("{}: interrupted: {}\n", kProgram, as_incomplete(silence.cause.error()).message());
      }
      std::_Exit(interrupted_code_);
    }
    if (stderr_is_terminal() && !has_hinted_.exchange(true)) {
      say("{}: still finishing; interrupt again to exit immediately\n", kProgram);
    }
  }

  const Reaction reaction_;
  const ExitCode interrupted_code_;
  std::atomic<MonotonicTime> next_warning_{MonotonicTime::zero()};
  std::atomic<bool> has_hinted_{false};
};

}  // namespace

Error as_incomplete(const Error& outage) {
  return {
      outage.code(),
      outage.message() + ". The command did not finish: its output or changes may be incomplete"};
}

void apply_outage_policy(const CLI::App& root, const CommonOptions& common) {
  using Reaction = OutagePolicy::Reaction;
  const CLI::App* command = &root;
  while (!command->get_subcommands().empty()) {
    command = command->get_subcommands().front();
  }
  if (command->get_name() == "serve") {
    return;  // a node outlasts its peers, and must hand over its partitions when it stops
  }
  const bool is_console = command->get_name() == "console";
  // A producer has delivery.timeout.ms, and could not be repeated without losing or repeating input.
  const bool is_patient = has_patient_option(*command) || command->get_name() == "produce";
  Reaction reaction = is_patient ? Reaction::kWarn : Reaction::kExit;
  if (is_console) {
    // The holder of a directory may exit at any time.
    reaction = common.is_cluster() ? Reaction::kWarn : Reaction::kNone;
  }
  // Shared because std::function copies.
  const auto policy = std::make_shared<OutagePolicy>(reaction, is_console ? kOk : kInterrupted);
  // An interrupted redrive would send its last letters again.
  log::observe_stop(command->get_name() == "redrive" ? stop_that_ends_no_wait
                                                     : StopSignal::first_signal_time);
  log::observe_silence([policy](const log::Silence& silence) { policy->observe(silence); });
}

}  // namespace weir::cli
