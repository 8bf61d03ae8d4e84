#include "apps/lib/cli/console_server.h"

#include "apps/lib/cli/output.h"

#include <weir/console/console.h>
#include <weir/runtime/http_endpoint.h>

#include <utility>

namespace weir::cli {
namespace {

class LinkedConsole final : public ConsoleServer {
 public:
  explicit LinkedConsole(std::unique_ptr<Console> started) : console_(std::move(started)) {}
  std::string url() const override { return console_->url(); }

 private:
  const std::unique_ptr<Console> console_;
};

}  // namespace

Status ConsoleServer::check(const ConsoleSettings& settings) {
  WEIR_TRY_ASSIGN(const ConsoleOptions options, ConsoleOptions::parse(settings));
  return options.listen.empty() ? Status() : HttpEndpointOptions::parse(options.listen).status();
}

Result<std::unique_ptr<ConsoleServer>> ConsoleServer::open(const ConsoleSettings& settings,
                                                           Backend& backend,
                                                           const Subject& subject) {
  if (settings.empty()) {
    return std::unique_ptr<ConsoleServer>();
  }
  WEIR_TRY_ASSIGN(const ConsoleOptions options, ConsoleOptions::parse(settings));
  ConsoleScope scope{.server = subject.server,
                     .cluster = subject.cluster,
                     .state_directory = subject.state_directory,
                     .program = subject.program,
                     .run = subject.run};
  if (subject.app != nullptr) {
    scope.apps = {subject.app};
  }
  if (subject.processor != nullptr) {
    scope.processors = {subject.processor};
  }
  WEIR_TRY_ASSIGN(auto started, Console::start(backend, options, scope));
  return std::unique_ptr<ConsoleServer>(std::make_unique<LinkedConsole>(std::move(started)));
}

Result<std::unique_ptr<ConsoleServer>> ConsoleServer::open(const ConsoleSettings& settings,
                                                           LogHandle& handle, Subject subject) {
  if (!handle.bootstrap_servers().empty()) {
    subject.cluster = {handle.cluster_id(), handle.bootstrap_servers(), handle.kafka_options()};
  }
  if (subject.app == nullptr) {
    subject.state_directory = handle.state_directory();
  }
  WEIR_TRY_ASSIGN(auto server, open(settings, handle.backend(), subject));
  if (server != nullptr) {
    // Also with --quiet, because there is no other way to learn the token.
    say("{}: console on {}\n", subject.program, server->url());
  }
  return server;
}

}  // namespace weir::cli
