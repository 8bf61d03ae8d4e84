// The handler of service_calls.py.
//
//   service_calls_bench IP:PORT|none [OPTION]...       with the options of run_main()
#include <weir/main.h>
#include <weir/runtime/http_endpoint.h>

#include <chrono>
#include <cstdint>
#include <iostream>
#include <string>
#include <utility>

namespace {

using Message = weir::Record<std::string, std::string>;
using Bot = weir::Lanes<std::string, std::string, std::int64_t>;

weir::Outcome call_service(const std::string& service, const Message& message) {
  const std::string target = "/" + message.key + "/" + message.value;
  WEIR_OUTCOME_TRY_ASSIGN(const auto response,
                          weir::http_get(service, target, std::chrono::hours(1)));
  if (response.status != 200) {
    return weir::Outcome::retry(
        {weir::Errc::kUnavailable, "HTTP " + std::to_string(response.status)},
        std::chrono::seconds(1));
  }
  return weir::Outcome::ok();
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 2) {
    std::cerr << "usage: service_calls_bench IP:PORT|none [OPTION]...\n";
    return 2;
  }
  const std::string service = std::exchange(argv[1], argv[0]);
  const auto reply = [&service](const Message& message, Bot::Context& lane) {
    lane.state() = lane.state().value_or(0) + 1;
    lane.forward({.key = message.key, .value = std::to_string(lane.state().value_or(0))});
    return service == "none" ? weir::Outcome::ok() : call_service(service, message);
  };
  weir::SessionProcessorOptions pool;
  pool.lanes.workers_max = 64;
  weir::StreamBuilder builder;
  builder.from(weir::Topic<std::string, std::string>{"chat"})
      .in_lanes(Bot{"bot"}, pool, reply)
      .to(weir::Topic<std::string, std::string>{"replies"});
  return weir::run_main(argc - 1, argv + 1, std::move(builder).build(), {.application_id = "chat"});
}
