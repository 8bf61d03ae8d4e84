#include "state/store/row_codec.h"
#include "tests/streams_cases/family.h"
#include "tests/streams_cases/values.h"

#include <weir/state/headers_value.h>
#include <weir/state/row_key.h>

// The byte rows about stores. Changelog keys, timestamped values and headers are compared as they
// are. Kafka's "time first" and "key first" keys and its value with timestamp and headers exist only
// in its local RocksDB files. Weir does not write them, so only the encoding of their fields is
// checked: the fields are put into Kafka's order here.

namespace weir::streams_cases::store_bytes {
namespace {

std::string store_key(const BytesRow& row) {
  const bool is_session = row.what.starts_with("session");
  const auto kind =
      is_session ? state::StoreKind::kSession : state::StoreKind::kWindowWithDuplicates;
  const std::string key = row.input.at("key");
  const Timestamp start = row.input.at("start");
  std::string row_key;
  state::append_row_key(
      kind, {key, row.input.value("end", start), start, row.input.value("seq", 0U)}, row_key);
  RecordRef record{.key = ByteView(row_key), .value = {}, .headers = {}};
  state::RowCodec codec(kind);
  const std::string logged(codec.to_changelog({&record, 1}).front().key.view());
  if (row.what.find(", time first") != std::string::npos) {
    const std::size_t times = is_session ? 16 : 8;
    return '\0' + logged.substr(key.size(), times) + key + logged.substr(key.size() + times);
  }
  return row.what.find(", key first") != std::string::npos ? '\1' + logged : logged;
}

// The value as a checkpoint holds it.
std::string timestamped(const Json& input) {
  const auto checkpoint = state::make_memory_checkpoints()->open_store("s").value();
  const auto store = state::KeyValueStore::open({.name = "s", .mode = state::StoreMode::kDirect},
                                                checkpoint.get(), nullptr, system_clock())
                         .value();
  const std::string value = *encode(input.at("value"), "long").value();
  const bool is_stored = store->put("k", ByteView(value), input.at("ts")).ok() &&
                         store->promote(state::StorePosition()).ok();
  return is_stored ? *checkpoint->get("k").value() : "";
}

std::string with_headers(const Json& list, const std::string& value) {
  Headers headers;
  for (const Json& header : list) {
    const MaybeBytes bytes = encode(header.at(1), "string").value();
    headers.add(header.at(0).get<std::string>(),
                bytes.has_value() ? NullableBytes(*bytes) : NullableBytes());
  }
  std::string stored;
  state::HeadersValue{headers.view(), value}.append_to(stored);
  return stored;
}

std::optional<Json> bytes_of(const BytesRow& row) {
  std::string bytes;
  if (row.what.starts_with("window store key") || row.what.starts_with("session store key")) {
    bytes = store_key(row);
  } else if (row.what.starts_with("timestamped value")) {
    bytes = timestamped(row.input);
  } else if (row.what == "value with timestamp and headers") {
    bytes = with_headers(row.input.at("headers"), timestamped(row.input));
  } else if (row.what == "session aggregate with headers") {
    bytes = with_headers(row.input.at("headers"), *encode(row.input.at("value"), "long").value());
  } else if (row.what == "headers of header-aware stores") {
    bytes = with_headers(row.input, "");
    const auto is_last_of_size = [](unsigned char byte) { return byte < 0x80; };
    bytes.erase(bytes.begin(), std::ranges::find_if(bytes, is_last_of_size) + 1);
  } else {
    return std::nullopt;
  }
  return Json{{"hex", hex_or_null(bytes)}};
}

const bool kRegistered = register_family({.bytes = bytes_of});

}  // namespace
}  // namespace weir::streams_cases::store_bytes
