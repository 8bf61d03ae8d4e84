#include "apps/lib/import/postgres/chunk.h"

#include <fmt/format.h>

#include <algorithm>

namespace weir::importing {
namespace {

constexpr std::size_t kChunkBytesMax = 16U << 20U;

template <class Range, class Quote>
std::string quoted_list(const Range& items, const Quote& quote) {
  std::string list;
  for (const auto& item : items) {
    list += (list.empty() ? "" : ", ") + quote(item);
  }
  return list;
}

// The root is read, because the user may have no privilege on a partition.
Result<std::string> condition_of_new_partitions(Connection& sql, const PublishedTable& table,
                                                std::size_t first) {
  const auto added = std::span(table.partitions).subspan(first - 1);
  const std::string oids = quoted_list(added, [](const std::string& fact) {
    return std::to_string(exporting::leading_integer(fact));
  });
  WEIR_TRY_ASSIGN(
      const Rows row,
      sql.query("SELECT string_agg(coalesce(pg_get_partition_constraintdef(oid), 'true'), "
                "' OR ') FROM unnest($1::oid[]) oid",
                {"{" + oids + "}"}));
  return row.text(0, 0);
}

Result<std::string> chunk_statement(Connection& sql, const PublishedTable& table,
                                    const TablePosition& position,
                                    const std::vector<SourceColumn>& columns,
                                    std::size_t rows_max) {
  const std::string key = quoted_list(table.key, exporting::quote_identifier);
  std::string condition = table.row_filter.empty() ? "true" : table.row_filter;
  if (*position.copies_from > 0) {
    WEIR_TRY_ASSIGN(const std::string partitions,
                    condition_of_new_partitions(sql, table, *position.copies_from));
    condition = fmt::format("({}) AND ({})", condition, partitions);
  }
  if (!position.cursor.empty()) {
    condition = fmt::format("({}) AND ({}) > ({})", condition, key,
                            quoted_list(position.cursor, quote_literal));
  }
  // Without an extension's schema in the path, > could compare otherwise than ORDER BY.
  if (!table.key_schemas.empty()) {
    WEIR_TRY(sql.execute(
        "SELECT set_config('search_path', concat_ws(', ', nullif(current_setting('search_path'), "
        "''), $1::text), true)",
        {table.key_schemas}));
  }
  const auto name_of = [](const SourceColumn& one) {
    return exporting::quote_identifier(one.name);
  };
  return fmt::format("COPY (SELECT {} FROM {}{} WHERE {} ORDER BY {} LIMIT {}) TO STDOUT",
                     quoted_list(columns, name_of), table.is_partitioned ? "" : "ONLY ",
                     table.sql(), condition, key, rows_max);
}

// COPY writes no octal or hexadecimal escapes. Requires: `out` has room, so that it does not move.
std::string_view unescape_copy_text(std::string_view text, std::string& out) {
  constexpr std::string_view kLetters = "bfnrtv";
  const std::size_t start = out.size();
  for (std::size_t i = 0; i < text.size(); ++i) {
    const bool is_escape = text[i] == '\\' && i + 1 < text.size();
    i += is_escape ? 1U : 0U;
    const std::size_t letter = is_escape ? kLetters.find(text[i]) : std::string_view::npos;
    out += letter == std::string_view::npos ? text[i] : "\b\f\n\r\t\v"[letter];
  }
  return std::string_view(out).substr(start);
}

}  // namespace

Status Chunk::read(Connection& sql, ValueTypes& types, const PublishedTable& table,
                   const TablePosition& position, std::size_t rows_max) {
  WEIR_TRY_ASSIGN(const std::vector<SourceColumn> columns, read_columns(sql, table.oid));
  WEIR_TRY_ASSIGN(const auto encoder, RowEncoder::make(columns, table.key, types));
  if (!encoder) {
    return Error(Errc::kUnavailable, "its primary key has changed");
  }
  WEIR_TRY_ASSIGN(const std::string statement,
                  chunk_statement(sql, table, position, columns, rows_max));
  WEIR_TRY(sql.execute(statement));
  bytes_.clear();
  bytes_.reserve(kChunkBytesMax + (kChunkBytesMax / 16));
  events_.clear();
  by_key_.clear();
  cursor_.resize(table.key.size());
  for (std::size_t count = 0;; ++count) {
    WEIR_TRY_ASSIGN(const std::string_view line, sql.read_copy());
    if (line.empty()) {
      is_last_ = count < rows_max && count == events_.size();
      return {};
    }
    WEIR_TRY(bytes_.size() < kChunkBytesMax ? add(*encoder, line) : Status());
  }
}

Status Chunk::add(const RowEncoder& encoder, std::string_view line) {
  line.remove_suffix(1);
  const bool has_escapes = line.find('\\') != std::string_view::npos;
  row_.clear();
  unescaped_.clear();
  unescaped_.reserve(line.size());
  for (std::size_t start = 0; start <= line.size();) {
    const std::string_view text = line.substr(start, line.find('\t', start) - start);
    start += text.size() + 1;
    if (!has_escapes || text.find('\\') == std::string_view::npos) {
      row_.emplace_back(text);
    } else {
      row_.push_back(text == "\\N" ? std::nullopt
                                   : std::optional(unescape_copy_text(text, unescaped_)));
    }
  }
  Event event{.start = bytes_.size()};
  if (row_.size() != encoder.column_count() || !encoder.append_key(row_, bytes_)) {
    return Error(Errc::kUnavailable, "its primary key has changed");
  }
  event.key_size = bytes_.size() - event.start;
  encoder.append_event('r', row_, bytes_);
  event.value_size = bytes_.size() - event.start - event.key_size;
  events_.push_back(event);
  for (std::size_t i = 0; i < cursor_.size(); ++i) {
    cursor_[i] = *row_[encoder.key_columns()[i]];
  }
  return {};
}

void Chunk::forget(std::string_view key) {
  if (by_key_.empty()) {
    by_key_.reserve(events_.size());
    for (Event& event : events_) {
      by_key_.emplace(key_of(event), &event);
    }
  }
  if (const auto found = by_key_.find(key); found != by_key_.end()) {
    found->second->value_size = 0;
  }
}

void Chunk::forget_all() {
  for (Event& event : events_) {
    event.value_size = 0;
  }
}

Status Chunk::write(ImportWriter& out, const std::string& topic, Timestamp time) const {
  for (const Event& event : events_) {
    const ByteView value = ByteView(bytes_).substr(event.start + event.key_size, event.value_size);
    WEIR_TRY(value.empty() ? Status() : out.write(topic, {key_of(event), value, time, {}}));
  }
  return {};
}

std::size_t Chunk::rows_that_fit() const {
  return std::max<std::size_t>(1, events_.size() * (kChunkBytesMax / 4 * 3) / (bytes_.size() + 1));
}

}  // namespace weir::importing
