#include "apps/lib/console/record_routes.h"
#include "apps/lib/report/json_values.h"
#include "apps/lib/report/topic_chart.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <deque>

namespace weir::console {
namespace {

// The charts that pages show, so that a request reads only the records that are new to its chart.
//
// Bounds:    8 charts, each for a minute after its last use. One that is dropped starts over.
// Threading: thread-safe.
class OpenCharts {
 public:
  struct Entry {
    explicit Entry(report::ChartQuery query) : chart(std::move(query)) {}
    Mutex mutex;  // held while it reads, since a second request needs the same records
    report::TopicChart chart WEIR_GUARDED_BY(mutex);
  };

  // Shared, because the chart can be dropped while a request uses it.
  std::shared_ptr<Entry> open(const std::string& id, const report::ChartQuery& query) {
    const MonotonicTime now = system_clock().monotonic();
    const MutexLock lock(mutex_);
    std::erase_if(uses_, [now](const Use& use) { return now - use.time > kIdleTimeMax; });
    std::shared_ptr<Entry> entry;
    if (const auto known = std::ranges::find(uses_, id, &Use::id); known != uses_.end()) {
      entry = known->entry;
      uses_.erase(known);
    } else {
      entry = std::make_shared<Entry>(query);
    }
    uses_.push_front({id, now, entry});
    uses_.resize(std::min(uses_.size(), kChartsMax));
    return entry;
  }

 private:
  static constexpr std::size_t kChartsMax = 8;
  static constexpr Duration kIdleTimeMax = std::chrono::minutes(1);
  struct Use {
    std::string id;
    MonotonicTime time = {};
    std::shared_ptr<Entry> entry;
  };

  Mutex mutex_;
  std::deque<Use> uses_ WEIR_GUARDED_BY(mutex_);  // the latest first
};

Result<std::vector<report::ChartKey>> parse_chart_keys(const std::string& text) {
  const Json list = Json::parse(text, nullptr, /*allow_exceptions=*/false);
  const auto is_key = [](const Json& key) { return key.is_string() || key.is_null(); };
  if (!list.is_array() || list.size() > report::kChartKeysMax ||
      !std::all_of(list.begin(), list.end(), is_key)) {
    return Error(Errc::kInvalidArgument,
                 fmt::format(R"(keys must be a JSON list of at most {} keys, such as ["a",null])",
                             report::kChartKeysMax));
  }
  std::vector<report::ChartKey> keys;
  for (const Json& key : list) {
    keys.push_back(key.is_null() ? report::ChartKey() : key.get<std::string>());
  }
  return keys;
}

Result<report::ChartQuery> requested_chart(const Request& request) {
  report::ChartQuery query{.topics = {}, .member = request.text("member")};
  for (const auto& topic : {std::optional(request.path("topic")), request.text("compare")}) {
    if (topic) {
      WEIR_TRY(request.caller().require_topic(Operation::kRead, *topic));
      WEIR_TRY_ASSIGN(report::RecordFormats formats, requested_formats(request, *topic));
      query.topics.push_back(std::move(formats));
    }
  }
  if (const std::optional<std::string> keys = request.text("keys")) {
    WEIR_TRY_ASSIGN(query.keys, parse_chart_keys(*keys));
  }
  WEIR_TRY_ASSIGN(const auto from, request.integer("fromTime"));
  WEIR_TRY_ASSIGN(const auto to, request.integer("toTime"));
  query.from = from.value_or(query.from);
  query.to = to.value_or(query.to);
  return query;
}

// Everything that decides the content of a chart, including whether its reader may use schemas.
std::string chart_id(const Request& request, const report::ChartQuery& query, bool has_schemas) {
  std::string id = has_schemas ? "schemas" : "plain";
  for (const report::RecordFormats& one : query.topics) {
    id += json_string(one.topic) + json_string(one.recorded.key_layout) +
          json_string(one.recorded.value_layout);
  }
  for (const auto& [name, value] : request.http().query) {
    id += fmt::format(" {}={}:{}", name, value.size(), value);
  }
  return id;
}

Result<Json> get_chart(Request& request) {
  WEIR_TRY_ASSIGN(const report::ChartQuery query, requested_chart(request));
  const report::ScanEnvironment environment = scan_environment(request);
  WEIR_TRY_ASSIGN(const Slots::Slot slot, request.begin_scan());
  auto& charts =
      request.view().state->get<OpenCharts>([] { return std::make_shared<OpenCharts>(); });
  const auto entry = charts.open(chart_id(request, query, environment.registry != nullptr), query);
  const MutexLock lock(entry->mutex);
  WEIR_TRY(entry->chart.advance(environment));
  return entry->chart.json();
}

}  // namespace

std::vector<Route> chart_routes() {
  return {{.path = "/topics/{topic}/chart",
           .query = {"keys", "member", "fromTime", "toTime", "compare", "format", "keyFormat"},
           .handler = get_chart}};
}

}  // namespace weir::console
