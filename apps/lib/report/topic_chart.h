#pragma once

#include "apps/lib/report/record_scan.h"
#include "apps/lib/report/time_series.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace weir::report {

// A key as text, without its window.
using ChartKey = std::optional<std::string>;

struct ChartQuery {
  // One for each topic: the charted one, and possibly one to compare it with.
  std::vector<RecordFormats> topics;
  std::optional<std::vector<ChartKey>> keys = {};  // by default, the first kChartKeysMax
  std::optional<std::string> member = {};          // by default, the first number of a value
  Timestamp from = 0;
  Timestamp to = INT64_MAX;  // exclusive
};

inline constexpr std::size_t kChartKeysMax = 8;

// The numbers in the committed records of a topic over time, with a line for each key. A record with
// a windowed key replaces the value of its window, at the window's start. Any other adds a value at
// its timestamp.
//
// Bounds:    those of TimeSeries for each line. It lists 1,000 keys and 100 members, and skips a
//            record whose key has more than 256 bytes of text, or whose value has more than 64 KiB.
// Threading: confined to its owner.
class TopicChart {
 public:
  explicit TopicChart(ChartQuery query);

  // Reads on for about a second. Errors: those of RecordScan; the next call continues.
  Status advance(const ScanEnvironment& environment);
  Json json() const;

 private:
  struct Source {
    RecordFormats formats;
    ScanCursor cursor = {.order = ScanOrder::kOldestFirst, .start = {ScanStart::Kind::kEarliest}};
    std::map<ChartKey, TimeSeries> lines = {};
    std::uint64_t records = 0;
    std::uint64_t skipped = 0;
    std::int64_t offsets_left = 0;
    bool is_complete = false;
    bool has_windows = false;
    std::vector<ScanNotice> notices = {};
  };

  // Returns whether there is more to read now.
  Result<bool> read_page(const ScanEnvironment& environment, Source& source);
  void take(const ShownRecord& record, Source& source);
  bool is_drawn(const ChartKey& key);
  std::optional<double> number_of(const Field& value);

  ChartQuery query_;
  std::vector<Source> sources_;
  std::vector<ChartKey> drawn_;
  std::optional<std::string> member_;
  std::map<ChartKey, std::uint64_t> keys_;  // with their number of records
  bool has_more_keys_ = false;
  std::vector<std::string> members_;
};

}  // namespace weir::report
