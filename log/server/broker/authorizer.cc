#include "log/server/broker/authorizer.h"

#include "log/directory/log_directory.h"
#include "log/server/broker/acl_host.h"
#include "log/server/broker/denial_log.h"

#include <algorithm>
#include <array>
#include <tuple>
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

// The fields by which ACLs are sorted first.
using PatternKey = std::tuple<std::int8_t, std::string_view, std::int8_t>;

struct PatternOf {
  PatternKey operator()(const Acl& acl) const {
    return {acl.resource_type, acl.resource_name, acl.pattern_type};
  }
  PatternKey operator()(const Acl* acl) const { return (*this)(*acl); }
};

// Calls `visit` with each range of the sorted `acls` whose pattern covers the resource.
template <class Acls, class Visit>
void visit_covering(const Acls& acls, ResourceType type, std::string_view name,
                    const Visit& visit) {
  const auto code = static_cast<std::int8_t>(type);
  const auto visit_pattern = [&](std::string_view text, std::int8_t pattern) {
    visit(std::ranges::equal_range(acls, PatternKey(code, text, pattern), {}, PatternOf()));
  };
  visit_pattern(name, kLiteralPattern);
  visit_pattern("*", kLiteralPattern);
  // No prefix of `name` is longer than what it has in common with the last pattern before it.
  for (;;) {
    const auto after =
        std::ranges::upper_bound(acls, PatternKey(code, name, kPrefixedPattern), {}, PatternOf());
    if (after == acls.begin()) {
      return;
    }
    const auto [found_code, found, pattern] = PatternOf()(*std::prev(after));
    if (found_code != code) {
      return;
    }
    const auto differs = std::ranges::mismatch(name, found).in1;
    name = name.substr(0, static_cast<std::size_t>(differs - name.begin()));
    if (name.size() == found.size()) {
      visit_pattern(name, kPrefixedPattern);
      if (name.empty()) {
        return;
      }
      name.remove_suffix(1);
    }
  }
}

bool has_principal(const ClientInfo& client, const std::string& principal) {
  return principal == client.principal ||
         std::ranges::count(client.principal_aliases, principal) > 0;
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
                 std::ranges::any_of(options.super_users,
                                     [&client](const std::string& principal) {
                                       return has_principal(client, principal);
                                     })),
      allows_without_acl_(options.allows_without_acl),
      denials_(options.denials.get()) {}

std::shared_ptr<const Authorizer::AclList> Authorizer::refresh() const {
  std::shared_ptr<const AclList> all = directory_.acls();
  if (acls_.lock() != all) {
    const AclHost host(client_.host);
    acls_.reset();
    own_acls_.clear();
    for (const Acl& acl : *all) {
      if ((acl.principal == "User:*" || has_principal(client_, acl.principal)) &&
          host.matches(acl.host)) {
        own_acls_.push_back(&acl);
      }
    }
    acls_ = all;
  }
  return all;
}

Authorizer::Decision Authorizer::decide(Operation operation, ResourceType type,
                                        std::string_view name) const {
  const MutexLock lock(mutex_);
  return decide(*refresh(), operation, type, name);
}

Authorizer::Decision Authorizer::decide(const AclList& all, Operation operation, ResourceType type,
                                        std::string_view name) const {
  Decision decision = Decision::kNotAllowed;
  visit_covering(own_acls_, type, name, [&](const auto& acls) {
    for (const Acl* acl : acls) {
      if (decision != Decision::kDenied && acl_names_operation(*acl, operation)) {
        decision =
            acl->permission_type == kAllowPermission ? Decision::kAllowed : Decision::kDenied;
      }
    }
  });
  if (decision != Decision::kNotAllowed || !allows_without_acl_) {
    return decision;
  }
  bool has_acl = false;
  visit_covering(all, type, name, [&](const auto& acls) { has_acl = has_acl || !acls.empty(); });
  return has_acl ? Decision::kNotAllowed : Decision::kAllowed;
}

void Authorizer::log_denial(Decision decision, Operation operation, ResourceType type,
                            std::string_view name) const {
  // As kafka-acls.sh spells them, from code 2 on.
  static constexpr std::array kOperations{
      "All",      "Read",          "Write",           "Create",       "Delete",         "Alter",
      "Describe", "ClusterAction", "DescribeConfigs", "AlterConfigs", "IdempotentWrite"};
  static constexpr std::array kTypes{"Topic", "Group", "Cluster", "TransactionalId"};
  if (denials_ != nullptr) {
    denials_->add(
        {.client = client_,
         .operation = kOperations.at(static_cast<std::size_t>(operation) - 2),
         .resource_type = kTypes.at(static_cast<std::size_t>(type) - 2),
         .resource_name = name,
         .cause = decision == Decision::kDenied ? "an ACL denies it" : "no ACL allows it"},
        directory_.clock().monotonic());
  }
}

bool Authorizer::allows(Operation operation, ResourceType type, std::string_view name) const {
  const Decision decision = is_exempt_ ? Decision::kAllowed : decide(operation, type, name);
  if (decision != Decision::kAllowed) {
    log_denial(decision, operation, type, name);
  }
  return decision == Decision::kAllowed;
}

bool Authorizer::allows_writing_any_topic() const {
  // No topic has the empty name, so only wildcards and the default decide about it.
  if (permits(Operation::kWrite, ResourceType::kTopic, "")) {
    return true;
  }
  {
    const MutexLock lock(mutex_);
    const std::shared_ptr<const AclList> all = refresh();
    const Acl* checked = nullptr;
    for (const Acl* acl : own_acls_) {
      if (acl->resource_type != static_cast<std::int8_t>(ResourceType::kTopic) ||
          (checked != nullptr && checked->resource_name == acl->resource_name)) {
        continue;
      }
      checked = acl;
      if (decide(*all, Operation::kWrite, ResourceType::kTopic, acl->resource_name) ==
          Decision::kAllowed) {
        return true;
      }
    }
  }
  log_denial(Decision::kNotAllowed, Operation::kIdempotentWrite, ResourceType::kCluster,
             kClusterName);
  return false;
}

std::int32_t Authorizer::allowed_operations(ResourceType type, std::string_view name) const {
  std::uint32_t bits = 0;
  for (const Operation operation : operations_on(type)) {
    bits |= permits(operation, type, name) ? 1U << static_cast<unsigned>(operation) : 0U;
  }
  return static_cast<std::int32_t>(bits);
}

}  // namespace weir::log::broker
