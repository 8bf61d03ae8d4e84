#include "apps/lib/console/caller.h"

#include <fmt/format.h>

#include <utility>

namespace weir::console {
namespace {

// As kafka-acls.sh spells them.
std::string_view acl_operation_name(Operation operation) {
  switch (operation) {
    case Operation::kDescribeConfigs:
      return "DescribeConfigs";
    case Operation::kRead:
      return "Read";
    case Operation::kWrite:
      return "Write";
    case Operation::kDescribe:
      break;
  }
  return "Describe";
}

}  // namespace

Caller::Caller(std::string name, std::unique_ptr<log::HttpPermissions> permissions)
    : name_(std::move(name)), permissions_(std::move(permissions)) {}

bool Caller::allows(const log::AclRequest& asked) const {
  if (permissions_ == nullptr) {
    return true;
  }
  const Result<bool> allowed = permissions_->allows(asked);
  if (!allowed.ok()) {
    failure_ = allowed.status();
  }
  return allowed.ok() && *allowed;
}

bool Caller::may_access_topic(Operation operation, std::string_view topic) const {
  return allows({operation, log::AclResource::kTopic, topic});
}

bool Caller::may_access_group(Operation operation, std::string_view group) const {
  return allows({operation, log::AclResource::kGroup, group});
}

bool Caller::may_access_cluster(Operation operation) const {
  return allows({operation, log::AclResource::kCluster});
}

Status Caller::require(Operation operation, log::AclResource resource,
                       std::string_view name) const {
  if (allows({.operation = operation, .resource = resource, .name = name, .logs_denial = true})) {
    return {};
  }
  const std::string object =
      resource == log::AclResource::kCluster
          ? "the cluster"
          : fmt::format("{} {}", resource == log::AclResource::kTopic ? "topic" : "group", name);
  return Error(
      Errc::kUnauthorized,
      fmt::format("{} lacks the {} permission on {}; ask an administrator for an ACL",
                  name_.empty() ? "User:ANONYMOUS" : name_, acl_operation_name(operation), object));
}

Status Caller::require_topic(Operation operation, std::string_view topic) const {
  return require(operation, log::AclResource::kTopic, topic);
}

Status Caller::require_group(Operation operation, std::string_view group) const {
  return require(operation, log::AclResource::kGroup, group);
}

Status Caller::require_cluster(Operation operation) const {
  return require(operation, log::AclResource::kCluster, {});
}

}  // namespace weir::console
