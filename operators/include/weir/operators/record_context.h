#pragma once

#include <weir/operators/internal/exact_time.h>
#include <weir/runtime/record.h>
#include <weir/runtime/types.h>

#include <string_view>
#include <tuple>
#include <type_traits>

/// @file
/// The metadata of the record that a function is processing.

namespace weir {

/// The origin of the record that a function is processing.
///
/// The topic, partition and offset are those of the input record, also after `map()` and
/// `flat_map_values()`. After a repartition, they refer to the repartition topic, and the offset
/// also counts the records that were passed in memory instead. A result that is flushed from the
/// record cache has no input record: the topic is empty, and the partition and offset are -1.
///
/// Ownership: Its views are valid only during the call.
struct RecordContext {
  Timestamp timestamp = kNoTimestamp;  ///< The record's timestamp.
  HeadersView headers;                 ///< The record's headers.
  std::string_view topic;              ///< The topic of the input record.
  PartitionId partition{-1};           ///< Its partition.
  Offset offset = kNoOffset;           ///< Its offset.
  /// The highest timestamp that the task has taken for processing; -1 before its first record.
  Timestamp stream_time = kNoTimestamp;
  /// @cond INTERNAL
  // Structured bindings see only the members above.
  template <std::size_t I>
  auto& get() {
    return std::get<I>(std::tie(timestamp, headers, topic, partition, offset, stream_time));
  }
  template <std::size_t I>
  const auto& get() const {
    return std::get<I>(std::tie(timestamp, headers, topic, partition, offset, stream_time));
  }
  internal::ExactTime exact = {};
  /// @endcond

  /// Returns the event time with the precision that its source declared (`docs/reference/time.md`).
  ///
  /// Errors: It throws after the year 2261.
  std::chrono::sys_time<std::chrono::nanoseconds> time() const {
    return exact.at(timestamp).time_point();
  }
};

}  // namespace weir

/// @cond INTERNAL
template <>
struct std::tuple_size<weir::RecordContext> : std::integral_constant<std::size_t, 6> {};
template <std::size_t I>
struct std::tuple_element<I, weir::RecordContext>
    : std::remove_reference<decltype(weir::RecordContext().get<I>())> {};
/// @endcond
