#include "tests/streams_cases/app_runner.h"

#include "operators/calendar/window_shape.h"
#include "operators/plan/plan.h"
#include "tests/streams_cases/record_lines.h"
#include "tests/streams_cases/topologies.h"
#include "tests/streams_cases/window_defects.h"

#include <weir/log/embedded_log.h>
#include <weir/operators/app.h>
#include <weir/operators/internal/window_node.h>
#include <weir/runtime/testing/manual_clock.h>
#include <weir/runtime/testing/manual_executor.h>
#include <weir/runtime/testing/memory_file_system.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>

namespace weir::streams_cases {
namespace {

constexpr Timestamp kAppClockStart = 4'000'000'000'000;
constexpr int kAppStepsMax = 2000;

AppOptions app_options_of(const testing::TopologyTestDriver::Options& driver) {
  const auto handler = [](ErrorResponse response) {
    return response == ErrorResponse::kContinue ? "continue" : "fail";
  };
  AppOptions options;
  options.application_id = driver.application_id;
  options.state_dir = "/state";
  options.manual_stepping = true;
  options.processing_guarantee = "exactly_once_v2";
  options.statestore_cache_max_bytes = static_cast<std::int64_t>(driver.cache_bytes_max);
  options.deserialization_exception_handler = handler(driver.errors.deserialization);
  options.processing_exception_handler = handler(driver.errors.processing);
  options.production_exception_handler = handler(driver.errors.production);
  options.dead_letter_topic = driver.errors.dead_letter_topic;
  return options;
}

// In event-time order, a time limit releases before the record that reaches it, and the others keep
// their last millisecond. tests/event_time/graphs has the reference for that.
bool differs_in_time_order(const internal::PlanNode& node) {
  return node.op == internal::Operator::kRateLimit || node.op == internal::Operator::kStreamJoin ||
         (node.windows != nullptr && node.windows->shape->kind == internal::WindowKind::kSliding);
}

class AppCaseRun {
 public:
  AppCaseRun(const Case& c, AppOptions options, Topology topology)
      : case_(c), options_(std::move(options)), topology_(std::move(topology)) {}

  // Without a record cache, the whole input is a backlog. With one, the recording flushed it after
  // each record, so each is committed before the next is sent.
  Status run() {
    WEIR_TRY(open_log());
    app_.emplace(topology_, options_, *log_, Environment{clock_, files_, executor_});
    WEIR_TRY(app_->start());
    // A task omits no tombstone for input that is older than itself, so it must start first.
    for (int step = 0; step < kAppStepsMax && app_->state() != AppState::kRunning; ++step) {
      WEIR_TRY(drain());
    }
    WEIR_TRY_ASSIGN(const auto sink, log_->make_sink({}));
    WEIR_TRY_ASSIGN(const SinkTopicInfo topic, sink->open_topic(case_.topology->in.begin()->first));
    for (const Event& event : case_.events) {
      WEIR_TRY_ASSIGN(const InputRecord input, input_record(event.input, case_.topology->in));
      const RecordRef record = input.view();
      WEIR_TRY(sink->send(topic.handle, PartitionId(0), {&record, 1}));
      if (options_.statestore_cache_max_bytes > 0 || &event == &case_.events.back()) {
        WEIR_TRY(sink->flush().status());
        WEIR_TRY(drain());
      }
    }
    for (const auto& [name, serdes] : case_.topology->out) {
      WEIR_TRY(compare_output(name, serdes));
    }
    return {};
  }

 private:
  Status open_log() {
    log::EmbeddedLogOptions options;
    options.files = &files_;
    options.clock = &clock_;
    options.executor = &executor_;
    options.background = false;
    options.wal_file_bytes_min = options.wal_file_bytes_max = 256U << 10U;
    options.disk_reserve_bytes = 0;
    options.offsets_partitions = options.transaction_partitions = 1;
    WEIR_TRY_ASSIGN(log_, log::EmbeddedLog::open("data", options));
    TopicSerdes topics = case_.topology->out;
    topics.insert(*case_.topology->in.begin());
    if (!options_.dead_letter_topic.empty()) {
      topics.try_emplace(options_.dead_letter_topic);
    }
    for (const auto& [name, serdes] : topics) {
      WEIR_TRY(log_->admin().create_topic({name, 1, {}}).status());
    }
    return {};
  }

  Status drain() {
    WEIR_TRY_ASSIGN(const auto watch, app_->watch_drain());
    for (int step = 0; step < kAppStepsMax; ++step) {
      WEIR_TRY(app_->run_once(Duration::zero()));
      executor_.run_ready();
      clock_.advance(std::chrono::milliseconds(50));
      WEIR_TRY_ASSIGN(const bool is_done, watch->done());
      if (is_done) {
        return {};
      }
    }
    return Error(Errc::kTimedOut, "the application did not process its input");
  }

  Result<Json> read_output(const std::string& topic, const SerdePair& serdes) {
    WEIR_TRY_ASSIGN(const auto source, log_->make_source({.read_committed = true}));
    WEIR_TRY(source->assign({{topic, PartitionId(0)}}));
    WEIR_TRY(source->seek(0, Offset(0)));
    Json lines = Json::array();
    while (!source->at_end(0)) {
      WEIR_TRY_ASSIGN(const auto blocks, source->poll(Duration::zero()));
      for (const RecordBlock& block : blocks) {
        WEIR_TRY(Status(block.status));
        for (const RecordView& record : block.records) {
          lines.push_back(output_line(topic, record, serdes));
        }
      }
    }
    return lines;
  }
  static Json output_line(const std::string& topic, const RecordView& record,
                          const SerdePair& serdes) {
    testing::RawTestRecord raw{topic, {}, {}, record.timestamp, {}};
    for (const HeaderView& header : record.headers) {
      if (!header.name.starts_with("__weir.dlq.")) {  // for redrives, which Kafka Streams lacks
        raw.headers.emplace_back(header.name, header.value.to_owned());
      }
    }
    return line_of(raw, decode(record.key.to_owned(), serdes.key),
                   decode(record.value.to_owned(), serdes.value));
  }

  Status compare_output(const std::string& topic, const SerdePair& serdes) {
    Json expected = Json::array();
    for (const Event& event : case_.events) {
      for (const Json& line : event.outputs) {
        if (line.at(0) == topic) {
          expected.push_back(line);
        }
      }
    }
    WEIR_TRY_ASSIGN(Json got, read_output(topic, serdes));
    for (std::size_t index = 0; index < std::max(expected.size(), got.size()); ++index) {
      if (expected[index] != got[index]) {
        return Error(Errc::kInvalidRecord,
                     fmt::format("record {} of {}\n    expected: {}\n    got:      {}", index + 1,
                                 topic, shown(expected[index]), shown(got[index])));
      }
    }
    return {};
  }

  const Case& case_;
  AppOptions options_;
  Topology topology_;
  testing::ManualClock clock_{kAppClockStart};
  testing::MemoryFileSystem files_;
  testing::ManualExecutor executor_{clock_};
  std::unique_ptr<log::EmbeddedLog> log_;
  std::optional<App> app_;
};

}  // namespace

bool is_comparable_in_app(const Case& c) {
  const auto is_comparable = [](const Event& event) {
    const bool uses_wall_clock =
        event.advance_ms.has_value() || event.outputs.dump().find("wall=") != std::string::npos;
    return !uses_wall_clock && !event.throws && event.input.at(3) >= 0 &&
           event.input.at(3) <= kAppClockStart;
  };
  // The test driver flushes the cache after each record of a repartition topic too.
  const bool caches_repartitioned = c.topology->config.contains("statestore.cache.max.bytes") &&
                                    c.topology->describe.find("-repartition") != std::string::npos;
  return !c.build_throws && !c.end.start_throws && !c.events.empty() && !caches_repartitioned &&
         c.topology->in.size() == 1 && std::ranges::all_of(c.events, is_comparable);
}

CaseResult run_case_in_app(const Case& c) {
  Result<Built> built = build_topology(*c.topology);
  if (!built.ok()) {
    const bool is_skipped = built.error().code() == Errc::kUnsupported;
    return {is_skipped ? Outcome::kSkipped : Outcome::kFailed, built.error().message()};
  }
  const Case expected = without_window_defects(c);
  AppOptions options = app_options_of(built->driver);
  std::string difference = expected.difference;
  Status done = AppCaseRun(expected, options, built->topology).run();
  if (!done.ok() && std::ranges::any_of(built->topology.plan().nodes, differs_in_time_order)) {
    difference = "equal only with weir.repartition.order=arrival";
    options.repartition_order = "arrival";
    done = AppCaseRun(expected, options, built->topology).run();
  }
  if (!done.ok()) {
    return {Outcome::kFailed, "  " + done.error().message()};
  }
  return {difference.empty() ? Outcome::kPassed : Outcome::kDifferent, difference};
}

}  // namespace weir::streams_cases
