#include "operators/session/quarantine_format.h"

#include <weir/runtime/endian.h>
#include <weir/runtime/internal/text.h>
#include <weir/state/serde.h>

#include <fmt/format.h>

#include <array>

namespace weir::internal {
namespace {

constexpr char kQuarantineVersion = 1;
constexpr std::size_t kFieldBytes = sizeof(std::uint64_t);

void append_field(std::uint64_t value, std::string& out) {
  std::array<char, kFieldBytes> bytes{};
  store_be(bytes.data(), value);
  out.append(bytes.data(), bytes.size());
}

// Removes the version and N fields from the front of `rest`.
template <std::size_t N>
Result<std::array<std::uint64_t, N>> take_fields(ByteView& rest) {
  if (rest.size() < 1 + N * kFieldBytes || rest.front() != kQuarantineVersion) {
    return Error(Errc::kCorrupt, "a quarantine row is damaged or was written by a newer version");
  }
  rest.remove_prefix(1);
  std::array<std::uint64_t, N> fields{};
  for (std::uint64_t& field : fields) {
    field = load_be<std::uint64_t>(rest.data());
    rest.remove_prefix(kFieldBytes);
  }
  return fields;
}

}  // namespace

std::string QuarantineEntry::encode() const {
  std::string bytes(1, kQuarantineVersion);
  for (const std::uint64_t field : {id, next, end, round, redrives}) {
    append_field(field, bytes);
  }
  return bytes + head;
}

Result<QuarantineEntry> QuarantineEntry::decode(ByteView bytes) {
  WEIR_TRY_ASSIGN(const auto fields, take_fields<5>(bytes));
  return QuarantineEntry{fields[0], fields[1], fields[2], fields[3], fields[4], std::string(bytes)};
}

std::string QuarantineTicket::text() const {
  return fmt::format("{}/{}/{}/{}", id, sequence, round, partitions);
}

std::optional<QuarantineTicket> QuarantineTicket::read(HeadersView headers) {
  std::string_view rest = headers.last(kQuarantineTicket).value_or(NullableBytes()).view_or_empty();
  QuarantineTicket ticket;
  for (std::uint64_t* field : {&ticket.id, &ticket.sequence, &ticket.round, &ticket.partitions}) {
    const std::size_t slash = rest.find('/');
    const std::optional<std::uint64_t> value =
        weir::internal::parse_integer<std::uint64_t>(rest.substr(0, slash));
    if (!value.has_value()) {
      return std::nullopt;
    }
    *field = *value;
    rest.remove_prefix(slash == std::string_view::npos ? rest.size() : slash + 1);
  }
  return ticket;
}

std::optional<std::uint64_t> number_header(HeadersView headers, std::string_view name) {
  return weir::internal::parse_integer<std::uint64_t>(
      headers.last(name).value_or(NullableBytes()).view_or_empty());
}

std::string encode_held_record(const RecordView& record) {
  std::string bytes(1, kQuarantineVersion);
  append_field(static_cast<std::uint64_t>(record.offset.value()), bytes);
  append_field(static_cast<std::uint64_t>(record.timestamp), bytes);
  append_element(record.key, bytes);
  append_element(record.value, bytes);
  for (const HeaderView& header : record.headers) {
    append_element(header.name, bytes);
    append_element(header.value, bytes);
  }
  return bytes;
}

Result<RecordView> decode_held_record(ByteView bytes, Headers& headers) {
  WEIR_TRY_ASSIGN(const auto fields, take_fields<2>(bytes));
  RecordView record;
  record.offset = Offset(static_cast<std::int64_t>(fields[0]));
  record.timestamp = static_cast<Timestamp>(fields[1]);
  WEIR_TRY_ASSIGN(record.key, take_element(bytes));
  WEIR_TRY_ASSIGN(record.value, take_element(bytes));
  while (!bytes.empty()) {
    WEIR_TRY_ASSIGN(const NullableBytes name, take_element(bytes));
    WEIR_TRY_ASSIGN(const NullableBytes value, take_element(bytes));
    headers.add(name.view_or_empty(), value);
  }
  return record;
}

}  // namespace weir::internal
