#include "apps/lib/report/application_members.h"

#include <weir/operators/internal/member_claims.h>
#include <weir/runtime/http_endpoint.h>
#include <weir/runtime/internal/member_hosts.h>

#include <fmt/format.h>

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <set>
#include <sys/socket.h>

namespace weir::report {
namespace {

// The canonical text of a numeric address.
std::optional<std::string> numeric_host(const std::string& host) {
  std::array<unsigned char, sizeof(in6_addr)> bytes{};
  std::array<char, INET6_ADDRSTRLEN> text{};
  for (const int family : {AF_INET, AF_INET6}) {
    if (inet_pton(family, host.c_str(), bytes.data()) == 1 &&
        inet_ntop(family, bytes.data(), text.data(), text.size()) != nullptr) {
      const std::string_view canonical(text.data());
      const bool is_mapped =
          canonical.starts_with("::ffff:") && canonical.find('.') != std::string_view::npos;
      return std::string(is_mapped ? canonical.substr(canonical.rfind(':') + 1) : canonical);
    }
  }
  return std::nullopt;
}

bool is_loopback_host(const std::string& numeric) {
  return numeric.starts_with("127.") || numeric == "::1";
}

// The client id of a session processor is GROUP/process/ID.
InstanceInfo instance_of_member(const std::string& application_id,
                                const GroupMemberDescription& member) {
  const std::string prefix = application_id + "/process/";
  const std::string& client = member.client_id;
  if (client.starts_with(prefix) && Uuid::parse(client.substr(prefix.size())).ok()) {
    return {client.substr(prefix.size()), {}, false};
  }
  return instance_of_client(application_id, client)
      .value_or(InstanceInfo{member.member_id, {}, false});
}

// Pages on all addresses of a machine are also on the one from which it reaches the log.
std::string announced_server(const internal::ApplicationRuns& runs, const std::string& instance) {
  const auto run = runs.instances.find(instance);
  const std::string address = run == runs.instances.end() ? "" : run->second.address;
  const bool is_wildcard = address.starts_with("0.0.0.0:") || address.starts_with("[::]:");
  return is_wildcard ? "any" + address.substr(address.rfind(':')) : address;
}

// If so, only the instances themselves can tell which tasks they run.
bool is_divided_by_claims(const std::string& application_id, const GroupDescription& group) {
  std::set<std::string> instances;
  for (const GroupMemberDescription& member : group.members) {
    if (!internal::makes_claims(member.client_id)) {
      return false;
    }
    instances.insert(instance_of_member(application_id, member).id);
  }
  return instances.size() > 1;
}

}  // namespace

std::optional<std::string> member_address(std::string_view server, std::string_view member_host) {
  const Result<HttpEndpointOptions> claimed = HttpEndpointOptions::parse(server);
  // Kafka reports "/ADDRESS" or "NAME/ADDRESS". The two names are members on the log's own machine.
  const bool is_here =
      member_host == weir::internal::kInProcessHost || member_host == weir::internal::kAttachedHost;
  std::optional<std::string> host =
      is_here ? "127.0.0.1"
              : numeric_host(std::string(member_host.substr(member_host.rfind('/') + 1)));
  if (!claimed.ok() || claimed->port == 0 || !host.has_value()) {
    return std::nullopt;
  }
  if (const std::optional<std::string> numeric = numeric_host(claimed->host)) {
    if (*numeric != *host && !(is_loopback_host(*numeric) && is_loopback_host(*host))) {
      return std::nullopt;
    }
    host = numeric;
  }
  const bool is_v6 = host->find(':') != std::string::npos;
  return fmt::format("{}{}{}:{}", is_v6 ? "[" : "", *host, is_v6 ? "]" : "", claimed->port);
}

Result<std::vector<ApplicationInstance>> group_instances(Admin& admin,
                                                         const std::string& application_id,
                                                         const std::vector<std::string>& groups,
                                                         const internal::ApplicationRuns& runs) {
  std::vector<ApplicationInstance> instances;
  for (const std::string& group : groups) {
    const Result<GroupDescription> found = admin.describe_group(group);
    if (!found.ok() && found.error().code() != Errc::kNotFound &&
        found.error().code() != Errc::kUnsupported) {
      return found.error();
    }
    const bool has_claims = found.ok() && is_divided_by_claims(application_id, *found);
    for (std::size_t i = 0; found.ok() && i < found->members.size(); ++i) {
      const GroupMemberDescription& member = found->members[i];
      const InstanceInfo named = instance_of_member(application_id, member);
      auto instance = std::ranges::find(instances, named.id, &ApplicationInstance::id);
      if (instance == instances.end()) {
        const std::optional<std::string> recorded =
            member_address(announced_server(runs, named.id), member.host);
        instance = instances.insert(
            instance,
            {.id = named.id,
             .server = named.server,
             .address = recorded.value_or(member_address(named.server, member.host).value_or("")),
             .recorded_address = recorded.value_or("")});
      }
      if (!has_claims) {
        instance->partitions.insert(member.partitions.begin(), member.partitions.end());
      }
      instance->member_ids.insert(fmt::format("{}/{}", group, member.member_id));
    }
  }
  return instances;
}

}  // namespace weir::report
