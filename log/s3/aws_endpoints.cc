#include "log/s3/aws_endpoints.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace weir::log::s3 {
namespace {

struct AwsPartition {
  std::string_view region_prefix;
  std::string_view domain;
  std::string_view dual_stack_domain;  // S3 does not use it
};

constexpr std::array kAwsPartitions = {
    AwsPartition{"cn-", "amazonaws.com.cn", "api.amazonwebservices.com.cn"},
    AwsPartition{"eusc-", "amazonaws.eu", "api.amazonwebservices.eu"},
    AwsPartition{"us-iso-", "c2s.ic.gov", "api.aws.ic.gov"},
    AwsPartition{"us-isob-", "sc2s.sgov.gov", "api.aws.scloud"},
    AwsPartition{"us-isof-", "csp.hci.ic.gov", "api.aws.hci.ic.gov"},
    AwsPartition{"eu-isoe-", "cloud.adc-e.uk", "api.cloud-aws.adc-e.uk"},
    AwsPartition{"", "amazonaws.com", "api.aws"},
};

}  // namespace

std::string configured_endpoint(AwsService service, const ObjectStoreOptions& options,
                                const AwsProfile& profile) {
  if (is_true(first_of({variable(options, "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"),
                        profile.value("ignore_configured_endpoint_urls")}))) {
    return {};
  }
  const bool is_s3 = service == AwsService::kS3;
  return first_of({variable(options, is_s3 ? "AWS_ENDPOINT_URL_S3" : "AWS_ENDPOINT_URL_STS"),
                   variable(options, "AWS_ENDPOINT_URL"),
                   profile.value(is_s3 ? "s3.endpoint_url" : "sts.endpoint_url"),
                   profile.value("endpoint_url")});
}

std::string regional_endpoint(AwsService service, const std::string& region,
                              const ObjectStoreOptions& options, const AwsProfile& profile) {
  const bool is_s3 = service == AwsService::kS3;
  const bool is_fips = is_true(
      first_of({variable(options, "AWS_USE_FIPS_ENDPOINT"), profile.value("use_fips_endpoint")}));
  const bool is_dual_stack =
      is_true(first_of({variable(options, "AWS_USE_DUALSTACK_ENDPOINT"),
                        is_s3 ? profile.value("s3.use_dualstack_endpoint") : "",
                        profile.value("use_dualstack_endpoint")}));
  const AwsPartition& partition = *std::ranges::find_if(
      kAwsPartitions,
      [&region](const AwsPartition& one) { return region.starts_with(one.region_prefix); });
  if (is_s3) {
    return fmt::format("https://s3{}{}.{}.{}", is_fips ? "-fips" : "",
                       is_dual_stack ? ".dualstack" : "", region, partition.domain);
  }
  // In GovCloud, the ordinary endpoint of STS is the FIPS endpoint.
  const bool has_suffix = is_fips && (is_dual_stack || !region.starts_with("us-gov-"));
  return fmt::format("https://sts{}.{}.{}", has_suffix ? "-fips" : "", region,
                     is_dual_stack ? partition.dual_stack_domain : partition.domain);
}

Result<HttpOrigin> origin_of_endpoint(std::string_view endpoint,
                                      const ObjectStoreOptions& options) {
  std::optional<HttpOrigin> origin = parse_origin(endpoint);
  if (!origin) {
    return Error(Errc::kInvalidConfig,
                 "the endpoint must have the form https://HOST[:PORT] or http://HOST[:PORT], "
                 "without a path or credentials");
  }
  const auto env = [&options](const std::string& name) { return variable(options, name); };
  origin->proxy = origin->scheme == "https" ? first_of({env("https_proxy"), env("HTTPS_PROXY")})
                                            : first_of({env("http_proxy"), env("HTTP_PROXY")});
  origin->no_proxy = first_of({env("no_proxy"), env("NO_PROXY")});
  return *std::move(origin);
}

}  // namespace weir::log::s3
