#include "operators/task/stamp.h"

#include <weir/runtime/varint.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <string_view>

namespace weir::internal {
namespace {

constexpr std::string_view kStampHeaderName = "\x06_wo";  // with its encoded length
constexpr std::string_view kOriginHeaderName = "\x06_wk";
constexpr unsigned kTieCountBits = 36;
constexpr unsigned kTiePartitionBits = 18;
constexpr unsigned kTieTopicShift = kTieCountBits + kTiePartitionBits;
constexpr std::uint64_t kTieCountMask = (std::uint64_t{1} << kTieCountBits) - 1;
constexpr std::uint64_t kTiePartitionMask = (std::uint64_t{1} << kTiePartitionBits) - 1;
constexpr std::uint64_t kTieTopicMax = UINT64_MAX >> kTieTopicShift;

// librdkafka cannot write the timestamp 0, which becomes 1.
Timestamp header_base(Timestamp timestamp) {
  return std::max<Timestamp>(timestamp, 1);
}

// The encoded bytes of the last header. Requires: !headers.empty().
ByteView last_encoded_header(HeadersView headers) {
  const ByteView all = headers.encoded();
  const char* const end = all.data() + all.size();
  const char* at = all.data();
  for (std::uint32_t fields = 2 * (headers.count() - 1); fields > 0; --fields) {
    std::int32_t length = 0;
    at = read_varint(at, end, &length);
    at += std::max(length, 0);
  }
  return {at, static_cast<std::size_t>(end - at)};
}

void drop_last_header(ByteView last, HeadersView& headers) {
  const ByteView all = headers.encoded();
  headers = HeadersView(all.substr(0, all.size() - last.size()), headers.count() - 1);
}

// Returns Place::encoded_origin.
const char* take_origin_header(HeadersView& headers) {
  const ByteView header = headers.empty() ? ByteView() : last_encoded_header(headers);
  constexpr std::size_t kValueAt = kOriginHeaderName.size() + 1;
  if (!header.starts_with(kOriginHeaderName) || header.size() <= kValueAt ||
      header.size() > kValueAt + kOriginBytesMax) {
    return nullptr;
  }
  drop_last_header(header, headers);
  return header.data() + kOriginHeaderName.size();
}

}  // namespace

std::uint64_t source_of(std::size_t topic_rank, PartitionId partition) {
  const std::uint64_t topic = std::min<std::uint64_t>(topic_rank + 1, kTieTopicMax >> 1U);
  return (topic << kTieTopicShift) |
         ((static_cast<std::uint64_t>(partition.value()) & kTiePartitionMask) << kTieCountBits);
}

// The highest bit, 20 bits of nanoseconds, 9 of the topic, 14 of the partition and 20 of the count.
std::uint64_t fractional_source(std::uint64_t source, std::int32_t nanos) {
  constexpr std::uint64_t kPartitionMask = (1U << 14U) - 1;
  return (std::uint64_t{1} << 63U) | (static_cast<std::uint64_t>(nanos) << 43U) |
         ((source >> kTieTopicShift) << 34U) |
         (((source >> kTieCountBits) & kPartitionMask) << 20U);
}

// Below the topic come a bit that is set, the number and the count.
Stamp numbered_stamp(Stamp first, std::uint32_t row_number) {
  const unsigned topic_shift = is_fractional(first) ? 34 : kTieTopicShift;
  const unsigned count_bits = is_fractional(first) ? 10 : 20;
  const std::uint64_t flag = std::uint64_t{1} << (topic_shift - 1);
  const std::uint64_t number = std::min<std::uint64_t>(row_number, (flag >> count_bits) - 2);
  return {first.time, ((first.tie >> topic_shift) << topic_shift) | flag | (number << count_bits)};
}

void append_stamp_header(const Place& place, Timestamp timestamp, std::string& headers) {
  // The value has at most 26 bytes, so its length takes one.
  std::array<char, 48> bytes{};
  std::memcpy(bytes.data(), kStampHeaderName.data(), kStampHeaderName.size());
  char* const value = bytes.data() + kStampHeaderName.size() + 1;
  char* end = write_varlong(value, place.stamp.time - header_base(timestamp));
  end = write_uvarint(end, place.stamp.tie >> kTieTopicShift);
  end = write_uvarint(end, (place.stamp.tie >> kTieCountBits) & kTiePartitionMask);
  end = write_uvarint(end, place.stamp.tie & kTieCountMask);
  end = write_uvarint(end, (std::uint64_t{place.writer} << 1U) | (place.is_untimed ? 1U : 0U));
  bytes[kStampHeaderName.size()] = static_cast<char>(2 * (end - value));
  headers.append(bytes.data(), static_cast<std::size_t>(end - bytes.data()));
}

void add_stamp_header(const Place& place, Timestamp timestamp, Headers& headers) {
  std::string encoded;
  append_stamp_header(place, timestamp, encoded);
  headers.add(kStampHeaderName.substr(1), ByteView(encoded).substr(kStampHeaderName.size() + 1));
}

void append_encoded_origin(ByteView origin, std::string& bytes) {
  bytes.append(1, static_cast<char>(2 * origin.size())).append(origin);
}

std::uint32_t append_order_headers(const Place& place, ByteView origin, Timestamp timestamp,
                                   std::string& headers) {
  if (!origin.empty()) {
    append_encoded_origin(origin, headers.append(kOriginHeaderName));
  }
  append_stamp_header(place, timestamp, headers);
  return origin.empty() ? 1 : 2;
}

Place take_stamp_header(RecordView& record) {
  if (record.headers.empty()) {
    return {};
  }
  const ByteView header = last_encoded_header(record.headers);
  constexpr std::size_t kValueAt = kStampHeaderName.size() + 1;
  if (header.size() <= kValueAt || !header.starts_with(kStampHeaderName)) {
    return {};
  }
  const char* at = header.data() + kValueAt;
  const char* const end = header.data() + header.size();
  std::array<std::uint64_t, 5> fields{};
  for (std::uint64_t& field : fields) {
    at = read_uvarint64(at, end, &field);
    if (at == nullptr) {
      return {};
    }
  }
  const auto [ahead, topic, partition, count, writer] = fields;
  Timestamp time = 0;
  if (at != end ||
      __builtin_add_overflow(header_base(record.timestamp), unzigzag64(ahead), &time) || time < 0 ||
      topic >= kTieTopicMax || partition > kTiePartitionMask || count > kTieCountMask) {
    return {};
  }
  drop_last_header(header, record.headers);
  return {{time, (topic << kTieTopicShift) | (partition << kTieCountBits) | count},
          static_cast<std::uint32_t>(writer >> 1U),
          (writer & 1U) != 0,
          take_origin_header(record.headers)};
}

}  // namespace weir::internal
