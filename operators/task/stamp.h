#pragma once

#include <weir/runtime/record.h>
#include <weir/runtime/types.h>

#include <compare>
#include <cstdint>
#include <string>

// The place of a record in the event-time order of an application (docs/internals/formats/repartition.md).

namespace weir::internal {

struct Stamp {
  Timestamp time = 0;
  // Orders the records of one time: source_of() an input partition, plus a count of its records.
  // Lower values are for results that the passing of time releases.
  std::uint64_t tie = 0;

  Stamp successor() const { return {time, tie + 1}; }
  friend auto operator<=>(const Stamp&, const Stamp&) = default;
};

// Of a record without a header. It is below every frontier.
inline constexpr Stamp kUnstamped{kNoTimestamp, 0};
inline constexpr Stamp kStampMax{INT64_MAX, UINT64_MAX};

// The lowest stamp above all those of `time`.
inline Stamp stamp_after(Timestamp time) {
  return time == INT64_MAX ? kStampMax : Stamp{time + 1, 0};
}

// The stamp of an input record that is processed after `last`. A record that is out of order
// follows its predecessor, so the stamps of a task always increase.
inline Stamp stamp_of_input(Stamp own, Stamp last) {
  return own > last ? own : last.successor();
}

// The first tie of a partition. Beyond 510 topics or 262,144 partitions, sources share a value.
std::uint64_t source_of(std::size_t topic_rank, PartitionId partition);
// The same for records with this fraction of a millisecond, which follow those with a lower one.
// Beyond 16,384 partitions, sources share a value. Requires: nanos > 0.
std::uint64_t fractional_source(std::uint64_t source, std::int32_t nanos);

inline bool is_fractional(Stamp stamp) {
  return stamp.tie >> 63U != 0;
}

// The same for a row that a loader has numbered. The number replaces the partition, and follows all
// partitions of the topic. Very high numbers share a value.
Stamp numbered_stamp(Stamp first, std::uint32_t row_number);

// The most bytes of an origin (Origins).
inline constexpr std::size_t kOriginBytesMax = 63;

// What the header of a repartition record says.
struct Place {
  Stamp stamp = kUnstamped;
  std::uint32_t writer = 0;  // orders the records of one stamp
  // No input record caused it, but the wall clock. It cannot be late.
  bool is_untimed = false;
  // The length and the bytes of its origin in the fetched record; null if it has none.
  const char* encoded_origin = nullptr;

  // Orders the records of one stamp before `writer` does.
  ByteView origin() const {
    return encoded_origin == nullptr
               ? ByteView()
               : ByteView(encoded_origin + 1, static_cast<std::size_t>(*encoded_origin) / 2);
  }
  friend bool operator==(const Place&, const Place&) = default;
};

// Appends one encoded header. Requires: timestamp >= 0 and place.stamp.time >= 0.
void append_stamp_header(const Place& place, Timestamp timestamp, std::string& headers);
void add_stamp_header(const Place& place, Timestamp timestamp, Headers& headers);
// The same, after a header with `origin` unless that is empty. Returns the number of headers.
std::uint32_t append_order_headers(const Place& place, ByteView origin, Timestamp timestamp,
                                   std::string& headers);
// As Place::encoded_origin. Requires: at most kOriginBytesMax bytes.
void append_encoded_origin(ByteView origin, std::string& bytes);
// Removes both headers from the record. Without them, the stamp is kUnstamped.
Place take_stamp_header(RecordView& record);

}  // namespace weir::internal
