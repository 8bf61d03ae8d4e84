#include "log/s3/credential_fetcher.h"

#include "log/s3/s3_errors.h"
#include "log/s3/xml_element.h"

#include <weir/runtime/internal/shell_command.h>
#include <weir/runtime/internal/text.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace weir::log::s3 {
namespace {

constexpr std::size_t kCredentialBytesMax = 64U << 10U;  // of a token or a reply
constexpr std::string_view kTokenBlanks = " \t\r\n";

bool is_transient_status(int status) {
  return status >= 500 || status == 408 || status == 429;
}

bool fits_in_header(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c >= ' ' && c < 0x7f; });
}

}  // namespace

Result<IssuedCredentials> CredentialFetcher::fetch() {
  Result<IssuedCredentials> fetched = IssuedCredentials();
  switch (source_.kind) {
    case CredentialSource::Kind::kAnonymous:
      break;
    case CredentialSource::Kind::kKeys:
      fetched = from_files();
      break;
    case CredentialSource::Kind::kProcess:
      fetched = from_process();
      break;
    case CredentialSource::Kind::kWebIdentity:
      fetched = from_web_identity();
      break;
    case CredentialSource::Kind::kContainer:
      fetched = from_container();
      break;
    case CredentialSource::Kind::kInstance:
      fetched = from_instance();
      // Nobody chose this source, so its failure usually means that there is none.
      if (!fetched.ok() && fetched.error().code() == Errc::kInvalidConfig) {
        return no_credentials_found(fetched.error().message());
      }
      break;
  }
  if (!fetched.ok()) {
    return std::move(fetched).error().with_context("cannot get credentials from " + source_.name);
  }
  return fetched;
}

void CredentialFetcher::cancel() {
  cancelled_ = true;
  pool_.cancel();
}

Result<IssuedCredentials> CredentialFetcher::from_files() const {
  WEIR_TRY_ASSIGN(const AwsProfile profile, AwsProfile::read(options_, config_.profile));
  WEIR_TRY_ASSIGN(CredentialSource now,
                  choose_credential_source(options_, profile, config_.region, config_.origin));
  if (now.kind != CredentialSource::Kind::kKeys) {
    return Error(Errc::kInvalidConfig, "its keys are gone; restore them, or restart the program");
  }
  return IssuedCredentials{std::move(now.keys)};
}

Result<IssuedCredentials> CredentialFetcher::from_process() const {
  WEIR_TRY_ASSIGN(const std::string output,
                  weir::internal::run_shell_command(source_.command, source_.origin.time_max,
                                                    "timeout_ms in the URL", cancelled_));
  return parse_process_credentials(output);
}

Result<IssuedCredentials> CredentialFetcher::from_web_identity() {
  WEIR_TRY_ASSIGN(const std::string token, read_token());
  const std::string session =
      first_of({source_.session_name, fmt::format("weir-{}", options_.clock->now())});
  const std::string form = encode_query({{"Action", "AssumeRoleWithWebIdentity"},
                                         {"Version", "2011-06-15"},
                                         {"RoleArn", source_.role_arn},
                                         {"RoleSessionName", session},
                                         {"WebIdentityToken", token}});
  WEIR_TRY_ASSIGN(const HttpResponse response,
                  send({.method = "POST",
                        .target = "/",
                        .headers = {{"content-type", "application/x-www-form-urlencoded"}},
                        .body = form}));
  if (response.status == 200) {
    return parse_web_identity_credentials(response.body);
  }
  const XmlElement document = parse_xml(response.body).value_or(XmlElement());
  const XmlElement& error = document.child("Error");
  const std::string code = error.text_of("Code");
  const std::string cause =
      presentable(fmt::format("{} answered HTTP {}{}{}: {}", source_.origin.url(), response.status,
                              code.empty() ? "" : ", ", code,
                              first_of({error.text_of("Message"), "not a reply of STS"})),
                  {"", "", token});
  if (is_transient_status(response.status) || code == "Throttling" ||
      code == "IDPCommunicationError") {
    return Error(Errc::kUnavailable, cause + "; try again later");
  }
  if (code.empty()) {
    return Error(Errc::kInvalidConfig, cause + "; name the server with AWS_ENDPOINT_URL_STS");
  }
  return Error(Errc::kUnauthorized,
               fmt::format("{}; check the token in {} and the trust policy of the role", cause,
                           source_.token_file));
}

Result<IssuedCredentials> CredentialFetcher::from_container() {
  WEIR_TRY_ASSIGN(const std::string token, read_token());
  HttpRequest request{.method = "GET", .target = source_.target};
  if (!token.empty()) {
    request.headers["authorization"] = token;
  }
  WEIR_TRY_ASSIGN(const HttpResponse response, send(std::move(request)));
  if (response.status == 200) {
    return parse_role_credentials(response.body);
  }
  // The agents explain a refusal in the body.
  const std::string cause =
      presentable(fmt::format("{} answered HTTP {} {}", source_.origin.url(), response.status,
                              response.status >= 400 ? response.body : ""),
                  {"", "", token});
  if (is_transient_status(response.status)) {
    return Error(Errc::kUnavailable, cause + "; try again later");
  }
  return Error(Errc::kUnauthorized,
               cause + "; check the AWS_CONTAINER_* variables and the role of the task or pod");
}

Result<IssuedCredentials> CredentialFetcher::from_instance() {
  WEIR_TRY_ASSIGN(const std::string token,
                  ask_instance({.method = "PUT",
                                .target = "/latest/api/token",
                                .headers = {{"x-aws-ec2-metadata-token-ttl-seconds", "60"}}},
                               "the service does not offer IMDSv2"));
  if (!fits_in_header(token)) {
    return Error(Errc::kInvalidConfig, source_.origin.url() + " did not return an IMDSv2 token");
  }
  HttpRequest request{.method = "GET",
                      .target = "/latest/meta-data/iam/security-credentials/",
                      .headers = {{"x-aws-ec2-metadata-token", token}}};
  constexpr std::string_view kNoRole = "the instance has no role";
  WEIR_TRY_ASSIGN(const std::string roles, ask_instance(request, kNoRole));
  // The name of a role has no character that is special in a path.
  const std::string role = roles.substr(0, roles.find_first_of(kTokenBlanks));
  if (role.empty()) {
    return Error(Errc::kInvalidConfig, std::string(kNoRole));
  }
  request.target += role;
  WEIR_TRY_ASSIGN(const std::string document, ask_instance(request, kNoRole));
  return parse_role_credentials(document);
}

Result<std::string> CredentialFetcher::ask_instance(const HttpRequest& request,
                                                    std::string_view meaning_of_404) {
  const Result<HttpResponse> response = send(request);
  if (!response.ok()) {
    // Without a service there is nothing to wait for.
    return response.error().code() == Errc::kUnavailable
               ? Error(Errc::kInvalidConfig,
                       fmt::format("{} did not answer; a container on EC2 needs a hop limit of 2",
                                   source_.origin.url()))
               : response.error();
  }
  if (response->status == 200) {
    return std::string(weir::internal::trimmed(response->body, kTokenBlanks));
  }
  if (response->status == 404) {
    return Error(Errc::kInvalidConfig, std::string(meaning_of_404));
  }
  return Error(
      is_transient_status(response->status) ? Errc::kUnavailable : Errc::kInvalidConfig,
      fmt::format("{} answered HTTP {}; check the instance's metadata options, or try again later",
                  source_.origin.url(), response->status));
}

// The file is read each time, because Kubernetes replaces the token in it.
Result<std::string> CredentialFetcher::read_token() const {
  const Result<std::string> text =
      source_.token_file.empty()
          ? Result<std::string>(source_.token)
          : read_file(*options_.files, source_.token_file, kCredentialBytesMax);
  if (!text.ok()) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("{}; check the token file", text.error().message()));
  }
  const std::string_view token = weir::internal::trimmed(*text, kTokenBlanks);
  if (!fits_in_header(token)) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("{} is not one line of ASCII text; correct it",
                             first_of({source_.token_file, "AWS_CONTAINER_AUTHORIZATION_TOKEN"})));
  }
  return std::string(token);
}

Result<HttpResponse> CredentialFetcher::send(HttpRequest request) {
  std::string body(kCredentialBytesMax, '\0');
  const std::array buffers = {std::span<char>(body)};
  request.buffers = buffers;
  Result<HttpResponse> response = pool_.send(request);
  if (response.ok() && response->buffered_bytes > 0) {
    response->body = body.substr(0, response->buffered_bytes);
  } else if (!response.ok() && response.error().code() == Errc::kUnsupported) {
    return Error(Errc::kInvalidConfig,
                 source_.origin.url() + " returned more than 64 KiB; check the endpoint");
  } else if (!response.ok() && response.error().code() == Errc::kTimedOut) {
    // To the store's caller, kTimedOut would mean that its write may have been applied.
    return Error(Errc::kUnavailable, response.error().message());
  }
  return response;
}

}  // namespace weir::log::s3
