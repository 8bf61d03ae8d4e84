#pragma once

#include "apps/lib/cli/window_text.h"
#include "apps/samples/common/result_view.h"

#include <weir/operators/topology.h>
#include <weir/operators/windows.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace weir::averages {

inline constexpr const char* kWindowStore = "window-means";

struct WindowOptions {
  std::chrono::milliseconds size{0};  // 0: no windows
  std::chrono::milliseconds advance{0};
  std::optional<CalendarUnit> calendar;  // instead of a size
  std::string time_zone;                 // of the calendar; empty: UTC
  std::chrono::milliseconds grace = cli::kUnlimitedGrace;

  TimeWindows definition() const;
};

// The average price of each symbol in each window. Price files are often sorted by symbol or newest
// first, so by default windows never close and the order of the quotes does not matter.
Topology average_windows(std::string_view input, std::string_view output,
                         const WindowOptions& windows);

std::unique_ptr<cli::ResultTable> make_window_table(const WindowOptions& windows);

}  // namespace weir::averages
