#include "apps/samples/averages/window_pipeline.h"

#include "apps/lib/cli/window_text.h"
#include "apps/samples/averages/pipeline.h"
#include "apps/samples/common/window_table.h"

#include <weir/operators/stream_builder.h>
#include <weir/state/aggregate_serde.h>

#include <atomic>
#include <string>
#include <utility>

namespace weir::averages {
namespace {

using Numbers = cli::WindowTable::Numbers;

// The feeder gives a quote before 1970 the timestamp 0 and a header with its date.
bool has_window(const std::string& /*symbol*/, const Price& /*price*/,
                const RecordContext& record) {
  if (record.timestamp != 0 || !record.headers.last("date").has_value()) {
    return true;
  }
  static std::atomic<bool> has_warned = false;
  if (!has_warned.exchange(true)) {
    cli::say("averages: windows start in 1970; earlier quotes count only without --window\n");
  }
  return false;
}

Result<Numbers> stored_numbers(ByteView bytes) {
  WEIR_TRY_ASSIGN(const Mean mean, Serde<Mean>::read(bytes));
  if (mean.count <= 0) {
    return Error(
        Errc::kCorrupt,
        "store window-means has an invalid count; recompute it with a new --application-id");
  }
  return Numbers{average_text(mean), std::to_string(mean.count)};
}

Result<Numbers> output_numbers(ByteView bytes) {
  WEIR_TRY_ASSIGN(const Average average, Serde<Average>::read(bytes));
  return Numbers{average.average, std::to_string(average.count)};
}

}  // namespace

TimeWindows WindowOptions::definition() const {
  return calendar
             ? TimeWindows::calendar(*calendar, time_zone.empty() ? "UTC" : time_zone, Grace{grace})
             : TimeWindows::hopping(size, advance, Grace{grace});
}

Topology average_windows(std::string_view input, std::string_view output,
                         const WindowOptions& windows) {
  StreamBuilder builder;
  builder.from(Topic<std::string, Price>::named(input))
      .filter(&has_window)
      .repartition({.name = "symbols"})  // a symbol can be in several input partitions
      .group_by_key()
      .windowed_by(windows.definition())
      .aggregate(
          WindowStore<std::string, Mean>{kWindowStore}, [] { return Mean{}; },
          [](const Price& price, const Mean& mean) { return add(mean, price); })
      .to_stream()
      .map([](const Windowed<std::string>& window, const Mean& mean) {
        return std::pair(cli::window_key(window.key, window.start, window.end),
                         Average{average_text(mean), mean.count});
      })
      .to(Topic<std::string, Average>::named(output));
  return std::move(builder).build();
}

std::unique_ptr<cli::ResultTable> make_window_table(const WindowOptions& windows) {
  return std::make_unique<cli::WindowTable>(
      cli::WindowTable::Layout{"symbol", {"average", "count"}, stored_numbers, output_numbers},
      windows.definition(), windows.grace);
}

}  // namespace weir::averages
