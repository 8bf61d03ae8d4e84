// The pipelines of Pipelines.java in Weir. Runs until it is interrupted.
#include <weir/log/kafka_backend.h>
#include <weir/runtime/logger.h>
#include <weir/weir.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::bench {
namespace {

using TextTopic = Topic<std::string, std::string>;

std::vector<std::string> split_at_spaces(const std::string& line) {
  std::vector<std::string> words;
  words.reserve(static_cast<std::size_t>(std::ranges::count(line, ' ')) + 1);
  for (std::size_t start = 0; start < line.size(); start += words.back().size() + 1) {
    words.push_back(line.substr(start, line.find(' ', start) - start));
  }
  return words;
}

Result<Topology> build_pipeline(const std::string& pipeline, const std::string& id) {
  StreamBuilder builder;
  const auto input = builder.from(TextTopic::named(id + ".input"));
  const auto counts = Topic<std::string, std::int64_t>::named(id + ".output");
  if (pipeline == "word-count" || pipeline == "word-count.pre_aggregate") {
    const auto words =
        input.flat_map_values([](const std::string& line) { return split_at_spaces(line); })
            .group_by([](const std::string& word) { return word; });
    const KvStore<std::string, std::int64_t> store{"counts"};
    (pipeline == "word-count" ? words.count(store) : words.pre_aggregate().count(store))
        .to_stream()
        .to(counts);
  } else if (pipeline == "window") {
    input.group_by_key()
        .windowed_by(TimeWindows::tumbling(std::chrono::seconds(10), kNoGrace))
        .count(WindowStore<std::string, std::int64_t>{"counts"})
        .to_stream()
        .select_key([](const Windowed<std::string>& window, std::int64_t /*count*/) {
          return fmt::format("{}@{}", window.key, window.start);
        })
        .to(counts);
  } else if (pipeline == "join") {
    const auto table = builder.table_from(TextTopic::named(id + ".table"),
                                          KvStore<std::string, std::string>{"rows"});
    input
        .join(table,
              [](const std::string& event, const std::string& row) { return event + '|' + row; })
        .to(TextTopic::named(id + ".output"));
  } else {
    return Error(Errc::kInvalidArgument,
                 fmt::format("unknown pipeline '{}'; choose word-count, window or join", pipeline));
  }
  return std::move(builder).build();
}

Status run_pipeline(const std::vector<std::string>& arguments) {
  if (arguments.size() < 3) {
    return Error(Errc::kInvalidArgument, "expected PIPELINE SERVERS ID [SETTING=VALUE]...");
  }
  std::map<std::string, std::string> settings{{"application.id", arguments[2]}};
  for (const std::string& pair : std::span(arguments).subspan(3)) {
    settings[pair.substr(0, pair.find('='))] = pair.substr(pair.find('=') + 1);
  }
  WEIR_TRY_ASSIGN(AppOptions options, AppOptions::parse(settings));
  WEIR_TRY_ASSIGN(Topology topology, build_pipeline(arguments[0], arguments[2]));
  WEIR_TRY_ASSIGN(const auto cluster, log::KafkaBackend::open(arguments[1]));
  return run_until_signal(std::move(topology), std::move(options), *cluster);
}

}  // namespace
}  // namespace weir::bench

int main(int argc, char** argv) {
  weir::set_log_level(weir::LogLevel::kWarn);
  const weir::Status done = weir::bench::run_pipeline({argv + 1, argv + argc});
  if (!done.ok()) {
    fmt::print(stderr, "kafka_pipelines: {}\n", done.error().message());
  }
  return done.ok() ? 0 : 1;
}
