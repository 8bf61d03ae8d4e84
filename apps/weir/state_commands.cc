#include "apps/lib/input/iso_time.h"
#include "apps/lib/input/text/escape.h"
#include "apps/lib/report/json_values.h"
#include "apps/lib/report/store_rows.h"
#include "apps/weir/commands.h"
#include "apps/weir/record_text.h"
#include "apps/weir/serde_text.h"

#include <weir/operators/store_reader.h>
#include <weir/runtime/endian.h>
#include <weir/state/schemas/avro_stored.h>
#include <weir/state/schemas/parsed_schema.h>

#include <fmt/format.h>

namespace weir::cli {
namespace {

struct TypedStore {
  std::unique_ptr<StoreReader> reader;
  std::string key_layout;
  std::string value_layout;
  bool has_value_format = false;    // value_layout is from --value-format
  ParsedSchemaHandle value_schema;  // from --value-subject
  std::vector<std::int32_t> message_indexes;
};

Status load_value_schema(TypedStore& store, LogHandle& log, const StateOptions& options) {
  constexpr std::string_view kPrefix = "protobuf<";
  const std::string& layout = store.value_layout;
  if (!layout.starts_with(kPrefix)) {
    return Error(
        Errc::kInvalidArgument,
        fmt::format("store {} does not hold Protobuf values; omit --value-subject", options.store));
  }
  WEIR_TRY_ASSIGN(const SerdeEnvironment serdes, open_registry(options.registry, log.backend()));
  SchemaRegistry& registry = *serdes.schema_registry;
  WEIR_TRY_ASSIGN(const SchemaHandle latest,
                  registry.schema_version(options.value_subject, SchemaRegistry::kLatestVersion));
  WEIR_TRY_ASSIGN(store.value_schema, ParsedSchema::parse(latest->definition, registry));
  const std::string message = layout.substr(kPrefix.size(), layout.find('>') - kPrefix.size());
  WEIR_TRY_ASSIGN(store.message_indexes, store.value_schema->find_message(message));
  return {};
}

// nullopt without --value-subject, and for bytes that do not match the schema.
std::optional<std::string> value_by_schema(const TypedStore& store, ByteView bytes) {
  std::string json;
  const bool is_decoded = store.value_schema != nullptr &&
                          store.value_schema->to_json(bytes, store.message_indexes, json).ok();
  return is_decoded ? std::optional(std::move(json)) : std::nullopt;
}

std::string shown_value(const TypedStore& store, ByteView bytes) {
  if (const std::optional<std::string> json = value_by_schema(store, bytes)) {
    return escaped(*json);
  }
  return escaped(store.has_value_format ? field_text(bytes, store.value_layout)
                                        : value_text(store.value_layout, bytes));
}

template <class Row>
std::string row_json_line(const TypedStore& store, const Row& row) {
  return report::json_text(report::store_row_json(
      row, {store.key_layout, store.value_layout, value_by_schema(store, row.value)}));
}

void print_row(Output& out, const CommonOptions& common, const TypedStore& store,
               const StoreReader::Row& row) {
  if (common.format == Format::kJson) {
    out.line(row_json_line(store, row));
  } else {
    out.line(escaped(value_text(store.key_layout, row.key)) + "\t" + shown_value(store, row.value));
  }
}

Result<TypedStore> open_store(LogHandle& log, const StateOptions& options) {
  avro::enable_stored_text();
  TypedStore store;
  WEIR_TRY_ASSIGN(store.reader,
                  StoreReader::open(log.backend(), posix_file_system(),
                                    {log.state_directory(), options.application, options.store}));
  store.key_layout = store.reader->key_layout();
  store.has_value_format = !options.value_format.empty();
  store.value_layout =
      store.has_value_format ? options.value_format : std::string(store.reader->value_layout());
  const state::StoreSchema& schema = store.reader->schema();
  if (schema.is_timed() ? options.from || options.to : options.from_time || options.to_time) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("store {} is a {} store; select its rows by key or with {}",
                             options.store, state::store_kind_name(schema.kind),
                             schema.is_timed() ? "--from-time and --to-time" : "--from and --to"));
  }
  if (!options.value_subject.empty()) {
    WEIR_TRY(load_value_schema(store, log, options));
  }
  return store;
}

std::string row_time_text(Timestamp time) {
  std::string bytes(sizeof(time), '\0');
  store_be(bytes.data(), time);
  return value_text("timestamp<1,1000>", bytes);
}

std::string timed_line(const CommonOptions& common, const TypedStore& store,
                       const StoreReader::TimedRow& row) {
  if (common.format == Format::kJson) {
    return row_json_line(store, row);
  }
  return fmt::format("{}\t{}\t{}\t{}", escaped(value_text(store.key_layout, row.key)),
                     row_time_text(row.start), row.end ? row_time_text(*row.end) : "-",
                     shown_value(store, row.value));
}

// Prints the windows, sessions or versions of one key or of all keys.
Status print_timed(const CommonOptions& common, const TypedStore& store,
                   const StateOptions& options) {
  TimedQuery query;
  if (options.from_time) {
    WEIR_TRY_ASSIGN(query.times.from, parse_time(*options.from_time));
  }
  if (options.to_time) {
    WEIR_TRY_ASSIGN(query.times.to, parse_time(*options.to_time));
  }
  if (options.key) {
    if (const Result<std::string> key = value_bytes(store.key_layout, *options.key); key.ok()) {
      query.key = *key;
    }
  }
  Output out;
  bool is_found = !options.key;
  WEIR_TRY(store.reader->scan_timed(query, [&](const StoreReader::TimedRow& row) {
    if (!options.key || query.key || value_text(store.key_layout, row.key) == *options.key) {
      is_found = true;
      out.line(timed_line(common, store, row));
    }
    return !out.broken();
  }));
  if (is_found) {
    return {};
  }
  return Error(
      Errc::kNotFound,
      fmt::format(
          "store {} of application {} has no key '{}' within its retention and the selected times",
          options.store, options.application, escaped(*options.key)));
}

// A key that is otherwise given in hex is also found by the text that `scan` prints for it.
Result<std::optional<StoreReader::Row>> find_row(const TypedStore& store, const std::string& text) {
  std::optional<StoreReader::Row> row;
  const Result<std::string> key = value_bytes(store.key_layout, text);
  if (key.ok()) {
    WEIR_TRY_ASSIGN(row, store.reader->get(*key));
    if (row || value_text(store.key_layout, *key) == text) {
      return row;
    }
  }
  WEIR_TRY(store.reader->scan({}, std::nullopt, [&](const StoreReader::Row& candidate) {
    if (value_text(store.key_layout, candidate.key) == text) {
      row = candidate;
    }
    return !row;
  }));
  if (!row && !key.ok()) {
    return Error(key.error()).with_context("no key matches this text");
  }
  return row;
}

Status get(LogHandle& log, const CommonOptions& common, const StateOptions& options) {
  WEIR_TRY_ASSIGN(const TypedStore store, open_store(log, options));
  if (store.reader->schema().is_timed()) {
    return print_timed(common, store, options);
  }
  WEIR_TRY_ASSIGN(const std::optional<StoreReader::Row> row, find_row(store, *options.key));
  if (!row) {
    return Error(Errc::kNotFound,
                 fmt::format("store {} of application {} has no key '{}'", options.store,
                             options.application, escaped(*options.key)));
  }
  Output out;
  if (common.format == Format::kJson) {
    print_row(out, common, store, *row);
  } else {
    out.line(shown_value(store, row->value));
  }
  return {};
}

Status scan(LogHandle& log, const CommonOptions& common, const StateOptions& options) {
  WEIR_TRY_ASSIGN(const TypedStore store, open_store(log, options));
  if (store.reader->schema().is_timed()) {
    return print_timed(common, store, options);
  }
  std::string from;
  std::optional<std::string> to;
  if (options.from) {
    WEIR_TRY_ASSIGN(from, value_bytes(store.key_layout, *options.from));
  }
  if (options.to) {
    WEIR_TRY_ASSIGN(to, value_bytes(store.key_layout, *options.to));
  }
  Output out;
  return store.reader->range(from, to ? std::optional<ByteView>(*to) : std::nullopt,
                             [&](const StoreReader::Row& row) {
                               print_row(out, common, store, row);
                               return !out.broken();
                             });
}

}  // namespace

int state_get(const CommonOptions& common, const StateOptions& options) {
  return with_log(common, Access::kRead, [&](LogHandle& log) { return get(log, common, options); });
}
int state_scan(const CommonOptions& common, const StateOptions& options) {
  return with_log(common, Access::kRead,
                  [&](LogHandle& log) { return scan(log, common, options); });
}

}  // namespace weir::cli
