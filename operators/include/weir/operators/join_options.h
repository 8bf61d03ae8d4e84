#pragma once

#include <weir/operators/grace.h>

#include <chrono>
#include <concepts>
#include <optional>
#include <string_view>

namespace weir {

// A right record joins a left record of the same key if its timestamp lies in
// [left - before, left + after]. Each side keeps its records for before + after + grace.
struct JoinWindows {
  constexpr JoinWindows(std::chrono::milliseconds before_left, std::chrono::milliseconds after_left,
                        std::chrono::milliseconds grace_period)
      : before(before_left), after(after_left), grace(grace_period) {}
  // A template, so that `{}` as the last argument still selects the constructor above.
  template <std::same_as<Grace> G>
  constexpr JoinWindows(std::chrono::milliseconds before_left, std::chrono::milliseconds after_left,
                        G grace_period)
      : JoinWindows(before_left, after_left, grace_period.period) {}

  std::chrono::milliseconds before;
  std::chrono::milliseconds after;
  std::chrono::milliseconds grace;
};

// When a left or outer join of two streams emits a record that has no partner.
enum class EmitUnmatched {
  kOnWindowClose,
  kImmediately,  // a joined result for the same record may follow
};

// Options of a join of two streams.
struct StreamJoined {
  // Prefix of the operators, the repartition topics and, by default, the stores.
  std::string_view name = {};
  std::string_view store_name = {};
  EmitUnmatched emit_unmatched = EmitUnmatched::kOnWindowClose;
  // The minimum wall-clock time between two batches of unmatched records.
  std::chrono::milliseconds emit_interval = {};
  // A join of a stream with itself stores each record only once and emits only pairs (KIP-862).
  bool single_store = false;
  // Expires records like Kafka's in-memory window stores; see WindowStore::strict_retention.
  bool strict_retention = false;
};

// A right record joins a left record of the same key if its timestamp lies in
// [left's timestamp, until(left)]. `until` returns milliseconds since 1970 or a sys_time.
template <class F>
struct JoinUntil {
  F until;
  Grace grace;
};
template <class F>
JoinUntil(F, Grace) -> JoinUntil<F>;

// Records of the same key join whatever their timestamps, and are kept for ever.
struct JoinForever {};
inline constexpr JoinForever kJoinForever{};

// Options of a join with JoinUntil or kJoinForever.
struct ValidityJoined {
  // Names the operator, and is the prefix of its stores and repartition topics.
  std::string_view name = {};
  // No two left records of a key are valid at the same time, so a right record that has found its
  // partner is not stored. A left record that breaks this follows processing.exception.handler.
  bool unique_left = false;
};

// Options of a join of a stream with a table.
struct Joined {
  // Names the operator, the repartition topic and the grace buffer.
  std::string_view name = {};
  // Delays each stream record by this much event time, so that late table updates are joined.
  // Requires a versioned table with at least as much history.
  std::optional<std::chrono::milliseconds> grace = {};
};

}  // namespace weir
