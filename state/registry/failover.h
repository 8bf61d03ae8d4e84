#pragma once

#include "state/registry/http_client.h"

#include <optional>

namespace weir::registry_client {

struct Reply {
  std::string url;  // of the server that answered
  int status = 0;
  std::string body;
  // Of an error in the registry's own format.
  std::optional<int> error_code = {};
  std::string message = {};

  bool is_success() const { return status >= 200 && status < 300; }
  // Whether the registry itself says that a subject, version or schema does not exist.
  bool is_not_found() const { return status == 404 && error_code >= 40401 && error_code <= 40403; }
  // Not ok unless it is a success. The codes are those of SchemaRegistry.
  Status to_status() const;
};

// Sends a request to one URL after another until a registry answers, starting with the one that
// answered last. After a call in which no server responded, calls fail at once for a growing pause;
// then one caller at a time tries again.
// Threading: thread-safe.
class Failover {
 public:
  // Both arguments outlive the object.
  Failover(const ClientConfig& config, const Clock& clock)
      : config_(config), clock_(clock), http_(config) {}

  // Takes at most twice http.read.timeout.ms. Errors: kUnavailable.
  Result<Reply> send(const Request& request);

 private:
  struct Plan {
    std::size_t first = 0;
    bool is_probe = false;
  };
  Result<Plan> begin();
  void end(const Plan& plan, const Status& outcome);
  Result<Reply> try_each_url(const Request& request, Plan& plan, MonotonicTime deadline);
  Result<Reply> attempt(const Address& address, const Request& request, Duration timeout);
  // Ends early when another call gets a response.
  void await_recovery(Duration timeout);
  Duration pause_after(int failures) const;

  const ClientConfig& config_;
  const Clock& clock_;
  HttpClient http_;
  Mutex mutex_;
  CondVar recovered_;
  std::size_t preferred_ WEIR_GUARDED_BY(mutex_) = 0;
  Status outage_ WEIR_GUARDED_BY(mutex_);
  int failed_calls_ WEIR_GUARDED_BY(mutex_) = 0;
  MonotonicTime next_probe_ WEIR_GUARDED_BY(mutex_) = {};
  bool is_probing_ WEIR_GUARDED_BY(mutex_) = false;
};

}  // namespace weir::registry_client
