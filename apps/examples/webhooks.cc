// Delivers each customer's events, in order, to an HTTP service such as flaky_server.py.
#include <weir/runtime/http_endpoint.h>
#include <weir/weir.h>

#include <iostream>

weir::Outcome deliver(const std::string& server, const weir::SessionRecord& event,
                      weir::SessionContext& session) {
  WEIR_OUTCOME_TRY_ASSIGN(const auto delivered, session.get_as<std::int64_t>("delivered"));
  const std::int64_t number = delivered.value_or(0) + 1;
  const std::string customer(event.session.view_or_empty());
  const std::string target = "/deliver?customer=" + weir::url_encoded(customer) +
                             "&number=" + std::to_string(number) +
                             "&event=" + weir::url_encoded(event.record.value.view_or_empty());

  // This call blocks. A timeout or a refused connection is retried.
  WEIR_OUTCOME_TRY_ASSIGN(const auto response,
                          weir::http_get(server, target, std::chrono::seconds(30)));
  if (response.status != 200) {
    const std::string cause = "HTTP " + std::to_string(response.status) + ": " + response.body;
    return response.status >= 500 || response.status == 429
               ? weir::Outcome::retry({weir::Errc::kIo, cause})
               : weir::Outcome::dead({weir::Errc::kInvalidRecord, cause});
  }
  WEIR_OUTCOME_TRY(session.put_as("delivered", number));
  return weir::to_outcome(session.emit_as(0, customer, response.body));
}

weir::Status deliver_events(weir::log::SharedLog& log, const std::string& server) {
  weir::SessionProcessorOptions options;
  options.group = "webhooks";
  options.topics = {"events"};
  options.outputs = {"receipts"};
  options.state_dir = log.state_directory();
  options.lanes.workers_max = 64;  // threads are added while handlers block

  WEIR_TRY_ASSIGN(const auto processor,
                  weir::SessionProcessor::open(log, weir::system_clock(), options,
                                               std::bind_front(deliver, server)));
  return weir::run_until_signal(*processor);
}

weir::Status run(const std::string& server) {
  WEIR_TRY(weir::HttpEndpointOptions::parse(server));
  WEIR_TRY_ASSIGN(const auto log, weir::log::SharedLog::open("weir-data"));
  WEIR_TRY(deliver_events(*log, server));
  return log->close();
}

int main(int argc, char** argv) {
  if (argc != 2) {
    std::cerr << "usage: webhooks IP:PORT\n";
    return 2;
  }
  const weir::Status done = run(argv[1]);
  std::cerr << (done.ok() ? "" : done.error().message() + "\n");
  return done.ok() ? 0 : 1;
}
