#pragma once

#include <weir/runtime/clock.h>
#include <weir/runtime/record.h>
#include <weir/runtime/result.h>

#include <concepts>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>

/// @file
/// The types that session handlers and the session engine exchange
/// (`docs/internals/architecture.md`).

namespace weir {

/// The result of one attempt to handle a record.
struct Outcome {
  /// What the engine does next.
  enum class Kind : std::uint8_t {
    kOk,     ///< The record is finished, and the session's next record may run.
    kRetry,  ///< The record is retried, and the session's later records wait.
    kDead,   ///< The record goes to the dead-letter topic without a retry.
    kStop,   ///< The program stops, and the record stays unfinished.
  };

  /// Set by a LaneWorker that manages the quarantine itself, never by a handler.
  enum class Quarantine : std::uint8_t {
    kNone,     ///< The quarantine is not involved.
    kHeld,     ///< With `kDead`: the session is quarantined, so no handler ran.
    kDropped,  ///< With `kOk`: the record is a redriven copy that no handler needs to see.
    /// With `kOk`: one held record has finished, and the attempt's record runs again for the next.
    kProgress,
  };

  Kind kind = Kind::kOk;  ///< What the engine does next.
  /// With `kRetry`, the minimum delay, even if the policy's backoff is shorter. A positive one is a
  /// wait that the service asked for, and uses up no retry (RetryPolicy::wait_max).
  Duration min_delay{};
  Status cause;  ///< The error, unless `kind` is `kOk`.
  /// With `kRetry`, whether the failure counts toward the retry limits. It is false if the record
  /// was not at fault.
  bool is_counted = true;
  Quarantine quarantine = Quarantine::kNone;  ///< The quarantine's part in the outcome.
  /// How many of Attempt::waiting the outcome also covers. Set by a LaneWorker, never by a handler.
  std::uint16_t taken = 0;
  /// How many calls of the attempt count toward the rate limits. Set by a LaneWorker, never by a
  /// handler.
  std::uint16_t calls = 1;

  /// Returns the outcome of a successful attempt.
  static Outcome ok() { return {}; }

  /// Returns an outcome that retries the record after at least `min_delay`.
  static Outcome retry(Error cause, Duration min_delay = {}) {
    return {Kind::kRetry, min_delay, std::move(cause)};
  }

  /// Returns an outcome that sends the record to the dead-letter topic.
  static Outcome dead(Error cause) { return {Kind::kDead, {}, std::move(cause)}; }

  /// Returns an outcome that stops the program.
  static Outcome stop(Error cause) { return {Kind::kStop, {}, std::move(cause)}; }
};

/// A token that increases with every handover of a partition, so that an external store can reject
/// writes from a previous owner. Compare `generation` first, and then `epoch`.
struct FencingToken {
  std::int32_t generation = -1;  ///< Rises with each assignment of the partition.
  std::uint32_t epoch = 0;       ///< The partition's epoch in this process.

  /// Compares the members in declaration order.
  friend auto operator<=>(const FencingToken&, const FencingToken&) = default;
};

/// Identifies an attempt until it finishes. Concurrent attempts have different ids.
struct RunId {
  std::uint32_t lane = 0;    ///< The attempt's lane.
  std::uint32_t number = 0;  ///< Distinguishes the attempts of that lane.

  /// Compares the members in declaration order.
  friend auto operator<=>(const RunId&, const RunId&) = default;
};

/// One attempt to handle one record. The record and session are borrowed, and stay valid until the
/// attempt finishes.
struct Attempt {
  RunId run;                    ///< The attempt's id.
  std::uint32_t partition = 0;  ///< The partition's index in the engine's assignment.
  /// The attempt number, from 1, including the attempts of previous owners.
  std::uint32_t number = 1;
  const RecordView* record = nullptr;  ///< The record.
  NullableBytes session;               ///< The record's session.
  FencingToken fence;                  ///< The token for writes to external stores.
  /// The session's next records, which the attempt may take (SessionOptions::batch_records_max).
  std::span<const RecordView* const> waiting = {};
};

/// Why a record was dead-lettered.
enum class DeadLetterReason : std::uint8_t {
  kPermanent,    ///< The handler returned Outcome::dead().
  kExhausted,    ///< It reached the retry policy's attempt or time limit.
  kGapTimeout,   ///< It was stuck, and was skipped after the gap timeout.
  kQuarantined,  ///< Its session is quarantined.
  kCrashLoop,    ///< The process crashed each time that it ran.
};

/// Returns the value of the `__session.dlq.reason` header: `permanent`, `exhausted`, `gap_timeout`,
/// `quarantined` or `crash_loop`.
std::string_view dead_letter_reason_name(DeadLetterReason reason);

/// A record that must reach the dead-letter topic before its partition's committed offset can pass
/// it. The record and session are valid only until LaneWorker::write() returns, because the handler
/// may end or the partition may be revoked before the write completes.
struct DeadLetter {
  RunId id;                            ///< The id with which to report the result.
  std::uint32_t partition = 0;         ///< The partition's index in the engine's assignment.
  const RecordView* record = nullptr;  ///< The record.
  NullableBytes session;               ///< The record's session.
  DeadLetterReason reason = DeadLetterReason::kPermanent;  ///< Why it is dead-lettered.
  std::uint32_t attempts = 0;                              ///< The number of attempts.
  MonotonicTime first_failure{};                           ///< The time of the first failure.
  MonotonicTime last_failure{};                            ///< The time of the last failure.
  std::string cause;        ///< The code and message of the last failure.
  std::uint32_t epoch = 0;  ///< The partition's epoch, as in FencingToken.
};

/// Holds the effects of attempts, which are state changes and outputs, for example in stores and a
/// sink, in a transaction or in memory.
///
/// Each attempt has one scope. Its writes are invisible to others until the scope is promoted, and
/// are dropped if it is discarded. A session's scopes are promoted in order, and a record is
/// finished once its scope is promoted. Before a commit writes offsets, it makes durable everything
/// that was promoted before it began.
///
/// `get` sees the session's promoted writes and those of its own scope, and returns null for an
/// absent key.
///
/// Threading: each worker has its own object, confined to its thread.
template <class E>
concept EffectScope =
    requires(E effects, typename E::Scope& scope, const Attempt& attempt, ByteView key,
             NullableBytes value, std::uint32_t output, const RecordRef& record) {
      { effects.begin_attempt(attempt) } -> std::same_as<typename E::Scope>;
      { scope.get(key) } -> std::same_as<Result<NullableBytes>>;
      { scope.put(key, value) } -> std::same_as<Status>;
      { scope.emit(output, record) } -> std::same_as<Status>;
      { effects.promote(std::move(scope)) } -> std::same_as<Status>;
      { effects.discard(std::move(scope)) };
    };

}  // namespace weir
