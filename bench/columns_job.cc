#include "bench/jobs.h"
#include "bench/log_fixture.h"
#include "bench/timed_app.h"

#include <weir/operators/stream_builder.h>
#include <weir/runtime/rng.h>
#include <weir/state/json_serde.h>

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <numeric>

// columns: the 95th percentile against the sum of JSON records, per key and minute. The values are
// log-normal, like latencies.

namespace weir::bench::columns_job {

struct Request {
  std::string path;
  double milliseconds = 0;
};
WEIR_JSON(Request, path, milliseconds)
struct Summary {
  double value = 0;
};
WEIR_JSON(Summary, value)

namespace {

constexpr Timestamp kFirstMinute = 1'577'836'800'000;  // 2020-01-01
constexpr std::uint64_t kPaths = 2;
using Window = Windowed<std::string>;
using Values = std::map<std::pair<std::string, Timestamp>, std::vector<double>>;

Result<Values> send_requests(Backend& log, std::uint64_t records, std::uint64_t per_window) {
  for (const char* topic : {"in", "out"}) {
    WEIR_TRY(log.admin().create_topic({topic, 1, {{"retention.ms", "-1"}}}).status());
  }
  WEIR_TRY_ASSIGN(const std::unique_ptr<RecordSink> sink, open_sink(log));
  WEIR_TRY_ASSIGN(const SinkTopicInfo topic, sink->open_topic("in"));
  Rng rng(1);
  Values values;
  std::string scratch;
  for (std::uint64_t i = 0; i < records; ++i) {
    double normal = -6;
    for (int term = 0; term < 12; ++term) {
      normal += static_cast<double>(rng.below(1'000'000)) / 1e6;
    }
    const Request request{fmt::format("/page/{}", i % kPaths),
                          std::round(50'000 * std::exp(normal)) / 1000};
    const Timestamp time =
        kFirstMinute + static_cast<Timestamp>(i * 60'000 / (kPaths * per_window));
    const RecordRef record{ByteView(request.path), write_nullable(request, scratch), time, {}};
    WEIR_TRY(sink->send(topic.handle, PartitionId(0), {&record, 1}));
    values[{request.path, time - (time % 60'000)}].push_back(request.milliseconds);
  }
  WEIR_TRY(sink->flush());
  return values;
}

Status verify_summaries(Backend& log, Values values, bool is_quantile) {
  WEIR_TRY_ASSIGN(const PartitionOffsets offsets, log.admin().offsets({"out", PartitionId(0)}));
  WEIR_TRY_ASSIGN(const std::unique_ptr<RecordSource> source, open_source(log, "out"));
  std::map<Values::key_type, double> found;
  WEIR_TRY(read_records(*source, static_cast<std::uint64_t>(offsets.high_watermark.value()),
                        [&](const RecordBlock& block) {
                          for (const RecordView& record : block.records) {
                            const Window key = Serde<Window>::read(record.key.view()).value();
                            found[{key.key, key.start}] =
                                Serde<Summary>::read(record.value.view()).value().value;
                          }
                        }));
  for (auto& [window, all] : values) {
    const auto add_thousandths = [](double total, double x) {
      return total + std::round(1000 * x);
    };
    const double sum = std::accumulate(all.begin(), all.end(), 0.0, add_thousandths) / 1000;
    std::ranges::sort(all);
    const double exact = is_quantile ? all[((95 * all.size() + 99) / 100) - 1] : sum;
    WEIR_TRY(expect(std::abs(found[window] - exact) <= (is_quantile ? exact / 100 : 0),
                    "wrong result for " + window.first));
  }
  return {};
}

Status summarize(Run& run, std::uint64_t per_window, bool is_quantile) {
  WEIR_TRY_ASSIGN(const std::unique_ptr<log::EmbeddedLog> log, open_log(run.folder()));
  WEIR_TRY_ASSIGN(Values values, send_requests(*log, run.items(), per_window));
  const Columns<Request, Summary> none;
  StreamBuilder builder;
  builder.from(Topic<std::string, Request>{"in"})
      .group_by_key()
      .windowed_by(TimeWindows::tumbling(std::chrono::minutes(1), kNoGrace))
      .aggregate({"summaries"}, is_quantile
                                    ? none.quantile(&Summary::value, &Request::milliseconds, 0.95)
                                    : none.sum(&Summary::value, &Request::milliseconds))
      .to_stream()
      .to(Topic<Window, Summary>{"out"});
  const AppOptions options{.application_id = "bench", .state_dir = log->state_directory()};
  WEIR_TRY(run_timed_app(run, *log, std::move(builder).build(), options));
  WEIR_TRY(verify_summaries(*log, std::move(values), is_quantile));
  return log->close();
}

Case quantile_case(const std::string& name, std::uint64_t per_window) {
  Case one;
  one.name = name;
  one.unit = "record";
  one.items = 2'000'000;
  one.rounds = 3;
  one.contenders = {{"weir", [=](Run& run) { return summarize(run, per_window, true); }},
                    {"sum", [=](Run& run) { return summarize(run, per_window, false); }}};
  return one;
}

}  // namespace
}  // namespace weir::bench::columns_job

namespace weir::bench {

std::vector<Case> columns_cases() {
  return {columns_job::quantile_case("p95.1k", 1'000),
          columns_job::quantile_case("p95.1M", 1'000'000)};
}

}  // namespace weir::bench
