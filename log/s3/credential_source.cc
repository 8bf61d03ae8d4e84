#include "log/s3/credential_source.h"

#include "log/s3/aws_endpoints.h"

#include <weir/runtime/internal/text.h>

#include <fmt/format.h>

#include <algorithm>
#include <arpa/inet.h>
#include <array>

namespace weir::log::s3 {
namespace {

// Off EC2 nothing answers, and a user without credentials waits this long for the error.
constexpr std::chrono::milliseconds kInstanceTimeout{2000};

bool has_keys(const Credentials& keys) {
  return !keys.access_key.empty() || !keys.secret_key.empty();
}

Result<CredentialSource> keys_source(Credentials keys, std::string name) {
  WEIR_TRY(check_credentials(keys, name));
  return CredentialSource{
      .kind = CredentialSource::Kind::kKeys, .name = std::move(name), .keys = std::move(keys)};
}

Error unsupported_profile(const AwsProfile& profile, std::string_view key) {
  return {Errc::kInvalidConfig,
          fmt::format("the AWS profile \"{0}\" uses {1}, which Weir does not support; use another "
                      "profile with `credential_process = aws configure export-credentials "
                      "--profile {0} --format process`",
                      profile.name, key)};
}

std::string web_identity_setting(const ObjectStoreOptions& options, const AwsProfile& profile,
                                 const std::string& name, const std::string& key) {
  return first_of({profile.was_requested ? "" : variable(options, name), profile.value(key)});
}

Result<CredentialSource> web_identity_source(const ObjectStoreOptions& options,
                                             const AwsProfile& profile, const std::string& region,
                                             const std::string& token_file) {
  const std::string role = web_identity_setting(options, profile, "AWS_ROLE_ARN", "role_arn");
  if (role.empty()) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("the web identity token {} has no role; set AWS_ROLE_ARN, or role_arn "
                             "in the profile",
                             token_file));
  }
  Result<HttpOrigin> sts =
      origin_of_endpoint(first_of({configured_endpoint(AwsService::kSts, options, profile),
                                   regional_endpoint(AwsService::kSts, region, options, profile)}),
                         options);
  if (!sts.ok()) {
    return std::move(sts).error().with_context("STS");
  }
  return CredentialSource{.kind = CredentialSource::Kind::kWebIdentity,
                          .name = "the web identity role " + role,
                          .origin = *std::move(sts),
                          .token_file = token_file,
                          .role_arn = role,
                          .session_name = web_identity_setting(
                              options, profile, "AWS_ROLE_SESSION_NAME", "role_session_name")};
}

// Whether the authorization token may be sent there without TLS: to loopback, ECS or EKS.
bool is_container_host(std::string_view host_and_port) {
  constexpr std::array<std::string_view, 5> kHosts = {"localhost", "[::1]", "169.254.170.2",
                                                      "169.254.170.23", "[fd00:ec2::23]"};
  const std::string host(host_and_port.substr(
      0, host_and_port.ends_with(']') ? host_and_port.size() : host_and_port.rfind(':')));
  in_addr address{};
  return std::ranges::find(kHosts, host) != kHosts.end() ||
         (host.starts_with("127.") && ::inet_pton(AF_INET, host.c_str(), &address) == 1);
}

// Neither this nor the instance metadata service is reached through a proxy.
Result<CredentialSource> container_source(const ObjectStoreOptions& options,
                                          const std::string& relative, const std::string& full) {
  if (!relative.empty() && !relative.starts_with('/')) {
    return Error(Errc::kInvalidConfig,
                 "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI must start with a slash");
  }
  const std::string url = relative.empty() ? full : "http://169.254.170.2" + relative;
  const std::size_t path = std::min(url.size(), url.find_first_of("/?", url.find("://") + 3));
  std::optional<HttpOrigin> origin = parse_origin(url.substr(0, path));
  if (!origin || (origin->scheme == "http" && !is_container_host(origin->host))) {
    return Error(Errc::kInvalidConfig,
                 "AWS_CONTAINER_CREDENTIALS_FULL_URI must be an https:// URL, or an http:// URL of "
                 "a loopback address or of the ECS or EKS agent");
  }
  return CredentialSource{
      .kind = CredentialSource::Kind::kContainer,
      .name = "the container's role",
      .origin = *std::move(origin),
      .target = url.substr(path),
      .token = variable(options, "AWS_CONTAINER_AUTHORIZATION_TOKEN"),
      .token_file = variable(options, "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE")};
}

Result<CredentialSource> instance_source(const ObjectStoreOptions& options,
                                         const AwsProfile& profile) {
  if (is_true(variable(options, "AWS_EC2_METADATA_DISABLED"))) {
    return no_credentials_found("AWS_EC2_METADATA_DISABLED is set");
  }
  const bool is_ipv6 = weir::internal::lower_case(first_of(
                           {variable(options, "AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE"),
                            profile.value("ec2_metadata_service_endpoint_mode")})) == "ipv6";
  std::optional<HttpOrigin> origin =
      parse_origin(first_of({variable(options, "AWS_EC2_METADATA_SERVICE_ENDPOINT"),
                             profile.value("ec2_metadata_service_endpoint"),
                             is_ipv6 ? "http://[fd00:ec2::254]" : "http://169.254.169.254"}));
  if (!origin) {
    return Error(Errc::kInvalidConfig,
                 "the endpoint of the instance metadata service must have the form "
                 "http://HOST[:PORT]; correct AWS_EC2_METADATA_SERVICE_ENDPOINT or the profile");
  }
  return CredentialSource{.kind = CredentialSource::Kind::kInstance,
                          .name = "the instance's role",
                          .origin = *std::move(origin)};
}

Result<CredentialSource> first_source(const ObjectStoreOptions& options, const AwsProfile& profile,
                                      const std::string& region) {
  const auto env = [&options](const std::string& name) { return variable(options, name); };
  Credentials keys{env("AWS_ACCESS_KEY_ID"), env("AWS_SECRET_ACCESS_KEY"),
                   env("AWS_SESSION_TOKEN")};
  if (!profile.was_requested && has_keys(keys)) {
    return keys_source(std::move(keys), "the environment");
  }
  // What Weir cannot do is refused, because a later source would be another identity.
  if (!profile.value("role_arn").empty() && profile.value("web_identity_token_file").empty()) {
    return unsupported_profile(profile, "role_arn without web_identity_token_file");
  }
  const std::string token_file = web_identity_setting(
      options, profile, "AWS_WEB_IDENTITY_TOKEN_FILE", "web_identity_token_file");
  if (!token_file.empty()) {
    return web_identity_source(options, profile, region, token_file);
  }
  const std::string name = fmt::format("the AWS profile \"{}\"", profile.name);
  keys = {profile.value("aws_access_key_id"), profile.value("aws_secret_access_key"),
          profile.value("aws_session_token")};
  if (has_keys(keys)) {
    return keys_source(std::move(keys), name);
  }
  if (std::string command = profile.value("credential_process"); !command.empty()) {
    return CredentialSource{.kind = CredentialSource::Kind::kProcess,
                            .name = "the credential_process of " + name,
                            .command = std::move(command)};
  }
  for (const char* key : {"sso_session", "sso_start_url", "login_session"}) {
    if (!profile.value(key).empty()) {
      return unsupported_profile(profile, key);
    }
  }
  const std::string relative = env("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
  const std::string full = env("AWS_CONTAINER_CREDENTIALS_FULL_URI");
  return relative.empty() && full.empty() ? instance_source(options, profile)
                                          : container_source(options, relative, full);
}

}  // namespace

Result<CredentialSource> choose_credential_source(const ObjectStoreOptions& options,
                                                  const AwsProfile& profile,
                                                  const std::string& region,
                                                  const HttpOrigin& bucket) {
  WEIR_TRY_ASSIGN(CredentialSource source, first_source(options, profile, region));
  source.origin.ca_file = bucket.ca_file;
  source.origin.timeout = source.kind == CredentialSource::Kind::kInstance
                              ? std::min(bucket.timeout, kInstanceTimeout)
                              : bucket.timeout;
  source.origin.time_max = source.origin.timeout;
  return source;
}

Status check_credentials(const Credentials& credentials, std::string_view source_name) {
  if (credentials.access_key.empty() || credentials.secret_key.empty()) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("{} has only one of the access key id and the secret access key; set "
                             "both",
                             source_name));
  }
  const auto is_visible = [](char c) { return c > ' ' && c < 0x7f; };
  if (!std::ranges::all_of(credentials.access_key + credentials.session_token, is_visible)) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("the access key id or the session token in {} contains a space or a "
                             "line break; remove it",
                             source_name));
  }
  return {};
}

Error no_credentials_found(std::string_view cause) {
  return {Errc::kInvalidConfig,
          fmt::format("no credentials were found in the environment, the AWS profile or the "
                      "instance metadata ({}); set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, "
                      "add keys to ~/.aws/credentials, or give the machine a role",
                      cause)};
}

}  // namespace weir::log::s3
