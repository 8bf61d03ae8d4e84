#include "state/registry/failover.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>

namespace weir::registry_client {
namespace {

bool is_temporary_status(int status) {
  return status == 408 || status == 429 || status >= 500;
}

// Whether another URL would give the same answer.
bool is_final_reply(const Reply& reply) {
  const Status status = reply.to_status();
  return status.ok() || status.error().code() != Errc::kUnavailable;
}

}  // namespace

Status Reply::to_status() const {
  if (is_success()) {
    return {};
  }
  if (status == 401 || status == 403) {
    // Without the server's text, which may quote the Authorization header.
    return Error(Errc::kUnauthorized,
                 fmt::format("the schema registry at {} answered HTTP {}; {}", url, status,
                             status == 401 ? "check basic.auth.user.info or bearer.auth.token"
                                           : "check the user's permissions"));
  }
  const std::string answer = fmt::format("the schema registry at {} answered HTTP {}{}{}", url,
                                         status, message.empty() ? "" : ": ", message);
  if (is_not_found()) {
    return Error(Errc::kNotFound, answer);
  }
  if (error_code && (status == 409 || status == 413 || status == 422)) {
    return Error(Errc::kInvalidArgument, answer);
  }
  if (is_temporary_status(status)) {
    return Error(Errc::kUnavailable, answer + "; check the registry's log");
  }
  // The server's text comes last, because it can be a long list of its routes.
  return Error(Errc::kUnavailable,
               fmt::format("the schema registry at {} answered HTTP {}; check that "
                           "schema.registry.url is the registry's own address, including its path, "
                           "and that the registry supports this request{}{}",
                           url, status, message.empty() ? "" : ". The server said: ", message));
}

Duration Failover::pause_after(int failures) const {
  return std::chrono::milliseconds(
      std::min(config_.settings.retry_wait_ms << std::min(failures, 20),
               config_.settings.retry_wait_max_ms));
}

Result<Failover::Plan> Failover::begin() {
  const MutexLock lock(mutex_);
  if (outage_.ok()) {
    return Plan{.first = preferred_};
  }
  if (is_probing_ || clock_.monotonic() < next_probe_) {
    return outage_.error();
  }
  is_probing_ = true;
  return Plan{.first = preferred_, .is_probe = true};
}

void Failover::end(const Plan& plan, const Status& outcome) {
  const MutexLock lock(mutex_);
  preferred_ = plan.first;
  is_probing_ = is_probing_ && !plan.is_probe;
  outage_ = outcome;
  if (outcome.ok()) {
    recovered_.notify_all();
  }
  next_probe_ = clock_.monotonic() + pause_after(failed_calls_);
  failed_calls_ = outcome.ok() ? 0 : std::min(failed_calls_ + 1, 20);
}

void Failover::await_recovery(Duration timeout) {
  const MutexLock lock(mutex_);
  recovered_.wait_for(mutex_, timeout);
}

Result<Reply> Failover::attempt(const Address& address, const Request& request, Duration timeout) {
  Result<Response> response = http_.send(address, request, timeout);
  if (!response.ok()) {
    return std::move(response).error().with_context(
        fmt::format("no response from the schema registry at {}", address.url));
  }
  Reply reply{.url = address.url, .status = response->status, .body = std::move(response->body)};
  if (reply.is_success()) {
    return reply;
  }
  const auto error = nlohmann::json::parse(reply.body, nullptr, /*allow_exceptions=*/false);
  const auto code = error.find("error_code");
  const auto message = error.find("message");
  if (code != error.end() && code->is_number_integer()) {
    reply.error_code = code->get<int>();
    if (message != error.end() && message->is_string()) {
      reply.message = config_.sanitized(message->get<std::string>());
    }
  }
  if (is_temporary_status(reply.status)) {
    return reply.to_status().error();
  }
  return reply;
}

// Leaves the URL with which the next request starts in `plan`.
Result<Reply> Failover::try_each_url(const Request& request, Plan& plan, MonotonicTime deadline) {
  const Duration timeout = std::chrono::milliseconds(config_.settings.request_timeout_ms);
  std::optional<Result<Reply>> best;
  for (std::size_t tried = 0; tried < config_.addresses.size(); ++tried) {
    const Duration left = deadline - system_clock().monotonic();
    if (best && left <= Duration::zero()) {
      break;
    }
    Result<Reply> reply = attempt(config_.addresses[plan.first], request, std::min(timeout, left));
    if (reply.ok() && is_final_reply(*reply)) {
      return reply;
    }
    plan.first = (plan.first + 1) % config_.addresses.size();
    if (!best || !best->ok()) {
      best.emplace(std::move(reply));
    }
  }
  return *std::move(best);
}

Result<Reply> Failover::send(const Request& request) {
  WEIR_TRY_ASSIGN(Plan plan, begin());
  // libcurl's timeouts follow the system's clock.
  const MonotonicTime deadline = system_clock().monotonic() +
                                 2 * std::chrono::milliseconds(config_.settings.request_timeout_ms);
  const std::int64_t retries = plan.is_probe ? 0 : config_.settings.retries;
  Result<Reply> reply = try_each_url(request, plan, deadline);
  for (int retry = 0; !reply.ok() && retry < retries; ++retry) {
    if (system_clock().monotonic() + pause_after(retry) >= deadline) {
      break;
    }
    await_recovery(pause_after(retry));
    reply = try_each_url(request, plan, deadline);
  }
  end(plan, reply.status());
  return reply;
}

}  // namespace weir::registry_client
