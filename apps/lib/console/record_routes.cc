#include "apps/lib/console/record_routes.h"

#include "apps/lib/console/log_source.h"
#include "apps/lib/console/run_results.h"
#include "apps/lib/report/json_values.h"
#include "apps/lib/report/output_type_cache.h"
#include "apps/lib/report/record_scan.h"
#include "apps/lib/report/record_writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>

namespace weir::console {
namespace {

constexpr std::int64_t kTailWaitMsMax = 25'000;
constexpr int kTailRetryMs = 1000;

std::vector<std::string_view> comma_separated(std::string_view text) {
  std::vector<std::string_view> items;
  for (std::size_t comma = text.find(','); comma != std::string_view::npos;
       comma = text.find(',')) {
    items.push_back(text.substr(0, comma));
    text.remove_prefix(comma + 1);
  }
  items.push_back(text);
  return items;
}

Result<bool> reads_committed(const Request& request) {
  WEIR_TRY_ASSIGN(const std::string isolation,
                  request.choice("isolation", {"read_committed", "read_uncommitted"}));
  return isolation == "read_committed";
}

Result<report::ScanCursor> requested_cursor(const Request& request) {
  if (const std::optional<std::string> text = request.text("cursor")) {
    return report::ScanCursor::decode(request.path("topic"), *text);
  }
  report::ScanCursor cursor;
  WEIR_TRY_ASSIGN(const std::string order, request.choice("order", {"newest", "oldest"}));
  const bool is_newest = order == "newest";
  cursor.order = is_newest ? report::ScanOrder::kNewestFirst : report::ScanOrder::kOldestFirst;
  WEIR_TRY_ASSIGN(cursor.read_committed, reads_committed(request));
  WEIR_TRY_ASSIGN(
      cursor.start,
      report::ScanStart::parse(request.text("from").value_or(is_newest ? "latest" : "earliest")));
  if (const std::optional<std::string> partitions = request.text("partition")) {
    cursor.has_all_partitions = false;
    for (const std::string_view item : comma_separated(*partitions)) {
      WEIR_TRY_ASSIGN(const auto partition, natural_number<std::int32_t>("partition", item));
      cursor.positions[partition] = kNoOffset;
    }
  }
  return cursor;
}

Result<report::RecordFilter> requested_filter(const Request& request) {
  const std::string places = request.text("in").value_or("key,value,headers");
  std::vector<std::string_view> rest = comma_separated(places);
  const report::RecordFilter filter{.key = request.text("key"),
                                    .contains = request.text("contains").value_or(""),
                                    .in_key = std::erase(rest, "key") > 0,
                                    .in_value = std::erase(rest, "value") > 0,
                                    .in_headers = std::erase(rest, "headers") > 0};
  if (!rest.empty()) {
    return Error(Errc::kInvalidArgument,
                 "the parameter in must be a list of key, value and headers, separated by commas");
  }
  return filter;
}

Result<report::RecordQuery> requested_query(const Request& request) {
  report::RecordQuery query{.topic = request.path("topic")};
  WEIR_TRY_ASSIGN(query.cursor, requested_cursor(request));
  WEIR_TRY_ASSIGN(query.filter, requested_filter(request));
  WEIR_TRY_ASSIGN(query.formats, requested_formats(request, request.path("topic")));
  WEIR_TRY_ASSIGN(const auto limit, request.integer("limit", {.min = 1, .max = 500}));
  WEIR_TRY_ASSIGN(const auto bytes, request.integer("fieldBytes", {.min = 1, .max = 1 << 20}));
  query.records_max = static_cast<std::size_t>(limit.value_or(50));
  query.formats.field_bytes_max =
      bytes ? static_cast<std::size_t>(*bytes) : report::kFieldBytesDefault;
  return query;
}

Result<Json> get_records(Request& request) {
  WEIR_TRY(request.caller().require_topic(Operation::kRead, request.path("topic")));
  WEIR_TRY_ASSIGN(report::RecordQuery query, requested_query(request));
  WEIR_TRY_ASSIGN(const auto wait_ms, request.integer("waitMs", {.max = kTailWaitMsMax}));
  if (wait_ms > 0 && query.cursor.order == report::ScanOrder::kNewestFirst) {
    return Error(Errc::kInvalidArgument,
                 "waitMs requires order=oldest, or the cursor that a response has in \"tail\"");
  }
  const report::ScanEnvironment environment = scan_environment(request);
  WEIR_TRY_ASSIGN(Slots::Slot slot, request.begin_scan());
  WEIR_TRY_ASSIGN(const auto scan, report::RecordScan::read(environment, std::move(query)));
  slot.reset();
  bool was_refused = false;
  if (wait_ms > 0 && scan->may_wait()) {
    const Result<Slots::Slot> waiting = request.begin_wait();
    was_refused = !waiting.ok();
    WEIR_TRY(was_refused ? Status() : scan->wait(std::chrono::milliseconds(*wait_ms)));
  }
  Json json = report::record_page_json(scan->take_page());
  json["retryAfterMs"] = was_refused || request.is_stopping() ? kTailRetryMs : 0;
  return json;
}

Result<Json> get_record(Request& request) {
  const std::string& topic = request.path("topic");
  WEIR_TRY(request.caller().require_topic(Operation::kRead, topic));
  WEIR_TRY_ASSIGN(const auto partition,
                  natural_number<std::int32_t>("partition", request.path("partition")));
  WEIR_TRY_ASSIGN(const auto offset,
                  natural_number<std::int64_t>("offset", request.path("offset")));
  WEIR_TRY_ASSIGN(const bool read_committed, reads_committed(request));
  WEIR_TRY_ASSIGN(report::RecordFormats formats, requested_formats(request, request.path("topic")));
  formats.field_bytes_max = formats.headers_max = std::numeric_limits<std::size_t>::max();
  const report::ScanEnvironment environment = scan_environment(request);
  WEIR_TRY_ASSIGN(const Slots::Slot slot, request.begin_scan());
  Json json;
  WEIR_TRY(report::read_record(environment, {topic, PartitionId(partition)}, Offset(offset),
                               read_committed, [&](const RecordView& record) {
                                 report::RecordDisplay display(formats, environment.registry);
                                 json = report::shown_record_json(display.show(partition, record));
                                 return Status();
                               }));
  return json;
}

// Null if it is absent.
const Json& member_or_null(const Json& object, const char* name) {
  static const Json null;
  const auto found = object.find(name);
  return found == object.end() ? null : *found;
}

// `part` is absent for a header, which has no schema.
Result<std::optional<std::string>> posted_field(const Request& request, const Json& field,
                                                std::optional<RecordPart> part) {
  if (field.is_null() || field.is_string()) {
    return field.is_null() ? std::nullopt : std::optional(field.get<std::string>());
  }
  const Json& format = member_or_null(field, "format");
  const Json& text = member_or_null(field, "text");
  if (!format.is_string() || !text.is_string() || field.size() != 2) {
    return Error(Errc::kInvalidArgument,
                 R"(a key or value must be null, a string or {"format": "hex", "text": "ff"})");
  }
  const bool has_schema = format == "schema" && part;
  WEIR_TRY(has_schema ? require_schemas(request) : Status());
  WEIR_TRY_ASSIGN(std::string bytes,
                  has_schema
                      ? report::encode_with_schema(request.view().schemas, request.path("topic"),
                                                   *part, text.get<std::string>())
                      : report::encode_field(format.get<std::string>(), text.get<std::string>()));
  return std::optional(std::move(bytes));
}

Result<Headers> posted_headers(const Request& request) {
  const Json& list = member_or_null(request.body(), "headers");
  const auto is_header = [](const Json& header) {
    return member_or_null(header, "name").is_string() &&
           header.size() == (header.contains("value") ? 2U : 1U);
  };
  if (!list.is_null() && !(list.is_array() && std::all_of(list.begin(), list.end(), is_header))) {
    return Error(Errc::kInvalidArgument,
                 R"(headers must be a list of {"name": "a", "value": "b"})");
  }
  Headers headers;
  for (const Json& header : list) {
    WEIR_TRY_ASSIGN(const auto value,
                    posted_field(request, member_or_null(header, "value"), std::nullopt));
    headers.add(member_or_null(header, "name").get<std::string>(),
                value ? NullableBytes(*value) : NullableBytes());
  }
  return headers;
}

Result<report::NewRecord> posted_record(const Request& request) {
  const Json& body = request.body();
  WEIR_TRY(
      request.check_body_members({"key", "value", "headers", "partition", "timestamp", "resend"}));
  report::NewRecord record;
  WEIR_TRY_ASSIGN(record.key, posted_field(request, member_or_null(body, "key"), RecordPart::kKey));
  WEIR_TRY_ASSIGN(record.value,
                  posted_field(request, member_or_null(body, "value"), RecordPart::kValue));
  WEIR_TRY_ASSIGN(record.headers, posted_headers(request));
  WEIR_TRY_ASSIGN(const auto partition, request.body_integer("partition", {.max = INT32_MAX}));
  WEIR_TRY_ASSIGN(const auto timestamp, request.body_integer("timestamp"));
  if (partition) {
    record.partition = static_cast<std::int32_t>(*partition);
  }
  record.timestamp = timestamp.value_or(kNoTimestamp);
  return record;
}

Result<report::NewRecord> resent_record(Request& request, const Json& place) {
  const std::string& topic = request.path("topic");
  WEIR_TRY(request.caller().require_topic(Operation::kRead, topic));
  WEIR_TRY(request.check_body_members({"resend"}));
  const auto digits = [&place](const char* name) {
    const Json& member = member_or_null(place, name);
    if (member.is_number_integer()) {
      return report::json_text(member);
    }
    return member.is_string() ? member.get<std::string>() : "";
  };
  WEIR_TRY_ASSIGN(const auto partition,
                  natural_number<std::int32_t>("resend.partition", digits("partition")));
  WEIR_TRY_ASSIGN(const auto offset,
                  natural_number<std::int64_t>("resend.offset", digits("offset")));
  const report::ScanEnvironment environment = scan_environment(request);
  report::NewRecord copy;
  WEIR_TRY(report::read_record(environment, {topic, PartitionId(partition)}, Offset(offset),
                               /*read_committed=*/true, [&](const RecordView& record) {
                                 copy = {record.key.to_owned(), record.value.to_owned(),
                                         Headers(record.headers), partition};
                                 return Status();
                               }));
  return copy;
}

Result<Json> post_record(Request& request) {
  const std::string& topic = request.path("topic");
  WEIR_TRY(request.caller().require_topic(Operation::kWrite, topic));
  WEIR_TRY_ASSIGN(const Slots::Slot slot, request.begin_scan());
  const Json& resend = member_or_null(request.body(), "resend");
  WEIR_TRY_ASSIGN(const report::NewRecord record,
                  resend.is_null() ? posted_record(request) : resent_record(request, resend));
  WEIR_TRY_ASSIGN(const auto written, report::write_record(request.backend(), topic, record));
  request.describe_write(fmt::format("1 record to {} at offset {}", written.partition.to_string(),
                                     written.offset.value()));
  return report::written_record_json(written);
}

}  // namespace

Result<report::RecordFormats> requested_formats(const Request& request, const std::string& topic) {
  report::RecordFormats formats{.key = request.text("keyFormat").value_or("auto"),
                                .value = request.text("format").value_or("auto"),
                                .topic = topic};
  WEIR_TRY(report::check_field_format(formats.key));
  WEIR_TRY(report::check_field_format(formats.value));
  if (request.run() != nullptr) {
    formats.recorded = request.run()->type_of(topic);
  } else if (formats.key == "auto" || formats.value == "auto") {
    auto& types = request.view().state->get<report::OutputTypeCache>(
        [&] { return std::make_shared<report::OutputTypeCache>(log_access_of(request)); });
    formats.recorded = types.type_of(topic);
  }
  return formats;
}

report::ScanEnvironment scan_environment(Request& request) {
  const bool has_schemas = request.caller().may_access_topic(Operation::kRead, kSchemasResource);
  const bool is_remote = request.view().cluster || request.view().holder;
  return {.log = request.backend(),
          .survey = is_remote ? &survey_of(request) : nullptr,
          .registry = has_schemas ? request.view().schemas.get() : nullptr,
          .is_cancelled = [&request] { return request.is_stopping(); }};
}

std::vector<Route> record_routes() {
  std::vector<Route> routes = {
      {.path = "/topics/{topic}/records",
       .query = {"order", "partition", "from", "isolation", "cursor", "key", "contains", "in",
                 "format", "keyFormat", "limit", "fieldBytes", "waitMs"},
       .handler = get_records},
      {.path = "/topics/{topic}/records/{partition}/{offset}",
       .query = {"isolation", "format", "keyFormat"},
       .handler = get_record},
      {.path = "/topics/{topic}/records", .effect = Effect::kWrite, .handler = post_record}};
  std::ranges::move(chart_routes(), std::back_inserter(routes));
  std::ranges::move(schema_routes(), std::back_inserter(routes));
  std::ranges::move(dead_letter_routes(), std::back_inserter(routes));
  return routes;
}

}  // namespace weir::console
