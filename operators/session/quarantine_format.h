#pragma once

#include <weir/runtime/record.h>
#include <weir/runtime/result.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

// What a quarantine stores and writes into headers (docs/internals/formats/session_state.md).

namespace weir::internal {

inline constexpr std::string_view kQuarantineTicket = "__session.dlq.quarantine.ticket";
inline constexpr std::string_view kQuarantineDiscard = "__session.dlq.quarantine.discard";
inline constexpr std::string_view kValueOmitted = "__session.dlq.value.omitted";

// The quarantine of one session. It outlives its release, so that late copies are recognized.
struct QuarantineEntry {
  std::uint64_t id = 0;
  // Held records are numbered; those of [next, end) have not run yet.
  std::uint64_t next = 0;
  std::uint64_t end = 0;
  std::uint64_t round = 0;     // rises whenever a record fails
  std::uint64_t redrives = 0;  // that record `next` has failed
  std::string head = {};       // event id of the record that failed last

  bool is_active() const { return next < end; }
  std::string encode() const;
  // Errors: kCorrupt.
  static Result<QuarantineEntry> decode(ByteView bytes);
};

// Ties a dead-letter record, and its redriven copy, to a held record.
struct QuarantineTicket {
  std::uint64_t id = 0;
  std::uint64_t sequence = 0;
  std::uint64_t round = 0;
  std::uint64_t partitions = 0;  // the families of the source topic at that time

  std::string text() const;
  // nullopt if the header is absent or malformed.
  static std::optional<QuarantineTicket> read(HeadersView headers);
};

// The last header of that name as a decimal number.
std::optional<std::uint64_t> number_header(HeadersView headers, std::string_view name);

std::string encode_held_record(const RecordView& record);
// The result borrows `bytes` and has no headers: those are added to `headers`. Errors: kCorrupt.
Result<RecordView> decode_held_record(ByteView bytes, Headers& headers);

}  // namespace weir::internal
