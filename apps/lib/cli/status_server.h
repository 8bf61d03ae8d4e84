#pragma once

#include <weir/runtime/http_endpoint.h>
#include <weir/runtime/metrics.h>
#include <weir/runtime/result.h>

#include <map>
#include <memory>
#include <string>

namespace CLI {
class App;
}

namespace weir::cli {

// Adds --http.
void add_http_option(CLI::App& app, std::string& listen);

// The endpoint behind --http. Its address stands in <state>/<name>/http.address while it lives, so
// that `weir session` finds it. Threading: confined to its owner.
class StatusServer {
 public:
  struct Place {
    std::string program;    // in messages
    std::string state_dir;  // of the data directory
    std::string name;       // application or group
    bool is_quiet = false;
    // Adds the metrics of the log to /metrics. It may block, and may be empty.
    MetricsRegistry::Collect log_metrics = {};
  };
  // `settings`: weir.http.*; null when they name no address. Errors: those of
  // parse_http_settings(), read_http_token() and HttpEndpoint.
  static Result<std::unique_ptr<StatusServer>> open(
      const std::map<std::string, std::string>& settings, HttpPages pages, const Place& place);
  ~StatusServer();
  StatusServer(const StatusServer&) = delete;
  StatusServer& operator=(const StatusServer&) = delete;

 private:
  StatusServer(std::unique_ptr<HttpEndpoint> endpoint, std::string address_file)
      : endpoint_(std::move(endpoint)), address_file_(std::move(address_file)) {}

  const std::unique_ptr<HttpEndpoint> endpoint_;
  const std::string address_file_;
};

}  // namespace weir::cli
