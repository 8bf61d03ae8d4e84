#include "tests/streams_cases/store_commands.h"

#include "tests/streams_cases/stores.h"

#include <fmt/format.h>

namespace weir::streams_cases {
namespace {

// The n-th of the fields that colons separate.
Timestamp command_time(const StoreCommand& record, int n) {
  std::size_t at = 0;
  for (; n > 0; --n) {
    at = record.value->find(':', at) + 1;
  }
  return std::stoll(record.value->substr(at));
}

Text version_text(const std::optional<ValueAndTimestamp<Text>>& version) {
  return version.has_value() ? fmt::format("{}@{}..-", version->value, version->timestamp) : "none";
}

}  // namespace

MaybeText run_command(WindowStoreView<Text, Text> store, const StoreCommand& record) {
  if (!record.value.has_value()) {
    store.erase(*record.key, record.timestamp);
  } else if (record.value->starts_with("fetch:")) {
    Text list;
    store.fetch(
        *record.key, command_time(record, 1), command_time(record, 2),
        [&](Timestamp start, const Text& value) { list += fmt::format("{}={} ", start, value); });
    return list;
  } else {
    store.put(*record.key, record.timestamp, *record.value);
  }
  return std::nullopt;
}

MaybeText run_command(SessionStoreView<Text, Text> store, const StoreCommand& record) {
  if (record.value->starts_with("find:")) {
    Text list;
    store.find_sessions(*record.key, command_time(record, 1), command_time(record, 2),
                        [&](Timestamp start, Timestamp end, const Text& value) {
                          list += fmt::format("{}-{}={} ", start, end, value);
                        });
    return list;
  }
  if (record.value->starts_with("remove:")) {
    store.erase(*record.key, command_time(record, 1), command_time(record, 2));
  } else {
    store.put(*record.key, command_time(record, 0), command_time(record, 1),
              record.value->substr(record.value->rfind(':') + 1));
  }
  return std::nullopt;
}

MaybeText run_command(VersionedStoreView<Text, Text> store, const StoreCommand& record) {
  const Text& key = *record.key;
  if (!record.value.has_value()) {
    return fmt::format("valid to {}", store.erase(key, record.timestamp));
  }
  if (record.value == "get") {
    return version_text(store.get(key));
  }
  if (record.value->starts_with("asof:")) {
    return version_text(store.get(key, command_time(record, 1)));
  }
  if (record.value == "delete") {
    const auto before = store.get(key, record.timestamp);
    const bool is_rejected = store.erase(key, record.timestamp) == decltype(store)::kRejected;
    return is_rejected ? "none" : version_text(before);
  }
  return fmt::format("valid to {}", store.put(key, *record.value, record.timestamp));
}

MaybeText run_command(HeadersStoreView<Text, Long> store, const StoreCommand& record) {
  if (!record.value.has_value()) {
    store.erase(*record.key);
    return "deleted";
  }
  const auto before = store.get(*record.key);
  store.put(*record.key, before.has_value() ? before->value + 1 : 1, record.headers.view());
  if (!before.has_value()) {
    return "was none";
  }
  return fmt::format("was {}@{} headers {}", before->value, before->timestamp,
                     stored_headers(before->headers.view()).dump());
}

}  // namespace weir::streams_cases
