#include "log/s3/s3_client.h"

#include "log/format/record/sha256.h"
#include "log/s3/s3_errors.h"

#include <weir/runtime/retry_policy.h>

#include <fmt/format.h>

namespace weir::log::s3 {
namespace {

Fields content_headers_of(const S3Request& request) {
  Fields headers = request.headers;
  headers["x-amz-content-sha256"] = sha256_hex(request.body);
  if (request.method == "PUT" || request.method == "POST") {
    headers.try_emplace("content-type", "application/octet-stream");
  }
  // Not every store checks the SHA-256.
  if (std::string md5 = request.method == "PUT" ? md5_base64(request.body) : ""; !md5.empty()) {
    headers["content-md5"] = std::move(md5);
  }
  return headers;
}

}  // namespace

S3Client::S3Client(S3Config config, ObjectStoreOptions options)
    : config_(std::move(config)),
      options_(std::move(options)),
      pool_(config_.origin),
      credentials_(config_, options_),
      rng_(entropy_seed()) {}

Result<S3Response> S3Client::call(const S3Request& request) {
  const Fields headers = content_headers_of(request);
  const MonotonicTime start = system_clock().monotonic();
  bool is_uncertain = false;
  for (int attempts = 1;; ++attempts) {
    const Result<Credentials> credentials = credentials_.get();
    Result<HttpResponse> response =
        credentials.ok() ? attempt(request, headers, *credentials) : credentials.error();
    if (response.ok()) {
      return S3Response{*std::move(response), is_uncertain};
    }
    Error error = std::move(response).error();
    is_uncertain = is_uncertain || error.code() == Errc::kTimedOut;
    const bool has_time =
        attempts == 1 || system_clock().monotonic() - start < config_.origin.timeout;
    // STS also refuses a valid token at times, with InvalidIdentityToken. If that lasts, the error
    // remains a refusal, for which no caller waits.
    const bool is_from_sts = config_.credentials.kind == CredentialSource::Kind::kWebIdentity;
    const bool may_pass = is_retriable(error.code()) ||
                          (error.code() == Errc::kUnauthorized &&
                           (credentials.ok() ? credentials_.replace(*credentials) : is_from_sts));
    if (may_pass && has_time && attempts < config_.attempts && !request.is_cleanup) {
      pool_.pause(backoff(attempts));
      continue;
    }
    if (is_uncertain && (error.code() == Errc::kExists || error.code() == Errc::kFenced)) {
      error = Error(Errc::kTimedOut,
                    "the reply was lost and the object has changed, possibly by this write; "
                    "read it again");
    }
    return std::move(error).with_context(fmt::format("{} {}{}{}", request.method, config_.url,
                                                     request.key.empty() ? "" : "/", request.key));
  }
}

Result<HttpResponse> S3Client::attempt(const S3Request& request, const Fields& content_headers,
                                       const Credentials& credentials) {
  std::string path = config_.bucket_path;
  if (!request.key.empty() || path.empty()) {
    path += '/';
    path += request.key.empty() ? "" : encode_path(config_.prefix + request.key);
  }
  const std::string query = encode_query(request.query);
  HttpRequest http{.method = request.method,
                   .target = query.empty() ? path : fmt::format("{}?{}", path, query),
                   .headers = content_headers,
                   .body = request.body,
                   .buffers = request.buffers,
                   .is_cleanup = request.is_cleanup};
  http.headers["host"] = config_.origin.host;
  http.headers["x-amz-date"] = amz_date(options_.clock->now());
  if (!credentials.session_token.empty()) {
    http.headers["x-amz-security-token"] = credentials.session_token;
  }
  if (!credentials.access_key.empty()) {
    std::string signature =
        authorization({request.method, path, query, http.headers}, credentials, config_.region);
    http.headers["authorization"] = std::move(signature);
  }
  WEIR_TRY_ASSIGN(HttpResponse response, pool_.send(http));
  WEIR_TRY(check_response(request, response, config_, credentials));
  return response;
}

void S3Client::cancel() {
  credentials_.cancel();
  pool_.cancel();
}

Duration S3Client::backoff(int failures) {
  const RetryPolicy policy{.backoff_base = std::chrono::milliseconds(100),
                           .backoff_max = std::chrono::seconds(2)};
  const MutexLock lock(mutex_);
  return policy.backoff(static_cast<std::uint32_t>(failures), rng_);
}

}  // namespace weir::log::s3
