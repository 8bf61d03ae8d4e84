#include "apps/lib/main/result_table.h"

#include "apps/lib/export/core/cell_text.h"
#include "apps/lib/input/object_splitter.h"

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

ResultTable::ResultTable(ResultForms forms, std::unique_ptr<TableFormat> format,
                         std::vector<std::string> leading)
    : topics_(std::move(forms)), format_(std::move(format)), leading_(std::move(leading)) {
  if (topics_.size() > 1) {
    column_of("topic");
  }
  for (const std::string& name : leading_) {
    column_of(name);
  }
  for (const auto& [topic, form] : topics_) {
    add_key_columns(form);
  }
  fixed_columns_ = columns_.size();
}

void ResultTable::add_key_columns(const ResultForm& form) {
  const internal::OutputKeys& keys = form.keys();
  const std::size_t elements = element_count(keys.layout());
  for (std::size_t i = 0; i < elements; ++i) {
    column_of(fmt::format("key_{}", i + 1), type_of(keys.layout(), i, {}));
  }
  if (elements == 0 && keys.has_key_column()) {
    column_of("key", type_of(keys.layout(), 0, {}));
  }
  if (keys.has_windows()) {
    const exporting::DeclaredType time{{parquet::ColumnType::Kind::kTimestamp, 0, 3}};
    column_of("window_start", time);
    column_of("window_end", time);
  }
  if (has_rank_column(form)) {
    column_of("rank");
  }
}

std::size_t ResultTable::column_of(const std::string& name, const exporting::DeclaredType& type) {
  const auto [column, is_new] = columns_.try_emplace(name, columns_.size());
  if (is_new) {
    format_->add_column(name, type);
  }
  return column->second;
}

// Several topics can give one column different types, so there the values decide.
exporting::DeclaredType ResultTable::type_of(std::string_view layout, std::size_t element,
                                             std::string_view member) const {
  if (topics_.size() > 1) {
    return {};
  }
  const bool has_elements = element < element_count(layout);
  const state::TypeLayout type = state::take_layout(layout);
  return has_elements ? exporting::DeclaredType::of(type.arguments[element])
                      : exporting::DeclaredType::of_member(type, member);
}

Status ResultTable::set_text(const std::string& name, std::string_view text) {
  return format_->set(column_of(name), {ExportValue::Kind::kString, {}, text});
}

Status ResultTable::set_field(const std::string& name, std::string_view layout,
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
    auto found = columns_.find(column);
    if (!is_key && found != columns_.end() && found->second < fixed_columns_) {
      found = columns_.find(column.insert(0, "value."));
    }
    if (found == columns_.end() && columns_.size() >= kResultColumnsMax) {
      return exporting::column_error(
          column, fmt::format("a table has at most {} columns; use -o json", kResultColumnsMax));
    }
    const std::size_t index = found == columns_.end()
                                  ? column_of(column, type_of(layout, i, parts_[i].name))
                                  : found->second;
    WEIR_TRY(format_->set(index, parts_[i].value));
  }
  return {};
}

Status ResultTable::set_value(const ResultForm& form, ByteView bytes) {
  const std::string_view layout = form.value_layout();
  const std::string json =
      is_shown_as_stored(form, layout, bytes) ? std::string(bytes) : form.value_json(bytes);
  if (!has_rank_column(form) || !json.starts_with('[')) {
    return set_field("value", layout, json);
  }
  const std::size_t comma = json.find(',');
  const std::string rank = json.substr(1, comma - 1);
  WEIR_TRY(format_->set(column_of("rank"), {ExportValue::Kind::kNumber, rank, rank}));
  return set_field("value", layout.substr(kRankedLayout.size()),
                   json.substr(comma + 1, json.size() - comma - 2));
}

Status ResultTable::set_key(const ResultForm& form, ByteView bytes) {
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
  WEIR_TRY(set_text("window_start", window->start));
  return window->end.empty() ? Status() : set_text("window_end", window->end);
}

Status ResultTable::add(const std::string& topic, const RecordView& record,
                        std::span<const std::string> leading) {
  const ResultForm& form = topics_.at(topic);
  format_->begin_row();
  WEIR_TRY(topics_.size() > 1 ? set_text("topic", topic) : Status());
  for (std::size_t i = 0; i < leading.size(); ++i) {
    WEIR_TRY(leading[i].empty() ? Status() : set_text(leading_.at(i), leading[i]));
  }
  if (!record.key.is_null()) {
    WEIR_TRY(set_key(form, record.key.view()));
  }
  if (!record.value.is_null()) {
    WEIR_TRY(set_value(form, record.value.view()));
  }
  return format_->end_row();
}

Status ResultTable::print(cli::Output& out) {
  if (columns_.size() == fixed_columns_) {
    column_of("value");
  }
  return format_->print(out);
}

}  // namespace weir::main_program
