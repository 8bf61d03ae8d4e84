#include "tests/streams_cases/stores.h"

#include "operators/plan/plan.h"
#include "tests/streams_cases/family.h"
#include "tests/streams_cases/values.h"

#include <weir/state/headers_value.h>
#include <weir/state/row_key.h>
#include <weir/state/timed_store.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::streams_cases {
namespace {

Json key_value_rows(testing::TopologyTestDriver& driver, const internal::PlanStore& store,
                    const std::string& kind) {
  const bool has_headers = store.schema.kind == state::StoreKind::kKeyValueWithHeaders;
  Json rows = Json::array();
  for (const testing::TopologyTestDriver::StoreRow& row : driver.rows(store.name)) {
    const auto stored =
        has_headers ? state::HeadersValue::parse(row.value) : state::HeadersValue{{}, row.value};
    Json line = Json::array(
        {decode(row.key, store.key.serde), decode(std::string(stored.value), store.value.serde)});
    if (kind != "kv") {
      line.push_back(row.timestamp);
    }
    if (!stored.headers.empty()) {
      line.push_back(stored_headers(stored.headers));
    }
    rows.push_back(std::move(line));
  }
  return sorted_rows(std::move(rows));
}

// Kafka lists an expired version until the segment that holds its end has expired.
state::TimeRange listed_versions(testing::TopologyTestDriver& driver,
                                 const internal::PlanStore& store) {
  const std::int64_t history = store.schema.retention_ms;
  std::int64_t segment = std::max<std::int64_t>(history / 24, 300'000);
  if (history <= 60'000) {
    segment = std::max<std::int64_t>(history / 3, 2000);
  } else if (history <= 300'000) {
    segment = std::max<std::int64_t>(history / 5, 20'000);
  } else if (history <= 3'600'000) {
    segment = std::max<std::int64_t>(history / 12, 60'000);
  }
  const auto rows = driver.rows(store.name);
  const Timestamp observed = rows.empty() ? 0 : rows.back().timestamp;
  return {.from = state::time_before(observed, history) / segment * segment - 1,
          .includes_expired = true};
}

// Kafka hides a session that ended exactly one retention period before the latest, although it is
// still open. Weir's queries show it.
state::TimeRange listed_sessions(testing::TopologyTestDriver& driver,
                                 const internal::PlanStore& store) {
  const auto rows = driver.rows(store.name);
  if (store.schema.parameters.empty() || rows.empty()) {
    return {};
  }
  const Timestamp latest = state::TimedStore::load_time(rows.back().key.data());
  return {.from = std::max<Timestamp>(latest - store.schema.retention_ms + 1, 0)};
}

Result<Json> timed_rows(testing::TopologyTestDriver& driver, const internal::PlanStore& store,
                        const std::string& kind) {
  Json rows = Json::array();
  const auto add = [&](const ReadOnlyByteStore::TimedRow& row, ByteView /*cursor*/) {
    Json line = Json::array({decode(row.key, store.key.serde), row.start});
    if (kind == "session" || kind == "versioned") {
      line.push_back(row.end.has_value() ? Json(*row.end) : Json());
    }
    line.push_back(decode(row.value, store.value.serde));
    if (kind.ends_with("-window")) {
      line.push_back(row.timestamp);
    }
    rows.push_back(std::move(line));
    return true;
  };
  TimedQuery query;
  if (kind == "versioned") {
    query.times = listed_versions(driver, store);
  } else if (kind == "session") {
    query.times = listed_sessions(driver, store);
  }
  WEIR_TRY(driver.store_bytes(store.name).scan_timed(query, add));
  return sorted_rows(std::move(rows));
}

}  // namespace

Json stored_headers(HeadersView headers) {
  Json list = Json::array();
  for (const HeaderView& header : headers) {
    list.push_back(Json::array({text_of(header.name), decode(header.value.to_owned(), "string")}));
  }
  return list;
}

Json sorted_rows(Json rows) {
  for (Json& row : rows) {
    // A header-aware session store lists an aggregate without headers as [aggregate, null].
    if (row.size() == 4 && row[3].is_array() && row[3].size() == 2 && row[3][1].is_null()) {
      row[3] = Json(row[3][0]);
    }
    // Kafka's in-memory join windows keep record headers, which no join reads.
    if (row.size() == 5 && row[2].is_string() && row[3] == row[1] && row[4].is_array()) {
      row.erase(4);
    }
    // Kafka stores no timestamp with the rows of a join window.
    if (row.size() == 4 && row[2].is_string() && row[3] == -1) {
      row[3] = row[1];
    }
  }
  std::sort(rows.begin(), rows.end());
  return rows;
}

std::vector<std::string> store_names(const Topology& topology) {
  std::vector<std::string> names;
  for (const internal::PlanStore& store : topology.plan().all_stores()) {
    if (!store.is_buffer) {
      names.push_back(store.name);
    }
  }
  return names;
}

Result<Json> store_rows(testing::TopologyTestDriver& driver, const Topology& topology,
                        const std::string& name, const std::string& kind) {
  for (const Family& family : families()) {
    if (family.store_rows == nullptr) {
      continue;
    }
    if (std::optional<Json> rows = family.store_rows(driver, topology, name, kind)) {
      return sorted_rows(std::move(*rows));
    }
  }
  const internal::PlanStore& store = topology.plan().store(name);
  for (const std::string& serde : {std::string(store.key.serde), std::string(store.value.serde)}) {
    if (!is_known_serde(serde)) {
      return unknown(fmt::format("serde '{}' of store {}", serde, name));
    }
  }
  if (store.schema.is_timed()) {
    return timed_rows(driver, store, kind);
  }
  if (kind != "kv" && kind != "timestamped-kv" && kind != "headers-kv") {
    return not_supported(fmt::format("store kind {}", kind));
  }
  return key_value_rows(driver, store, kind);
}

}  // namespace weir::streams_cases
