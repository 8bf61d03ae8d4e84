#include "apps/cli/escape.h"
#include "apps/cli/json_text.h"
#include "apps/weir/commands.h"
#include "apps/weir/serde_text.h"

#include <weir/operators/application_state.h>
#include <weir/operators/store_reader.h>

#include <fmt/core.h>

#include <algorithm>

namespace weir::cli {
namespace {

struct TypedStore {
  std::unique_ptr<StoreReader> reader;
  std::string key_layout;
  std::string value_layout;
};

// Structs and custom serdes keep the "hex" key that version 0.1 printed for them.
std::string field_json(std::string_view layout, ByteView bytes) {
  std::string json = value_json(layout, bytes);
  if ((layout.starts_with("aggregate<") || layout.starts_with("custom<")) &&
      !json.starts_with('{')) {
    return fmt::format(R"({{"hex":"{}","decoded":{}}})", hex_text(bytes), json);
  }
  return json;
}

void print_row(Output& out, const CommonOptions& common, const TypedStore& store,
               const StoreReader::Row& row) {
  if (common.format == Format::kJson) {
    out.line(fmt::format(R"({{"key":{},"value":{},"timestamp":{}}})",
                         field_json(store.key_layout, row.key),
                         field_json(store.value_layout, row.value), row.timestamp));
  } else {
    out.line(escaped(value_text(store.key_layout, row.key)) + "\t" +
             escaped(value_text(store.value_layout, row.value)));
  }
}

Result<TypedStore> open_store(log::EmbeddedLog& log, const StateOptions& options) {
  TypedStore store;
  WEIR_TRY_ASSIGN(store.reader,
                  StoreReader::open(log, posix_file_system(),
                                    {log.state_directory(), options.application, options.store}));
  WEIR_TRY_ASSIGN(
      const ApplicationPlan plan,
      read_application_plan(posix_file_system(), {log.state_directory(), options.application}));
  if (const auto found =
          std::ranges::find(plan.stores, options.store, &ApplicationPlan::Store::name);
      found != plan.stores.end()) {
    store.key_layout = found->key_layout;
    store.value_layout = found->value_layout;
  }
  return store;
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

Status get(log::EmbeddedLog& log, const CommonOptions& common, const StateOptions& options) {
  WEIR_TRY_ASSIGN(const TypedStore store, open_store(log, options));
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
    out.line(escaped(value_text(store.value_layout, row->value)));
  }
  return {};
}

Status scan(log::EmbeddedLog& log, const CommonOptions& common, const StateOptions& options) {
  WEIR_TRY_ASSIGN(const TypedStore store, open_store(log, options));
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
  return with_log(common, Access::kRead,
                  [&](log::EmbeddedLog& log) { return get(log, common, options); });
}
int state_scan(const CommonOptions& common, const StateOptions& options) {
  return with_log(common, Access::kRead,
                  [&](log::EmbeddedLog& log) { return scan(log, common, options); });
}

}  // namespace weir::cli
