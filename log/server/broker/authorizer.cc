#include "log/server/broker/authorizer.h"

#include "log/directory/log_directory.h"

#include <algorithm>
#include <vector>

namespace weir::log::broker {
namespace {

// Only an ACL that allows implies other operations.
bool acl_names_operation(const Acl& acl, Operation asked) {
  const auto named = static_cast<Operation>(acl.operation);
  if (named == asked || named == Operation::kAll) {
    return true;
  }
  if (acl.permission_type != kAllowPermission) {
    return false;
  }
  if (asked == Operation::kDescribe) {
    return named == Operation::kRead || named == Operation::kWrite || named == Operation::kDelete ||
           named == Operation::kAlter;
  }
  return asked == Operation::kDescribeConfigs && named == Operation::kAlterConfigs;
}

std::vector<Operation> operations_on(ResourceType type) {
  using enum Operation;
  switch (type) {
    case ResourceType::kTopic:
      return {kRead, kWrite, kCreate, kDelete, kAlter, kDescribe, kDescribeConfigs, kAlterConfigs};
    case ResourceType::kGroup:
      return {kRead, kDelete, kDescribe, kDescribeConfigs, kAlterConfigs};
    case ResourceType::kCluster:
      return {kCreate,          kAlter,        kDescribe,       kClusterAction,
              kDescribeConfigs, kAlterConfigs, kIdempotentWrite};
    case ResourceType::kTransactionalId:
      break;
  }
  return {kWrite, kDescribe};
}

}  // namespace

bool acl_covers(const Acl& acl, std::string_view name) {
  return acl.pattern_type == kPrefixedPattern
             ? name.starts_with(acl.resource_name)
             : acl.resource_name == name || acl.resource_name == "*";
}

Authorizer::Authorizer(const LogDirectory& directory, const BrokerOptions& options,
                       const ClientInfo& client)
    : directory_(directory),
      client_(client),
      is_exempt_(!options.authorizes || client.is_attached ||
                 std::ranges::count(options.super_users, client.principal) > 0),
      allows_without_acl_(options.allows_without_acl) {}

bool Authorizer::is_about_client(const Acl& acl) const {
  return (acl.principal == client_.principal || acl.principal == "User:*") &&
         (acl.host == client_.host || acl.host == "*");
}

bool Authorizer::allows(Operation operation, ResourceType type, std::string_view name) const {
  if (is_exempt_) {
    return true;
  }
  bool has_acl = false;
  bool is_allowed = false;
  const auto acls = directory_.acls();
  for (const Acl& acl : *acls) {
    if (acl.resource_type != static_cast<std::int8_t>(type) || !acl_covers(acl, name)) {
      continue;
    }
    has_acl = true;
    if (is_about_client(acl) && acl_names_operation(acl, operation)) {
      if (acl.permission_type != kAllowPermission) {
        return false;
      }
      is_allowed = true;
    }
  }
  return is_allowed || (!has_acl && allows_without_acl_);
}

bool Authorizer::allows_writing_any_topic() const {
  // No topic has the empty name, so only wildcards and the default decide about it.
  if (allows_topic(Operation::kWrite, "")) {
    return true;
  }
  const auto acls = directory_.acls();
  return std::ranges::any_of(*acls, [this](const Acl& acl) {
    return acl.resource_type == static_cast<std::int8_t>(ResourceType::kTopic) &&
           is_about_client(acl) && allows_topic(Operation::kWrite, acl.resource_name);
  });
}

std::int32_t Authorizer::allowed_operations(ResourceType type, std::string_view name) const {
  std::uint32_t bits = 0;
  for (const Operation operation : operations_on(type)) {
    bits |= allows(operation, type, name) ? 1U << static_cast<unsigned>(operation) : 0U;
  }
  return static_cast<std::int32_t>(bits);
}

}  // namespace weir::log::broker
