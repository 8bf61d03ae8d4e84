// The pipeline and the producers of growth_cases.py.
//
//   growth_program LOG ROLE TOPIC_PREFIX [SETTING=VALUE]...
//
// LOG is a list of bootstrap servers, or a directory if it starts with a slash. The role `holder`
// is `pipeline` with a listener for Kafka clients. The roles `weir` and `librdkafka` send each line
// "TOPIC KEY VALUE TIMESTAMP" of stdin, and answer an empty line once all are acknowledged.
#include <weir/log/kafka_backend.h>
#include <weir/weir.h>

#include <librdkafka/rdkafka.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <iostream>
#include <map>
#include <sstream>
#include <string>
#include <vector>

namespace weir::growth_program {
namespace {

using std::chrono::milliseconds;
using Settings = std::map<std::string, std::string>;
using Text = std::string;
using TextTopic = Topic<Text, Text>;

struct Line {
  Text topic;
  Text key;
  Text value;
  Timestamp timestamp = 0;
};

Status send_lines(const std::function<Status(Line&)>& send, const std::function<Status()>& flush) {
  for (Text text; std::getline(std::cin, text);) {
    Line line;
    if (std::istringstream(text) >> line.topic >> line.key >> line.value >> line.timestamp) {
      WEIR_TRY(send(line));
    } else {
      WEIR_TRY(flush());
      std::cout << "ok\n" << std::flush;
    }
  }
  return {};
}

std::atomic<int>& failures() {
  static std::atomic<int> count = 0;
  return count;
}

Status check_deliveries() {
  return failures() == 0 ? Status() : Error(Errc::kIo, "a record was not delivered");
}

Status produce_with_weir(Backend& backend) {
  WEIR_TRY_ASSIGN(const auto producer, log::Producer::open(backend));
  const auto on_delivery = [](const Result<log::RecordMetadata>& sent) {
    if (!sent.ok()) {
      std::cerr << sent.error().to_string() + "\n";
      ++failures();
    }
  };
  return send_lines(
      [&](Line& line) {
        return producer->send(
            {line.topic, {}, ByteView(line.key), ByteView(line.value), line.timestamp, {}},
            on_delivery);
      },
      [&]() -> Status {
        WEIR_TRY(producer->flush());
        return check_deliveries();
      });
}

Status produce_with_librdkafka(const Text& servers, Settings settings) {
  settings["bootstrap.servers"] = servers;
  rd_kafka_conf_t* config = rd_kafka_conf_new();
  for (const auto& [name, value] : settings) {
    if (rd_kafka_conf_set(config, name.c_str(), value.c_str(), nullptr, 0) != RD_KAFKA_CONF_OK) {
      return Error(Errc::kInvalidConfig, name);
    }
  }
  rd_kafka_conf_set_dr_msg_cb(config, [](rd_kafka_t*, const rd_kafka_message_t* message, void*) {
    if (message->err != RD_KAFKA_RESP_ERR_NO_ERROR) {
      std::cerr << Text(rd_kafka_err2str(message->err)) + "\n";
      ++failures();
    }
  });
  const std::unique_ptr<rd_kafka_t, decltype(&rd_kafka_destroy)> producer(
      rd_kafka_new(RD_KAFKA_PRODUCER, config, nullptr, 0), rd_kafka_destroy);
  return send_lines(
      [&](Line& line) {
        const rd_kafka_resp_err_t code = rd_kafka_producev(
            producer.get(), RD_KAFKA_VTYPE_TOPIC, line.topic.c_str(), RD_KAFKA_VTYPE_KEY,
            line.key.data(), line.key.size(), RD_KAFKA_VTYPE_VALUE, line.value.data(),
            line.value.size(), RD_KAFKA_VTYPE_TIMESTAMP, line.timestamp, RD_KAFKA_VTYPE_MSGFLAGS,
            RD_KAFKA_MSG_F_COPY, RD_KAFKA_VTYPE_END);
        return code == RD_KAFKA_RESP_ERR_NO_ERROR ? Status()
                                                  : Error(Errc::kIo, rd_kafka_err2str(code));
      },
      [&] {
        rd_kafka_flush(producer.get(), -1);
        return check_deliveries();
      });
}

// "COUNT HASH" of a key's values, in their order.
Text add_to_history(const Text& value, const Text& history) {
  std::int64_t count = 0;
  std::int64_t hash = 0;
  std::istringstream(history) >> count >> hash;
  return std::to_string(count + 1) + " " +
         std::to_string((hash * 31 + std::stoll(value) + 1) % 1'000'000'007);
}

// Each result names its operator in its first word.
Topology topology_of(const Text& prefix, const Text& application) {
  const TextTopic results = TextTopic::named(application + ".results");
  StreamBuilder builder;
  const auto left = builder.from(TextTopic::named(prefix + ".in"));
  const auto right = builder.from(TextTopic::named(prefix + ".right"));
  left.group_by_key()
      .aggregate(
          KvStore<Text, Text>{"history"}, [] { return Text(); }, add_to_history)
      .to_stream()
      .map_values([](const Text& history) { return "history " + history; })
      .to(results);
  left.group_by_key()
      .windowed_by(TimeWindows::tumbling(milliseconds(5000), kNoGrace))
      .emit(Emit::kOnClose)
      .count(WindowStore<Text, std::int64_t>{"windows"})
      .to_stream()
      .map([](const Windowed<Text>& window, std::int64_t count) {
        return std::pair(window.key,
                         "window " + std::to_string(window.start) + " " + std::to_string(count));
      })
      .to(results);
  left.join(right.to_table(KvStore<Text, Text>{"latest"}),
            [](const Text& one, const Text& other) { return "table " + one + " " + other; })
      .to(results);
  left.join(right, JoinWindows(milliseconds(600), milliseconds(0), Grace{milliseconds(1)}),
            [](const Text& one, const Text& other) { return "pair " + one + " " + other; },
            {.name = "pairs"})
      .to(results);
  left.group_by_key()
      .process(
          Keyed<Text, Text, std::int64_t>{"alarms"},
          [](const Record<Text, Text>& record, auto& key) {
            key.state() = key.state().value_or(0) + 1;
            key.set_timer(record.timestamp + 2200);
          },
          [](const Text& name, Timestamp time, auto& key) {
            key.forward({name, "timer " + std::to_string(time) + " " +
                                   std::to_string(key.state().value_or(0))});
          })
      .to(results);
  return std::move(builder).build();
}

Result<std::unique_ptr<Backend>> open_log(const Text& location, const Text& role) {
  if (!location.starts_with('/')) {
    WEIR_TRY_ASSIGN(auto cluster,
                    log::KafkaBackend::open(location, {.api_timeout = std::chrono::seconds(60)}));
    return std::unique_ptr<Backend>(std::move(cluster));
  }
  log::SharedLogOptions options;
  if (role == "holder") {
    options.server.listen = "0";
    WEIR_TRY(options.log.set({{"group.initial.rebalance.delay.ms", "0"}}));
  }
  WEIR_TRY_ASSIGN(auto directory, log::SharedLog::open(location, options));
  if (role == "holder") {
    std::cerr << "listening on " + directory->addresses().at(0) + "\n";
  }
  return std::unique_ptr<Backend>(std::move(directory));
}

Status run(const std::vector<Text>& arguments) {
  Settings settings;
  for (std::size_t i = 4; i < arguments.size(); ++i) {
    const std::size_t equals = arguments[i].find('=');
    settings[arguments[i].substr(0, equals)] = arguments[i].substr(equals + 1);
  }
  const Text& role = arguments.at(2);
  if (role == "librdkafka") {
    return produce_with_librdkafka(arguments.at(1), settings);
  }
  WEIR_TRY_ASSIGN(const auto log, open_log(arguments.at(1), role));
  if (role == "weir") {
    return produce_with_weir(*log);
  }
  WEIR_TRY_ASSIGN(const AppOptions options, AppOptions::parse(settings));
  return run_until_signal(topology_of(arguments.at(3), options.application_id), options, *log);
}

}  // namespace
}  // namespace weir::growth_program

int main(int argc, char** argv) {
  const weir::Status done = weir::growth_program::run({argv, argv + argc});
  std::cerr << (done.ok() ? "" : done.error().to_string() + "\n");
  return done.ok() ? 0 : 1;
}
