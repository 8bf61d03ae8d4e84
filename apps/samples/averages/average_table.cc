#include "apps/samples/averages/average_table.h"

#include "apps/lib/cli/json_text.h"
#include "apps/lib/input/text/escape.h"

#include <weir/state/aggregate_serde.h>

#include <fmt/format.h>

#include <iterator>
#include <utility>

namespace weir::averages {

void AverageTable::clear_top() {
  rows_.clear();
  last_symbol_.reset();
}

Status AverageTable::load(const std::string& key, ByteView stored) {
  WEIR_TRY_ASSIGN(const Mean mean, Serde<Mean>::read(stored));
  if (mean.count <= 0) {
    return Error(
        Errc::kCorrupt,
        fmt::format(
            "store means has an invalid count for '{}'; recompute it with a new --application-id",
            cli::escaped(key)));
  }
  // Release 0.1 never repartitioned, so its state can hold a symbol in several partitions.
  const bool is_split = std::exchange(last_symbol_, key) == key;
  if (is_split && !std::exchange(has_warned_, true)) {
    cli::say(
        "averages: symbol '{}' is in several partitions, so the output topic has partial averages; "
        "recompute them with a new --application-id\n",
        cli::escaped(key));
  }
  last_loaded_ = is_split ? merge(last_loaded_, mean) : mean;
  return put(key, {average_text(last_loaded_), last_loaded_.count});
}

Status AverageTable::update(const std::string& key, ByteView output) {
  WEIR_TRY_ASSIGN(const Average average, Serde<Average>::read(output));
  return put(key, average);
}

Status AverageTable::put(const std::string& symbol, const Average& average) {
  if (!top().has_value()) {
    return add_line(symbol, line(symbol, average));
  }
  rows_[symbol] = average;
  if (rows_.size() > top()) {
    rows_.erase(std::prev(rows_.end()));
  }
  return {};
}

std::string AverageTable::line(const std::string& symbol, const Average& average) const {
  return format() == cli::Format::kJson
             ? fmt::format("{{\"symbol\":{},\"average\":{},\"count\":{}}}\n",
                           cli::json_bytes(ByteView(symbol)), average.average, average.count)
             : fmt::format("{}\t{}\t{}\n", cli::escaped(symbol), average.average, average.count);
}

std::string AverageTable::top_text() const {
  std::string text;
  for (const auto& [symbol, average] : rows_) {
    text += line(symbol, average);
  }
  return text;
}

}  // namespace weir::averages
