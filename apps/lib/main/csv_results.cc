#include "apps/lib/main/csv_results.h"

#include "apps/lib/export/core/cell_text.h"
#include "apps/lib/input/object_splitter.h"
#include "apps/lib/input/text/escape.h"
#include "apps/lib/main/row_fields.h"

#include <weir/state/internal/type_layout.h>

#include <fmt/format.h>

namespace weir::main_program {
namespace {

constexpr std::size_t kResultColumnsMax = 1000;

// The number of elements of a pair, a tuple or a plain struct; otherwise 0.
std::size_t element_count(std::string_view layout) {
  const state::TypeLayout type = state::take_layout(layout);
  const bool has_elements = type.name == "pair" || type.name == "tuple" || type.name == "aggregate";
  return has_elements ? type.arguments.size() : 0;
}

bool has_named_members(std::string_view layout) {
  return (layout.starts_with("json") && !layout.starts_with("json<map")) ||
         layout.starts_with("protobuf<") || layout.starts_with("avro<");
}

// value_json() would round the numbers in JSON. A zero starts a schema id.
bool is_shown_as_stored(const ResultForm& form, std::string_view layout, ByteView bytes) {
  return layout.starts_with("json") && !bytes.starts_with('\0') &&
         !(form.is_readable() && layout.starts_with("json<"));
}

constexpr std::string_view kRankedLayout = "ranked<";

bool has_rank_column(const ResultForm& form) {
  return form.is_readable() && form.value_layout().starts_with(kRankedLayout);
}

}  // namespace

CsvResults::CsvResults(ResultForms forms, exporting::CsvText text_form,
                       std::vector<std::string> leading)
    : topics_(std::move(forms)), leading_(std::move(leading)), text_form_(text_form) {
  if (topics_.size() > 1) {
    column_of("topic");
  }
  for (const std::string& name : leading_) {
    column_of(name);
  }
  for (const auto& [topic, form] : topics_) {
    const internal::OutputKeys& keys = form.keys();
    const std::size_t elements = element_count(keys.layout());
    for (std::size_t i = 1; i <= elements; ++i) {
      column_of(fmt::format("key_{}", i));
    }
    if (elements == 0 && keys.has_key_column()) {
      column_of("key");
    }
    if (keys.has_windows()) {
      column_of("window_start");
      column_of("window_end");
    }
    if (has_rank_column(form)) {
      column_of("rank");
    }
  }
  fixed_columns_ = columns_.size();
}

std::size_t CsvResults::column_of(const std::string& name) {
  const auto [column, is_new] = columns_.try_emplace(name, columns_.size());
  if (is_new) {
    header_ += header_.empty() ? "" : ",";
    exporting::append_csv_text(name, header_);
    cells_.emplace_back();
  }
  return column->second;
}

Status CsvResults::set_cell(const std::string& name, std::string_view text) {
  return set_cell(column_of(name), name, text, exporting::CsvText::kGuarded);
}

Status CsvResults::set_cell(std::size_t column, const std::string& name, std::string_view text,
                            exporting::CsvText form) {
  if (text.find('\0') != std::string_view::npos) {
    return exporting::column_error(name, "CSV cannot hold a NUL character; use -o json");
  }
  cells_[column].clear();
  exporting::append_csv_text(text, cells_[column], form);
  return {};
}

Status CsvResults::set_field(const std::string& name, std::string_view layout,
                             std::string_view json) {
  cli::recycle(arena_);
  parts_.clear();
  exporting::JsonSplitter splitter(arena_);
  WEIR_TRY_ASSIGN(const ExportValue whole, splitter.split(json, parts_));
  const bool is_key = name == std::string_view("key");
  const bool has_elements = whole.kind == ExportValue::Kind::kArray && element_count(layout) > 0;
  if (has_elements) {
    WEIR_TRY_ASSIGN(parts_, splitter.elements(json));
  } else if (is_key || whole.kind != ExportValue::Kind::kObject || !has_named_members(layout)) {
    parts_ = {{name, whole}};
  }
  for (std::size_t i = 0; i < parts_.size(); ++i) {
    std::string column =
        has_elements ? fmt::format("{}_{}", name, i + 1) : std::string(parts_[i].name);
    std::size_t index = column_of(column);
    if (!is_key && index < fixed_columns_) {
      index = column_of(column.insert(0, "value."));
    }
    if (index >= kResultColumnsMax) {
      return exporting::column_error(
          column, fmt::format("CSV has at most {} columns; use -o json", kResultColumnsMax));
    }
    const ExportValue& value = parts_[i].value;
    const auto form =
        value.kind == ExportValue::Kind::kString ? text_form_ : exporting::CsvText::kGuarded;
    WEIR_TRY(value.kind == ExportValue::Kind::kNull ? Status()
                                                    : set_cell(index, column, value.text, form));
  }
  return {};
}

Status CsvResults::set_value(const ResultForm& form, ByteView bytes) {
  const std::string_view layout = form.value_layout();
  const std::string json =
      is_shown_as_stored(form, layout, bytes) ? std::string(bytes) : form.value_json(bytes);
  if (!has_rank_column(form) || !json.starts_with('[')) {
    return set_field("value", layout, json);
  }
  const std::size_t comma = json.find(',');
  cells_[column_of("rank")] = json.substr(1, comma - 1);
  return set_field("value", layout.substr(kRankedLayout.size()),
                   json.substr(comma + 1, json.size() - comma - 2));
}

Status CsvResults::set_key(const ResultForm& form, ByteView bytes) {
  const std::optional<internal::OutputKeys::Window> window = form.keys().split(bytes);
  const std::string& layout = form.keys().layout();
  const ByteView key = window.has_value() ? window->key : bytes;
  if (form.keys().has_key_column()) {
    WEIR_TRY(set_field(
        "key", layout,
        is_shown_as_stored(form, layout, key) ? std::string(key) : form.plain_key_json(key)));
  }
  if (!window.has_value()) {
    return {};
  }
  WEIR_TRY(set_cell("window_start", window->start));
  return window->end.empty() ? Status() : set_cell("window_end", window->end);
}

Status CsvResults::add(const std::string& topic, const RecordView& record,
                       std::span<const std::string> leading) {
  const ResultForm& form = topics_.at(topic);
  for (std::string& cell : cells_) {
    cell.clear();
  }
  WEIR_TRY(topics_.size() > 1 ? set_cell("topic", topic) : Status());
  for (std::size_t i = 0; i < leading.size(); ++i) {
    WEIR_TRY(leading[i].empty() ? Status() : set_cell(leading_.at(i), leading[i]));
  }
  if (!record.key.is_null()) {
    WEIR_TRY(set_key(form, record.key.view()));
  }
  if (!record.value.is_null()) {
    WEIR_TRY(set_value(form, record.value.view()));
  }
  std::string rank;
  append_unsigned(rank, row_count_++);
  row_.clear();
  append_unsigned(row_, cells_.size());
  for (const std::string& cell : cells_) {
    (row_ += cell) += ',';
  }
  return rows_.add(rank, ByteView(row_).substr(0, row_.size() - (cells_.empty() ? 0 : 1)));
}

Status CsvResults::print(cli::Output& out) {
  if (columns_.size() == fixed_columns_) {
    column_of("value");
  }
  const bool escapes = cli::stdout_is_terminal();
  out.line(escapes ? cli::escaped(header_) : header_);
  return rows_.drain([&](ByteView row) {
    const std::uint64_t missing = columns_.size() - take_unsigned(row);
    escapes ? out.write(cli::escaped(row)) : out.write(row);
    out.line(std::string(missing, ','));
    return !out.broken();
  });
}

}  // namespace weir::main_program
