// The applications of prometheus_test.py, each with one incident. It prints "NAME ADDRESS" for the
// metrics of each, and runs until it is killed.
//
//   alert_program DATA
#include <weir/operators/status_pages.h>
#include <weir/runtime/executor.h>
#include <weir/runtime/file_system.h>
#include <weir/runtime/http_endpoint.h>
#include <weir/runtime/thread_annotations.h>
#include <weir/weir.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <iostream>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

namespace weir::alert_program {
namespace {

using Text = std::string;
using TextTopic = Topic<Text, Text>;

void block_for(Duration time) {
  Mutex mutex;
  const MutexLock lock(mutex);
  CondVar().wait_for(mutex, time);
}

// Each application keeps the latest values of a topic in a store.
class Applications {
 public:
  explicit Applications(log::SharedLog& log) : log_(log) {}

  Status start(const Text& name, const Text& input, const std::function<void()>& on_record) {
    StreamBuilder builder;
    builder.from(TextTopic::named(input))
        .map_values([on_record](const Text& value) {
          on_record();
          return value;
        })
        .to_table(KvStore<Text, Text>{"latest"});
    WEIR_TRY_ASSIGN(
        const AppOptions options,
        AppOptions::parse({{"application.id", name}, {"state.dir", log_.state_directory()}}));
    App& app = *apps_.emplace_back(
        std::make_unique<App>(std::move(builder).build(), options, log_,
                              Environment{system_clock(), posix_file_system(), *executor_}));
    WEIR_TRY(app.start());
    WEIR_TRY_ASSIGN(auto endpoint, HttpEndpoint::open({}, app_pages(app)));
    std::cerr << name + " " + endpoint->address() + "\n";
    endpoints_.push_back(std::move(endpoint));
    return {};
  }

  App& last() { return *apps_.back(); }

 private:
  log::SharedLog& log_;
  const std::unique_ptr<Executor> executor_ = make_asio_executor(1);
  std::vector<std::unique_ptr<App>> apps_;
  std::vector<std::unique_ptr<HttpEndpoint>> endpoints_;
};

Status run(const Text& data) {
  WEIR_TRY_ASSIGN(const auto log, log::SharedLog::open(data));
  WEIR_TRY(log->admin().create_topic({"in", 1, {}}).status());
  WEIR_TRY_ASSIGN(const auto producer, log::Producer::open(*log));
  Applications applications(*log);
  WEIR_TRY(applications.start("failing", "in", [] { throw std::runtime_error("asked to fail"); }));
  WEIR_TRY(applications.start("blocked", "in", [] { block_for(std::chrono::hours(1)); }));
  WEIR_TRY(applications.start("waiting", "missing", [] {}));
  WEIR_TRY(applications.start("restarting", "in", [] {}));
  for (std::int64_t sent = 1;; ++sent) {
    WEIR_TRY(producer->send_sync(TextTopic::named("in"), "key", "value").status());
    do {  // a deletion during an append would be fatal
      block_for(std::chrono::seconds(1));
    } while (applications.last().committed_offsets()[{"in", PartitionId(0)}] < Offset(sent));
    log->admin().delete_topic("restarting-latest-changelog").ignore("it may not exist again yet");
  }
}

}  // namespace
}  // namespace weir::alert_program

int main(int argc, char** argv) {
  const std::vector<std::string> arguments(argv, argv + argc);
  std::cerr << weir::alert_program::run(arguments.at(1)).error().message() + "\n";
  return 1;
}
