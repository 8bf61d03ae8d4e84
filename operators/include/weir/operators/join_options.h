#pragma once

#include <weir/operators/grace.h>

#include <chrono>
#include <concepts>
#include <optional>
#include <string_view>

/// @file
/// The windows and options of joins (`docs/reference/joins.md`).

namespace weir {

/// The window of a join of two streams. A right record joins a left record with the same key if its
/// exact time is in `[left - before, left + after]`. Each side keeps its records for
/// `before + after + grace`.
struct JoinWindows {
  /// Creates a window from its three durations.
  constexpr JoinWindows(std::chrono::milliseconds before_left, std::chrono::milliseconds after_left,
                        std::chrono::milliseconds grace_period)
      : before(before_left), after(after_left), grace(grace_period) {}
  /// Creates a window with a Grace. It is a template so that `{}` as the last argument selects the
  /// other constructor.
  template <std::same_as<Grace> G>
  constexpr JoinWindows(std::chrono::milliseconds before_left, std::chrono::milliseconds after_left,
                        G grace_period)
      : JoinWindows(before_left, after_left, grace_period.period) {}

  /// How much earlier than the left record a right record may be.
  std::chrono::milliseconds before;
  std::chrono::milliseconds after;  ///< How much later it may be.
  std::chrono::milliseconds grace;  ///< How long out-of-order records are still accepted.
};

/// When a left or outer join of two streams emits a record that has no match.
enum class EmitUnmatched {
  kOnWindowClose,  ///< When its window closes.
  kImmediately,    ///< Immediately. A joined result for the same record may follow.
};

/// The options of a join of two streams.
struct StreamJoined {
  /// The name prefix of the operators, the repartition topics and, by default, the stores.
  std::string_view name = {};
  std::string_view store_name = {};  ///< The name prefix of the stores, if it differs.
  /// When records without a match are emitted.
  EmitUnmatched emit_unmatched = EmitUnmatched::kOnWindowClose;
  /// The minimum wall-clock time between two batches of unmatched records.
  std::chrono::milliseconds emit_interval = {};
  /// Makes a join of a stream with itself store each record once and emit only pairs (KIP-862).
  bool single_store = false;
  /// Expires records like Kafka's in-memory window stores; see `WindowStore::strict_retention`.
  bool strict_retention = false;
};

/// Join bounds that depend on the left record. A right record joins a left record with the same key
/// if its exact time is between that of the left record and `until(left)`, inclusive. An end whose
/// type has no fractions of a millisecond includes its whole millisecond.
template <class F>
struct JoinUntil {
  F until;      ///< Returns milliseconds since 1970 or a `std::chrono::sys_time`.
  Grace grace;  ///< How long out-of-order records are still accepted.
};
/// Deduces the type of the function.
template <class F>
JoinUntil(F, Grace) -> JoinUntil<F>;

/// Join bounds under which records with the same key always join, and are kept forever.
struct JoinForever {};
/// The value to pass to `Stream::join()` for JoinForever.
inline constexpr JoinForever kJoinForever{};

/// The options of a join with JoinUntil or `kJoinForever`.
struct ValidityJoined {
  /// Names the operator, and is the prefix of its stores and repartition topics.
  std::string_view name = {};
  /// Declares that no two left records of a key are valid at the same time, so that a right record
  /// that has found its match is not stored. If a left record violates this,
  /// `processing.exception.handler` applies.
  bool unique_left = false;
};

/// The options of a join of a stream with a table.
struct Joined {
  std::string_view name = {};  ///< Names the operator, the repartition topic and the grace buffer.
  /// Delays each stream record by this much event time, so that late table updates are joined. It
  /// requires a versioned table with at least as much history.
  std::optional<std::chrono::milliseconds> grace = {};
};

}  // namespace weir
