#include "bench/ordinary/latency.h"

#include <weir/log/embedded_log.h>
#include <weir/runtime/murmur2.h>
#include <weir/state/json_serde.h>
#include <weir/weir.h>

#include <algorithm>
#include <cstdlib>
#include <ctime>
#include <future>
#include <iostream>
#include <sys/prctl.h>
#include <thread>

namespace weir_ordinary {
namespace latency {

struct Sale {
  std::string shop;
  std::int64_t number = 0;
  std::int64_t due_ns = 0;
};
WEIR_JSON(Sale, shop, number, due_ns)

namespace {

using std::chrono::nanoseconds, std::chrono::seconds;

constexpr int kPartitions = 16;
constexpr std::int64_t kSecondNs = 1'000'000'000;
constexpr seconds kPatience(60);

std::int64_t now_ns() {
  return weir::system_clock().monotonic().count();
}

// Measures the CPU seconds of the process for each second since its construction.
class CoreMeter {
 public:
  [[nodiscard]] double cores() const {
    return static_cast<double>(std::clock() - cpu_) / CLOCKS_PER_SEC * kSecondNs /
           static_cast<double>(now_ns() - start_ns_);
  }

 private:
  std::clock_t cpu_ = std::clock();
  std::int64_t start_ns_ = now_ns();
};

weir::Topology count_by_shop() {
  weir::StreamBuilder builder;
  builder.from(weir::Topic<std::string, Sale>{"in"})
      .group_by([](const Sale& sale) { return sale.shop; })
      .process(weir::Keyed<std::string, Sale, std::int64_t>{"counts"},
               [](const weir::Record<std::string, Sale>& sale, auto& shop) {
                 shop.state() = shop.state().value_or(0) + 1;
                 shop.forward({sale.key, sale.value});
               })
      .to("out");
  return std::move(builder).build();
}

// A record's time is when it was due, so a sender that falls behind does not hide a delay.
weir::Status send(weir::Backend& log, std::int64_t rate, std::int64_t count) {
  prctl(PR_SET_TIMERSLACK, 1);
  WEIR_TRY_ASSIGN(const auto sink, log.make_sink({}));
  WEIR_TRY_ASSIGN(const auto topic, sink->open_topic("in"));
  const auto due_ns = [start = now_ns(), rate](std::int64_t number) {
    return start + (number * kSecondNs / rate);
  };
  for (std::int64_t number = 0; number < count;) {
    std::this_thread::sleep_for(nanoseconds(due_ns(number) - now_ns()));
    for (const std::int64_t until = now_ns(); number < count && due_ns(number) <= until; ++number) {
      const std::string key = "k" + std::to_string(number * 7919 % 1000);
      std::string value;
      weir::Serde<Sale>::write(
          {"shop-" + std::to_string(number * 104729 % 997), number, due_ns(number)}, value);
      const weir::RecordRef record{
          weir::ByteView(key), weir::ByteView(value), weir::system_clock().now(), {}};
      WEIR_TRY(
          sink->send(topic.handle, weir::partition_for_key(key, topic.partitions), {&record, 1}));
    }
    WEIR_TRY(sink->flush().status());
  }
  return {};
}

// Returns the latency of each record, by its number.
weir::Result<std::vector<std::int64_t>> receive(weir::RecordSource& source, std::int64_t count) {
  std::vector<std::int64_t> latencies(static_cast<std::size_t>(count));
  std::int64_t progress_ns = now_ns();
  while (count > 0) {
    WEIR_TRY_ASSIGN(const auto blocks, source.poll(seconds(1)));
    const std::int64_t at_ns = now_ns();
    for (const weir::RecordBlock& block : blocks) {
      WEIR_TRY(block.status);
      for (const weir::RecordView& record : block.records) {
        WEIR_TRY_ASSIGN(const Sale sale, weir::Serde<Sale>::read(record.value.view()));
        const auto number = static_cast<std::size_t>(sale.number);
        if (number >= latencies.size() || latencies[number] != 0) {
          return weir::Error(weir::Errc::kCorrupt, "topic out repeats a result; report this bug");
        }
        latencies[number] = at_ns - sale.due_ns;
        progress_ns = at_ns;
        --count;
      }
    }
    if (nanoseconds(at_ns - progress_ns) > kPatience) {
      return weir::Error(weir::Errc::kTimedOut, "topic out lacks " + std::to_string(count) +
                                                    " results after a minute; report this bug");
    }
  }
  return latencies;
}

weir::Status print_figures(weir::Backend& log, std::int64_t rate, std::int64_t duration) {
  WEIR_TRY_ASSIGN(const auto source, log.make_source({.read_committed = true}));
  std::vector<weir::TopicPartition> outputs;
  outputs.reserve(kPartitions);
  for (int partition = 0; partition < kPartitions; ++partition) {
    outputs.push_back({"out", weir::PartitionId(partition)});
  }
  WEIR_TRY(source->assign(outputs));
  for (std::uint32_t slot = 0; slot < outputs.size(); ++slot) {
    WEIR_TRY(source->seek(slot, weir::Offset(0)));
  }
  const std::int64_t warm_up = (rate / 5) + 1;
  WEIR_TRY(send(log, rate, warm_up));
  WEIR_TRY(receive(*source, warm_up).status());

  const CoreMeter loaded;
  auto sent = std::async(std::launch::async, [&] { return send(log, rate, rate * duration); });
  auto latencies = receive(*source, rate * duration);
  WEIR_TRY(sent.get());
  WEIR_TRY(latencies.status());
  const double loaded_cores = loaded.cores();
  std::ranges::sort(*latencies);

  std::this_thread::sleep_for(seconds(1));  // lets the last commits end
  const CoreMeter idle;
  std::this_thread::sleep_for(seconds(duration));
  std::cout << static_cast<double>((*latencies)[latencies->size() / 2]) / kSecondNs << ' '
            << loaded_cores << ' ' << idle.cores() << '\n';
  return {};
}

weir::Status run(std::span<char* const> arguments) {
  const auto number_at = [&](std::size_t index) -> std::int64_t {
    return index < arguments.size() ? std::strtoll(arguments[index], nullptr, 10) : 0;
  };
  if (number_at(1) <= 0 || number_at(2) <= 0) {
    return weir::Error(weir::Errc::kInvalidArgument,
                       "latency needs DIR RATE SECONDS [SETTING=VALUE]..., with positive numbers");
  }
  WEIR_TRY_ASSIGN(const auto log, weir::log::EmbeddedLog::open(arguments[0], {}));
  for (const char* name : {"in", "out"}) {
    WEIR_TRY(log->admin().create_topic({name, kPartitions, {}}).status());
  }
  std::map<std::string, std::string> settings{{"application.id", "job"},
                                              {"state.dir", log->state_directory()}};
  for (const std::string_view setting : arguments.subspan(3)) {
    const std::size_t equals = setting.find('=');
    settings[std::string(setting.substr(0, equals))] = setting.substr(equals + 1);
  }
  WEIR_TRY_ASSIGN(const auto options, weir::AppOptions::parse(settings));
  const auto executor = weir::make_asio_executor(1);
  weir::App app(count_by_shop(), options, *log,
                {weir::system_clock(), weir::posix_file_system(), *executor});
  WEIR_TRY(app.start());
  WEIR_TRY(print_figures(*log, number_at(1), number_at(2)));
  return app.stop(kPatience);
}

}  // namespace
}  // namespace latency

int measure_latency(std::span<char* const> arguments) {
  const weir::Status ran = latency::run(arguments);
  if (!ran.ok()) {
    std::cerr << "weir_ordinary: " << ran.error().to_string() << '\n';
  }
  return ran.ok() ? 0 : 1;
}

}  // namespace weir_ordinary
