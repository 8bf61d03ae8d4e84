#include "log/s3/http_pool.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::log::s3 {

HttpPool::HttpPool(HttpOrigin origin)
    : origin_(std::move(origin)),
      connections_(
          {.proxy = origin_.proxy, .no_proxy = origin_.no_proxy, .ca_file = origin_.ca_file}) {}

Result<HttpResponse> HttpPool::send(const HttpRequest& request) {
  using http_client::Failure;
  constexpr std::chrono::milliseconds kCleanupTimeout{2000};
  const std::chrono::milliseconds timeout =
      request.is_cleanup ? std::min(origin_.timeout, kCleanupTimeout) : origin_.timeout;
  const std::string url = origin_.url();
  HttpResponse response =
      connections_.send(url, request, {.total = origin_.time_max, .without_progress = timeout});
  const auto failed = [&](Errc code, std::string_view next_step) {
    return Error(code, fmt::format("{}: {}; {}", url, response.cause, next_step));
  };
  switch (response.failure) {
    case Failure::kNone:
      return response;
    case Failure::kNoResources:
      return failed(Errc::kUnavailable, "check the limits on memory and open files");
    case Failure::kMalformedUrl:
      return failed(Errc::kInvalidConfig, "check the endpoint");
    case Failure::kUnreachable:
      return failed(Errc::kUnavailable, "check the endpoint and that the server is running");
    case Failure::kTlsHandshake:
      return failed(Errc::kUnavailable, "check that the endpoint uses TLS");
    case Failure::kUntrustedServer:
      return failed(Errc::kInvalidConfig,
                    "name the server's CA with ca_file in the URL or with AWS_CA_BUNDLE");
    case Failure::kTooLong:
      return Error(Errc::kUnsupported,
                   "the response is longer than expected; check that the store supports Range");
    case Failure::kCancelled:
      return Error(Errc::kClosed, "the store is closed");
    case Failure::kStalled:
      return Error(Errc::kTimedOut,
                   fmt::format("{} did not respond for {} ms; check the server and the network",
                               url, timeout.count()));
    case Failure::kNotRepeated:
      return Error(Errc::kTimedOut, fmt::format("{} closed the connection; try again", url));
    default:
      return failed(Errc::kTimedOut, "check the server and the network");
  }
}

}  // namespace weir::log::s3
