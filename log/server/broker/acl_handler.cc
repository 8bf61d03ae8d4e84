#include "log/server/broker/acl_handler.h"

#include "log/server/broker/async_reply.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <tuple>

namespace weir::log::broker {
namespace {

constexpr std::int8_t kAnyValue = 1;      // in every numeric field of a filter
constexpr std::int8_t kMatchPattern = 2;  // every pattern that covers the name
constexpr std::int8_t kLastResourceType = 7;
constexpr std::int8_t kLastOperation = 15;
// Each filter is compared with every ACL. A request with more filters is refused.
constexpr std::size_t kAclFiltersMax = 1000;

template <class Filter>
Outcome check_acl_filter(const Filter& filter) {
  if (std::min({filter.resource_type_filter, filter.pattern_type_filter, filter.operation,
                filter.permission_type}) < kAnyValue) {
    return {error::kInvalidRequest, "the ACL filter has an unknown type, operation or permission"};
  }
  return {};
}

template <class Filter>
bool acl_matches(const Filter& filter, const Acl& acl) {
  const auto number = [](std::int8_t wanted, std::int8_t value) {
    return wanted == kAnyValue || wanted == value;
  };
  const auto text = [](const std::optional<std::string>& wanted, const std::string& value) {
    return !wanted || *wanted == value;
  };
  const bool has_resource =
      filter.pattern_type_filter == kMatchPattern
          ? !filter.resource_name_filter || acl_covers(acl, *filter.resource_name_filter)
          : number(filter.pattern_type_filter, acl.pattern_type) &&
                text(filter.resource_name_filter, acl.resource_name);
  return has_resource && number(filter.resource_type_filter, acl.resource_type) &&
         text(filter.principal_filter, acl.principal) && text(filter.host_filter, acl.host) &&
         number(filter.operation, acl.operation) &&
         number(filter.permission_type, acl.permission_type);
}

Outcome check_new_acl(const Acl& acl) {
  const auto within = [](std::int8_t value, std::int8_t low, std::int8_t high) {
    return value >= low && value <= high;
  };
  if (!within(acl.resource_type, static_cast<std::int8_t>(ResourceType::kTopic),
              kLastResourceType) ||
      !within(acl.pattern_type, kLiteralPattern, kPrefixedPattern) ||
      !within(acl.operation, static_cast<std::int8_t>(Operation::kAll), kLastOperation) ||
      !within(acl.permission_type, kDenyPermission, kAllowPermission)) {
    return {error::kInvalidRequest,
            "an ACL needs a specific resource type, pattern type, operation and permission"};
  }
  if (acl.resource_name.empty() || acl.host.empty()) {
    return {error::kInvalidRequest, "an ACL needs a resource name and a host; use * for all"};
  }
  if (acl.resource_type == static_cast<std::int8_t>(ResourceType::kCluster) &&
      acl.resource_name != kClusterName) {
    return {error::kInvalidRequest, "the name of the cluster resource must be kafka-cluster"};
  }
  if (acl.principal.find(':') == std::string::npos) {
    return {error::kInvalidRequest, "a principal needs a type, as in User:alice"};
  }
  return {};
}

}  // namespace

Outcome AclHandler::check_access(Operation operation, const Call& call) const {
  if (!options_.authorizes) {
    return {error::kSecurityDisabled, "this server does not enforce ACLs; enable its authorizer"};
  }
  if (!mode_.has_caught_up()) {
    return catching_up();
  }
  return {call.access.allows_cluster(operation) ? error::kNone
                                                : error::kClusterAuthorizationFailed};
}

protocol::DescribeAclsResponse AclHandler::describe(const protocol::DescribeAclsRequest& request,
                                                    Call& call) const {
  protocol::DescribeAclsResponse response;
  const Outcome access = check_access(Operation::kDescribe, call);
  (access.ok() ? check_acl_filter(request) : Outcome(access)).store_in(response);
  if (response.error_code != error::kNone) {
    return response;
  }
  std::map<std::tuple<std::int8_t, std::string, std::int8_t>, std::size_t> positions;
  const auto acls = directory_.acls();
  for (const Acl& acl : *acls) {
    if (!acl_matches(request, acl)) {
      continue;
    }
    const auto [position, is_new] = positions.try_emplace(
        {acl.resource_type, acl.resource_name, acl.pattern_type}, response.resources.size());
    if (is_new) {
      response.resources.push_back({acl.resource_type, acl.resource_name, acl.pattern_type, {}});
    }
    response.resources[position->second].acls.push_back(
        {acl.principal, acl.host, acl.operation, acl.permission_type});
  }
  return response;
}

void AclHandler::create(const protocol::CreateAclsRequest& request, Call& call) const {
  AsyncReply<protocol::CreateAclsResponse> reply(call);
  protocol::CreateAclsResponse& response = reply.response();
  const Outcome access = check_access(Operation::kAlter, call);
  std::vector<Acl> valid;
  for (const auto& given : request.creations) {
    Acl acl{given.resource_type, given.resource_name, given.resource_pattern_type, given.principal,
            given.host,          given.operation,     given.permission_type};
    (access.ok() ? check_new_acl(acl) : Outcome(access)).store_in(response.results.emplace_back());
    if (response.results.back().error_code == error::kNone) {
      valid.push_back(std::move(acl));
    }
  }
  const auto on_stored = [&response](const Outcome& stored) {
    for (auto& result : response.results) {
      if (result.error_code == error::kNone) {
        Outcome(stored).store_in(result);
      }
    }
  };
  if (!valid.empty()) {
    mode_.create_acls(valid, reply.expect<Outcome>(on_stored));
  }
  reply.send();
}

void AclHandler::remove(const protocol::DeleteAclsRequest& request, Call& call) const {
  AsyncReply<protocol::DeleteAclsResponse> reply(call);
  auto& results = reply.response().filter_results;
  results.reserve(request.filters.size());
  Outcome access = check_access(Operation::kAlter, call);
  if (access.ok() && request.filters.size() > kAclFiltersMax) {
    access = {error::kInvalidRequest, fmt::format("send at most {} filters", kAclFiltersMax)};
  }
  const auto acls = directory_.acls();
  std::vector<bool> is_matched(access.ok() ? acls->size() : 0);  // by an earlier filter
  std::vector<Acl> matching;
  for (const auto& filter : request.filters) {
    auto& result = results.emplace_back();
    (access.ok() ? check_acl_filter(filter) : Outcome(access)).store_in(result);
    for (std::size_t i = 0; result.error_code == error::kNone && i < acls->size(); ++i) {
      if (const Acl& acl = (*acls)[i]; !is_matched[i] && acl_matches(filter, acl)) {
        is_matched[i] = true;
        matching.push_back(acl);
        result.matching_acls.push_back({error::kNone, std::nullopt, acl.resource_type,
                                        acl.resource_name, acl.pattern_type, acl.principal,
                                        acl.host, acl.operation, acl.permission_type});
      }
    }
  }
  const auto on_deleted = [&results](const Outcome& deleted) {
    for (auto& result : results) {
      if (!deleted.ok() && result.error_code == error::kNone) {
        result.matching_acls.clear();
        Outcome(deleted).store_in(result);
      }
    }
  };
  if (!matching.empty()) {
    mode_.delete_acls(matching, reply.expect<Outcome>(on_deleted));
  }
  reply.send();
}

}  // namespace weir::log::broker
