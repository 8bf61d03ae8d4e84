#include "apps/averages/average_table.h"

#include "apps/cli/escape.h"
#include "apps/cli/json_text.h"

#include <weir/state/aggregate_serde.h>

#include <fmt/core.h>

#include <utility>

namespace weir::averages {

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
  const bool is_split = rows_.contains(key);
  if (is_split && !std::exchange(has_warned_, true)) {
    cli::say(
        "averages: symbol '{}' is in several partitions, so the output topic has partial averages; "
        "recompute them with a new --application-id\n",
        cli::escaped(key));
  }
  last_loaded_ = is_split ? merge(last_loaded_, mean) : mean;
  rows_[key] = {average_text(last_loaded_), last_loaded_.count};
  return {};
}

Status AverageTable::update(const std::string& key, ByteView output) {
  WEIR_TRY_ASSIGN(rows_[key], Serde<Average>::read(output));
  return {};
}

std::string AverageTable::text(std::optional<std::size_t> top, cli::Format format) const {
  std::string text;
  std::size_t shown = 0;
  for (const auto& [symbol, average] : rows_) {
    if (top && shown++ >= *top) {
      break;
    }
    text += format == cli::Format::kJson
                ? fmt::format("{{\"symbol\":{},\"average\":{},\"count\":{}}}\n",
                              cli::json_bytes(ByteView(symbol)), average.average, average.count)
                : fmt::format("{}\t{}\t{}\n", cli::escaped(symbol), average.average, average.count);
  }
  return text;
}

}  // namespace weir::averages
