// One instance of a pipeline with a repartition, a join, a window and lanes, for instances_test.py.
//
//   instance BOOTSTRAP_SERVER [SETTING=VALUE]...
#include <weir/log/kafka_backend.h>
#include <weir/operators/app.h>
#include <weir/operators/stream_builder.h>

#include <fmt/format.h>

#include <chrono>
#include <span>
#include <string>

namespace {

using Text = weir::Topic<std::string, std::string>;

// An event has a user as its key and "SEQUENCE PRODUCT" as its value.
weir::Topology build() {
  weir::StreamBuilder builder;
  const auto events = builder.from(Text{"events"});
  const auto products =
      builder.table_from(Text{"products"}, weir::KvStore<std::string, std::string>{"categories"});
  events
      .select_key([](const std::string&, const std::string& event) {
        return event.substr(event.find(' ') + 1);
      })
      .join(products, [](const std::string&, const std::string& category) { return category; },
            {.name = "by-product"})
      .group_by([](const std::string&, const std::string& category) { return category; })
      .windowed_by(
          weir::TimeWindows::tumbling(std::chrono::seconds(1), weir::Grace{std::chrono::hours(24)}))
      .count(weir::WindowStore<std::string, std::int64_t>{"sales"})
      .to_stream()
      .select_key([](const weir::Windowed<std::string>& window, std::int64_t) {
        return fmt::format("{}@{}", window.key, window.start);
      })
      .map_values([](std::int64_t count) { return std::to_string(count); })
      .to(Text{"sales"});
  events
      .in_lanes(weir::Lanes<std::string, std::string, std::int64_t>{"number"},
                [](const weir::Record<std::string, std::string>& event, auto& lane) {
                  lane.state() = lane.state().value_or(0) + 1;
                  lane.forward({.key = event.key,
                                .value = fmt::format("{} {}", *lane.state(), event.value)});
                  return weir::Outcome::ok();
                })
      .to(Text{"numbered"});
  return std::move(builder).build();
}

weir::Status run(std::span<char*> arguments) {
  std::map<std::string, std::string> settings;
  for (const std::string argument : arguments.subspan(2)) {
    settings[argument.substr(0, argument.find('='))] = argument.substr(argument.find('=') + 1);
  }
  WEIR_TRY_ASSIGN(const weir::AppOptions options, weir::AppOptions::parse(settings));
  WEIR_TRY_ASSIGN(const auto kafka, weir::log::KafkaBackend::open(
                                        arguments[1], {.api_timeout = std::chrono::seconds(60)}));
  return weir::run_until_signal(build(), options, *kafka);
}

}  // namespace

int main(int argc, char** argv) {
  const weir::Status status = run({argv, static_cast<std::size_t>(argc)});
  if (!status.ok()) {
    fmt::print(stderr, "{}\n", status.error().to_string());
  }
  return status.ok() ? 0 : 1;
}
