#include "state/store/row_codec.h"

#include "state/store/version_flags.h"

#include <weir/runtime/endian.h>
#include <weir/state/headers_value.h>
#include <weir/state/row_key.h>

#include <fmt/format.h>

namespace weir::state {
namespace {

// A conversion adds at most this many bytes to a record.
constexpr std::size_t kConversionGrowth = 16;

constexpr ByteView kLinkedHeader = "weir.linked";
constexpr ByteView kRetractedHeader = "weir.retracted";

}  // namespace

RowCodec::RowCodec(StoreKind kind) : kind_(kind) {
  linked_.add(kLinkedHeader, {});
  retracted_.add(kRetractedHeader, {});
}

std::span<const RecordRef> RowCodec::to_changelog(std::span<RecordRef> rows) {
  if (kind_ == StoreKind::kKeyValue) {
    return rows;
  }
  std::size_t size = 0;
  for (const RecordRef& row : rows) {
    size += row.key.size() + kConversionGrowth;
  }
  bytes_.clear();
  bytes_.reserve(size);
  std::size_t count = 0;
  for (RecordRef row : rows) {
    if (kind_ != StoreKind::kVersioned || !row.value.is_null()) {
      encode(row);
      rows[count++] = row;
    }
  }
  return rows.first(count);
}

void RowCodec::encode(RecordRef& record) {
  if (kind_ == StoreKind::kKeyValueWithHeaders) {
    if (!record.value.is_null()) {
      const HeadersValue stored = HeadersValue::parse(record.value.view());
      record.headers = stored.headers;
      record.value = stored.value;
    }
    return;
  }
  const TimedRow row = parse_row_key(kind_, record.key.view());
  if (kind_ == StoreKind::kVersioned) {
    const ByteView stored = record.value.view();
    record.key = row.key;
    if (has_version_flag(stored, kLinkedVersion | kRetractedVersion)) {
      record.headers = (has_version_flag(stored, kLinkedVersion) ? linked_ : retracted_).view();
    }
    record.value = has_version_flag(stored, kPresentVersion) ? NullableBytes(stored.substr(1))
                                                             : NullableBytes();
    return;
  }
  char suffix[16] = {};
  store_be(suffix, row.time);
  if (kind_ == StoreKind::kSession) {
    store_be(suffix + 8, row.start);
  } else {
    store_be(suffix + 8, row.sequence);
  }
  const std::size_t begin = bytes_.size();
  bytes_.append(row.key).append(suffix, changelog_suffix_size(kind_));
  record.key = appended_since(begin);
}

Result<std::span<const RecordView>> RowCodec::from_changelog(std::span<const RecordView> records) {
  if (kind_ == StoreKind::kKeyValue) {
    return records;
  }
  std::size_t size = 0;
  for (const RecordView& record : records) {
    size += record.key.size() + record.value.size() + record.headers.encoded().size() +
            kConversionGrowth;
  }
  bytes_.clear();
  bytes_.reserve(size);
  rows_.assign(records.begin(), records.end());
  for (RecordView& row : rows_) {
    if (kind_ != StoreKind::kKeyValueWithHeaders && !decode_key(row)) {
      return Error(Errc::kCorrupt,
                   fmt::format("the changelog record at offset {} is not a row of a {} store; "
                               "check whether another program writes to the topic",
                               row.offset.value(), store_kind_name(kind_)));
    }
    decode_value(row);
  }
  return std::span<const RecordView>(rows_);
}

bool RowCodec::decode_key(RecordView& record) {
  const std::size_t suffix_size = changelog_suffix_size(kind_);
  if (record.key.is_null() || record.key.size() < suffix_size) {
    return false;
  }
  TimedRow row{.key = record.key.view().substr(0, record.key.size() - suffix_size)};
  const char* const suffix = row.key.data() + row.key.size();
  row.time = kind_ == StoreKind::kVersioned ? record.timestamp : load_be<Timestamp>(suffix);
  if (kind_ == StoreKind::kSession) {
    row.start = load_be<Timestamp>(suffix + 8);
  } else if (kind_ == StoreKind::kWindowWithDuplicates) {
    row.sequence = load_be<std::uint32_t>(suffix + 8);
  }
  const std::size_t begin = bytes_.size();
  append_row_key(kind_, row, bytes_);
  record.key = appended_since(begin);
  return row.time >= kEarliestTime && row.start >= kEarliestTime;
}

void RowCodec::decode_value(RecordView& record) {
  const std::size_t begin = bytes_.size();
  if (kind_ == StoreKind::kVersioned) {
    bytes_ += static_cast<char>(
        (record.value.is_null() ? 0U : kPresentVersion) |
        (record.headers.last(kLinkedHeader).has_value() ? kLinkedVersion : 0U) |
        (record.headers.last(kRetractedHeader).has_value() ? kRetractedVersion : 0U));
    bytes_ += record.value.view_or_empty();
    record.value = appended_since(begin);
  } else if (kind_ == StoreKind::kKeyValueWithHeaders && !record.value.is_null()) {
    HeadersValue{record.headers, record.value.view()}.append_to(bytes_);
    record.value = appended_since(begin);
  }
}

void RowCodec::set_headers(const KeyValueStore::Entry* entry, HeadersView headers) {
  if (headers.empty() && headers_.empty()) {
    return;
  }
  Headers& kept = headers_[entry];
  header_bytes_ -= kept.view().encoded().size();
  header_bytes_ += headers.encoded().size();
  kept = Headers(headers);
}

HeadersView RowCodec::headers(const KeyValueStore::Entry* entry) const {
  const auto found = headers_.find(entry);
  return found == headers_.end() ? HeadersView() : found->second.view();
}

void RowCodec::clear_headers() {
  if (!headers_.empty()) {
    headers_.clear();
    header_bytes_ = 0;
  }
}

}  // namespace weir::state
