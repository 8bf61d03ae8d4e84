#include "operators/query/store_pages.h"

#include <weir/runtime/json_text.h>
#include <weir/state/serde_text.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <utility>

namespace weir::internal {
namespace {

constexpr std::size_t kResponseRowsMax = 10'000;
constexpr std::size_t kResponseBytesMax = 4U << 20U;

template <class Number>
bool parse_parameter(const std::string& text, Number& number) {
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, number);
  return error == std::errc() && stop == end;
}

bool parse_row_limit(const std::string& text, std::size_t& limit) {
  return parse_parameter(text, limit) && limit >= 1 && limit <= kResponseRowsMax;
}

// The parameters of a request for a window, session or versioned store.
struct TimedStoreRequest {
  TimedQuery query;
  std::size_t limit = 100;

  Status set(const std::string& name, const std::string& text, const std::string& key_type) {
    bool is_valid = true;
    if (name == "key") {
      WEIR_TRY_ASSIGN(query.key, state::value_bytes(key_type, text));
    } else if (name == "cursor") {
      WEIR_TRY_ASSIGN(query.cursor, state::value_bytes("cursor", text));  // unknown types are hex
    } else if (name == "fromTime" || name == "toTime") {
      is_valid = parse_parameter(text, name == "toTime" ? query.times.to : query.times.from);
    } else if (name == "reverse") {
      query.times.reverse = text == "true";
      is_valid = query.times.reverse || text == "false";
    } else {
      is_valid = name == "limit" && parse_row_limit(text, limit);
    }
    if (is_valid) {
      return {};
    }
    return Error(Errc::kInvalidArgument,
                 fmt::format("invalid parameter {}={}; use key, fromTime and toTime "
                             "(milliseconds), cursor, reverse=true or limit=1..{}",
                             name, text, kResponseRowsMax));
  }
};

// The parameters of a request for a key-value store.
struct StoreRequest {
  std::optional<std::string> key;
  std::string prefix;
  state::KeyRange range;
  std::size_t limit = 100;

  Status set(const std::string& name, const std::string& text, const std::string& key_type) {
    if (name == "key") {
      WEIR_TRY_ASSIGN(key, state::value_bytes(key_type, text));
    } else if (name == "from") {
      WEIR_TRY_ASSIGN(range.from, state::value_bytes(key_type, text));
    } else if (name == "to") {
      WEIR_TRY_ASSIGN(const std::string last, state::value_bytes(key_type, text));
      range.to = state::KeyRange::after(last);
    } else if (name == "prefix" && state::key_order_of(key_type) == state::KeyOrder::kBytes) {
      WEIR_TRY_ASSIGN(prefix, state::value_bytes(key_type, text));
    } else if (name == "reverse" && (text == "true" || text == "false")) {
      range.reverse = text == "true";
    } else if (name != "limit" || !parse_row_limit(text, limit)) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("invalid parameter {}={}; use key, from, to, prefix (not for "
                               "numeric keys), reverse=true or limit=1..{}",
                               name, text, kResponseRowsMax));
    }
    return {};
  }

  // The bounds and the prefix together.
  state::KeyRange keys() const {
    const state::KeyRange prefixed = state::KeyRange::with_prefix(prefix);
    const bool ends_at_prefix =
        prefixed.to.has_value() && (!range.to.has_value() || prefixed.to < range.to);
    return {std::max(range.from, prefixed.from), ends_at_prefix ? prefixed.to : range.to,
            range.reverse};
  }
};

std::string row_json(const StoreDescription& store, const ReadOnlyByteStore::Row& row) {
  return fmt::format(R"({{"key":{},"value":{},"timestamp":{}}})",
                     state::value_json(store.key_type, row.key),
                     state::value_json(store.value_type, row.value), row.timestamp);
}

// The form of a key that the parameters accept.
std::string key_parameter(const std::string& type, const std::string& key) {
  const std::string text = state::value_text(type, key);
  const Result<std::string> parsed = state::value_bytes(type, text);
  return parsed.ok() && *parsed == key ? text : hex_text(key);
}

Result<std::string> query_json(const ReadOnlyByteStore& rows, const StoreDescription& store,
                               const HttpRequest& http) {
  StoreRequest request;
  for (const auto& [name, text] : http.query) {
    WEIR_TRY(request.set(name, text, store.key_type));
  }
  if (request.key.has_value()) {
    WEIR_TRY_ASSIGN(const auto row, rows.get(*request.key));
    if (!row.has_value()) {
      return Error(Errc::kNotFound,
                   fmt::format("store {} has no key '{}'", store.name, http.query.at("key")));
    }
    return row_json(store, *row);
  }
  std::string list;
  std::string next = "null";
  WEIR_TRY(rows.scan(request.keys(), [&](const ReadOnlyByteStore::Row& row) {
    if (request.limit == 0 || list.size() >= kResponseBytesMax) {
      next = json_bytes(ByteView(key_parameter(store.key_type, row.key)));
      return false;
    }
    --request.limit;
    list += (list.empty() ? "" : ",") + row_json(store, row);
    return true;
  }));
  return fmt::format(R"({{"rows":[{}],"next":{}}})", list, next);
}

Result<std::string> timed_query_json(const ReadOnlyByteStore& rows, const StoreDescription& store,
                                     const HttpRequest& http) {
  TimedStoreRequest request;
  for (const auto& [name, text] : http.query) {
    WEIR_TRY(request.set(name, text, store.key_type));
  }
  std::string list;
  std::string next = "null";
  const auto add = [&](const ReadOnlyByteStore::TimedRow& row, ByteView cursor) {
    if (request.limit == 0 || list.size() >= kResponseBytesMax) {
      next = json_string(hex_text(cursor));
      return false;
    }
    --request.limit;
    list += fmt::format(R"({}{{"key":{},"start":{},"end":{},"value":{},"timestamp":{}}})",
                        list.empty() ? "" : ",", state::value_json(store.key_type, row.key),
                        row.start, row.end.has_value() ? std::to_string(*row.end) : "null",
                        state::value_json(store.value_type, row.value), row.timestamp);
    return true;
  };
  WEIR_TRY(rows.scan_timed(request.query, add));
  return fmt::format(R"({{"rows":[{}],"next":{}}})", list, next);
}

// The members that a local key-value store does not have.
std::string optional_members(const StoreDescription& store) {
  std::string json;
  if (store.schema.kind != state::StoreKind::kKeyValue) {
    json += fmt::format(R"(,"kind":"{}")", state::store_kind_name(store.schema.kind));
  }
  if (store.schema.is_timed() && store.schema.retention_ms < INT64_MAX) {
    json += fmt::format(R"(,"retentionMs":{})", store.schema.retention_ms);
  }
  if (!store.remote_partitions.empty()) {
    json += fmt::format(R"(,"remotePartitions":[{}])", fmt::join(store.remote_partitions, ","));
  }
  return json;
}

std::string stores_json(const App& app) {
  std::string list;
  for (const StoreDescription& store : app.stores()) {
    list += fmt::format(
        R"({}{{"name":{},"keyType":{},"valueType":{},"partitions":{},"ready":{}{}}})",
        list.empty() ? "" : ",", json_string(store.name), json_string(store.key_type),
        json_string(store.value_type), store.partitions, store.is_ready, optional_members(store));
  }
  return fmt::format(R"({{"stores":[{}]}})", list);
}

int http_status_of(Errc code) {
  switch (code) {
    case Errc::kInvalidArgument:
      return 400;
    case Errc::kNotFound:
      return 404;
    case Errc::kFenced:
      return 421;
    case Errc::kTimedOut:
    case Errc::kClosed:
      return 503;
    default:
      return 500;
  }
}

HttpAnswer json_response(const Result<std::string>& json) {
  return {.status = json.ok() ? 200 : http_status_of(json.error().code()),
          .content_type = "application/json",
          .body = (json.ok() ? *json : "{\"error\":" + json_string(json.error().message()) + "}") +
                  "\n"};
}

}  // namespace

HttpAnswer store_answer(const Result<ReadOnlyByteStore>& rows, const StoreDescription& store,
                        const HttpRequest& request) {
  if (!rows.ok()) {
    return json_response(rows.error());
  }
  return json_response(store.schema.is_timed() ? timed_query_json(*rows, store, request)
                                               : query_json(*rows, store, request));
}

HttpPages store_pages(const App& app) {
  HttpPages pages;
  pages["/stores"] = [&app](const HttpRequest&) { return json_response(stores_json(app)); };
  for (const StoreDescription& store : app.stores()) {
    pages["/stores/" + store.name] = [&app, store](const HttpRequest& request) {
      // Waiting for a restore would block /health.
      return store_answer(app.store_bytes(store.name, Duration::zero()), store, request);
    };
  }
  return pages;
}

}  // namespace weir::internal
