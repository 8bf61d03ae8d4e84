#include "apps/samples/common/window_table.h"

#include "apps/lib/cli/json_text.h"
#include "apps/lib/cli/window_text.h"
#include "apps/lib/input/iso_time.h"
#include "apps/lib/input/text/escape.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace weir::cli {

Status WindowTable::load(const std::string& key, ByteView stored) {
  return put(key, layout_.read_stored(stored));
}

Status WindowTable::update(const std::string& key, ByteView output) {
  return is_of_other_size(key) ? Status() : put(key, layout_.read_output(output));
}

bool WindowTable::outlives_store() const {
  return grace_ != kUnlimitedGrace;
}

bool WindowTable::is_of_other_size(const std::string& key) const {
  const std::size_t at = key.rfind('@');
  const std::size_t slash = key.find('/', at);
  if (slash == std::string::npos) {
    return false;
  }
  const Result<Timestamp> start = parse_iso_time(key.substr(at + 1, slash - at - 1));
  return start.ok() && key != window_key(key.substr(0, at), *start, windows_.end_of(*start));
}

Status WindowTable::put(const std::string& key, Result<Numbers> numbers) {
  const std::size_t at = key.rfind('@');
  const std::size_t slash = key.find('/', at);
  if (slash == std::string::npos) {
    return Error(Errc::kCorrupt,
                 fmt::format("the output topic has the key '{}', which names no window; choose "
                             "another --output",
                             escaped(key)));
  }
  WEIR_TRY(numbers.status());
  Rows::value_type row{
      {key.substr(at + 1, slash - at - 1), key.substr(0, at), key.substr(slash + 1)},
      std::move(numbers).value()};
  if (!top().has_value()) {
    const auto& [start, name, end] = row.first;
    std::string rank;
    append_sort_field(rank, name);
    append_sort_field(rank, start);
    return add_line(rank + end, line(row));
  }
  rows_.insert_or_assign(row.first, std::move(row.second));
  if (rows_.size() > top()) {
    rows_.erase(rows_.begin());
  }
  return {};
}

std::string WindowTable::line(const Rows::value_type& row) const {
  const auto& [start, name, end] = row.first;
  if (format() != Format::kJson) {
    return fmt::format("{}\t{}\t{}\t{}\n", escaped(name), escaped(start), escaped(end),
                       fmt::join(row.second, "\t"));
  }
  std::string json = fmt::format(R"({{"{}":{},"start":{},"end":{})", layout_.name_column,
                                 json_bytes(ByteView(name)), json_string(start), json_string(end));
  for (std::size_t i = 0; i < row.second.size(); ++i) {
    json += fmt::format(R"(,"{}":{})", layout_.number_columns[i], row.second[i]);
  }
  return json + "}\n";
}

std::string WindowTable::top_text() const {
  std::map<std::string_view, std::string> by_name;
  for (const Rows::value_type& row : rows_) {
    by_name[std::get<1>(row.first)] += line(row);
  }
  std::string all;
  for (const auto& [name, lines] : by_name) {
    all += lines;
  }
  return all;
}

}  // namespace weir::cli
