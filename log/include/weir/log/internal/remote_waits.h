#pragma once

#include <weir/log/kafka_backend.h>

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>

// Limits the waits for remote servers. For the weir tool and the console; not a stable API. Link
// weir::kafka.

namespace weir::log {

// For how long none of the servers of one backend has responded to any request.
struct Silence {
  Duration length{};
  Duration api_timeout{};
  Status cause = {};  // an error once the servers are being pinged
  Duration pinged{};  // the part of `length` since the first ping
};

// From this call on, every KafkaBackend that is opened has a thread that passes its silence to
// `observer` several times a second, and that pings the servers while the backend is idle. Call it
// once, before there are other threads. `observer` must be thread-safe, and may end the process.
void observe_silence(std::function<void(const Silence&)> observer);

// After a stop, such as by a signal, no remote wait lasts longer than this without progress.
inline constexpr Duration kStopWaitMax = std::chrono::seconds(3);

// From this call on, the waits of every KafkaBackend see the stop whose time `stopped_at` returns.
// One that exceeds kStopWaitMax fails with kClosed, and later ones get a sixth of that. Call it
// once, before there are other threads. `stopped_at` must be thread-safe.
void observe_stop(std::optional<MonotonicTime> (*stopped_at)());

// Does what observe_silence() does while the result lives, for servers that are used without a KafkaBackend. Null
// without an observer, or if the arguments are invalid.
std::shared_ptr<void> watch_silence(const std::string& bootstrap_servers,
                                    const KafkaOptions& options);

// While one exists, no silence is counted: this process is itself opening or closing the log that
// its clients wait for.
class ExpectedSilence {
 public:
  ExpectedSilence();
  ~ExpectedSilence();
  ExpectedSilence(const ExpectedSilence&) = delete;
  ExpectedSilence& operator=(const ExpectedSilence&) = delete;
};

// The default.api.timeout.ms of a remote log, or nullopt for a log in this process.
std::optional<Duration> api_timeout_of(Backend& log);

// While it lives, this thread's queries and polls of any KafkaBackend fail within kAttemptMax after
// `is_cancelled` has become true. A query that takes longer than that is sent again.
// Threading: confined to its thread. `is_cancelled` outlives it.
class CancellableWaits {
 public:
  static constexpr Duration kAttemptMax = std::chrono::seconds(3);

  explicit CancellableWaits(const std::atomic<bool>& is_cancelled);
  ~CancellableWaits();
  CancellableWaits(const CancellableWaits&) = delete;
  CancellableWaits& operator=(const CancellableWaits&) = delete;

  // Both refer to the innermost instance of the calling thread.
  static bool is_active();
  static bool is_cancelled();

 private:
  const std::atomic<bool>* const outer_;
};

}  // namespace weir::log
