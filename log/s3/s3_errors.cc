#include "log/s3/s3_errors.h"

#include "log/s3/xml_element.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace weir::log::s3 {
namespace {

struct KnownCode {
  std::string_view name;
  Errc code;
  std::string_view advice;
};

constexpr std::string_view kTryAgain = "try again later";
constexpr std::array kKnownCodes = {
    KnownCode{"NoSuchBucket", Errc::kInvalidConfig, "create the bucket or correct the URL"},
    KnownCode{"InvalidBucketName", Errc::kInvalidConfig, "correct the URL"},
    KnownCode{"InvalidAccessKeyId", Errc::kUnauthorized, "check the access key id"},
    KnownCode{"SignatureDoesNotMatch", Errc::kUnauthorized, "check the secret access key"},
    KnownCode{"RequestTimeTooSkewed", Errc::kUnauthorized, "correct the clock of this machine"},
    KnownCode{"ExpiredToken", Errc::kUnauthorized, "renew the session token"},
    KnownCode{"TokenRefreshRequired", Errc::kUnauthorized, "renew the session token"},
    KnownCode{"InvalidToken", Errc::kUnauthorized, "check the session token"},
    KnownCode{"InvalidTokenId", Errc::kUnauthorized, "check the session token"},
    KnownCode{"NoSuchUpload", Errc::kTimedOut, "repeat the upload"},
    KnownCode{"RequestTimeout", Errc::kUnavailable, kTryAgain},
    KnownCode{"IncompleteBody", Errc::kUnavailable, kTryAgain},
    KnownCode{"BadDigest", Errc::kUnavailable, "the bytes were damaged in transit; try again"},
    KnownCode{"XAmzContentSHA256Mismatch", Errc::kUnavailable,
              "the bytes were damaged in transit; try again"},
    KnownCode{"ConditionalRequestConflict", Errc::kUnavailable, kTryAgain},
    KnownCode{"OperationAborted", Errc::kUnavailable, kTryAgain},
    KnownCode{"TemporaryRedirect", Errc::kUnavailable,
              "try again later, or use the endpoint of the bucket's region"},
    KnownCode{"IllegalLocationConstraintException", Errc::kInvalidConfig,
              "set the region to that of the bucket with AWS_REGION or in the URL"},
    KnownCode{"InvalidObjectState", Errc::kInvalidConfig,
              "restore the object from its archive storage class"},
};

KnownCode classify_status(int status, bool is_s3_error) {
  if (status == 401 || status == 403) {
    return {"", Errc::kUnauthorized, "check the credentials and their permissions on the bucket"};
  }
  if (status == 501) {
    return {"", Errc::kUnsupported, "use a store that supports this request"};
  }
  if (status == 408 || status == 429) {
    return {"", Errc::kUnavailable, kTryAgain};
  }
  if (status >= 500 || status == 200) {
    return {"", Errc::kTimedOut, kTryAgain};
  }
  return {"", Errc::kInvalidConfig,
          is_s3_error
              ? "check the URL and the endpoint"
              : "check that the endpoint is an S3 server, and whether it uses http or https"};
}

bool may_be_wrong_region(int status, std::string_view code) {
  return status / 100 == 3 || code == "AuthorizationHeaderMalformed" ||
         code == "IllegalLocationConstraintException";
}

bool is_success_of(const S3Request& request, int status) {
  return status / 100 == 2 || (status == 416 && request.headers.contains("range"));
}

}  // namespace

std::string presentable(std::string text, const Credentials& credentials) {
  constexpr std::size_t kTextBytesMax = 300;
  for (const std::string& secret : {credentials.secret_key, credentials.session_token}) {
    for (std::size_t at = text.find(secret); !secret.empty() && at != std::string::npos;
         at = text.find(secret, at + 3)) {
      text.replace(at, secret.size(), "***");
    }
  }
  text.resize(std::min(text.size(), kTextBytesMax));
  std::ranges::replace_if(text, [](char c) { return static_cast<unsigned char>(c) < ' '; }, ' ');
  text.erase(text.find_last_not_of(". ") + 1);
  return text;
}

Status check_response(const S3Request& request, const HttpResponse& response,
                      const S3Config& config, const Credentials& credentials) {
  const int status = response.status;
  const bool is_success = is_success_of(request, status);
  // The completion of a multipart upload can fail after its status was sent.
  if (is_success && request.method != "POST") {
    return {};
  }
  const XmlElement body = parse_xml(response.body).value_or(XmlElement());
  const bool is_s3_error = body.name == "Error";
  if (is_success && body.name.empty() && request.query.contains("uploadId")) {
    return Error(Errc::kTimedOut, "the reply ended before the outcome of the upload; try again");
  }
  if (is_success && !is_s3_error) {
    return {};
  }
  const std::string code = body.text_of("Code");
  if (status == 412 && request.headers.contains("if-none-match")) {
    return Error(Errc::kExists, "the object exists");
  }
  if (status == 412 || (code == "NoSuchKey" && request.headers.contains("if-match"))) {
    return Error(Errc::kFenced, "the object was changed by another writer");
  }
  if (request.method == "DELETE" && (code == "NoSuchKey" || code == "NoSuchUpload")) {
    return {};
  }
  if (code == "NoSuchKey") {
    return Error(Errc::kNotFound, "the object does not exist");
  }
  const std::string cause = presentable(
      is_s3_error ? fmt::format("{} (HTTP {}): {}", code, status, body.text_of("Message"))
                  : fmt::format("{} answered HTTP {}", config.origin.url(), status),
      credentials);
  const std::string stated = response.header("x-amz-bucket-region");
  const std::string region = stated.empty() ? body.text_of("Region") : stated;
  if (!region.empty() && region != config.region && may_be_wrong_region(status, code)) {
    return Error(Errc::kInvalidConfig, fmt::format("{}; set the region to {} with AWS_REGION or in "
                                                   "the URL",
                                                   cause, presentable(region, credentials)));
  }
  const auto* known = std::ranges::find(kKnownCodes, code, &KnownCode::name);
  const KnownCode meaning =
      known != kKnownCodes.end() ? *known : classify_status(status, is_s3_error);
  return Error(meaning.code, fmt::format("{}; {}", cause, meaning.advice));
}

}  // namespace weir::log::s3
