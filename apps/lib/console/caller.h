#pragma once

#include <weir/log/http_access.h>
#include <weir/runtime/result.h>

#include <memory>
#include <string>
#include <string_view>

namespace weir::console {

using Operation = log::AclOperation;  // kDescribe, kDescribeConfigs, kRead or kWrite

// The authenticated sender of one request, and what the server's ACLs allow it. A check is a binary
// search. If the ACLs cannot be read, every check fails and the request is answered with that error.
// Threading: confined to the request's thread.
class Caller {
 public:
  // `permissions` is null if no ACL applies. `name` is empty for the holder of the token.
  Caller(std::string name, std::unique_ptr<log::HttpPermissions> permissions);

  const std::string& name() const { return name_; }
  // Whether every check succeeds. An answer may be shared only between such callers.
  bool is_unrestricted() const { return permissions_ == nullptr; }

  // For filtering a list.
  bool may_access_topic(Operation operation, std::string_view topic) const;
  bool may_access_group(Operation operation, std::string_view group) const;
  bool may_access_cluster(Operation operation) const;

  // For refusing a request; the server logs the denial. Call them before looking the resource up, so
  // that the answer does not reveal whether it exists. Errors: kUnauthorized.
  Status require_topic(Operation operation, std::string_view topic) const;
  Status require_group(Operation operation, std::string_view group) const;
  Status require_cluster(Operation operation) const;

  // Not ok if a check could not be made.
  const Status& failure() const { return failure_; }

 private:
  bool allows(const log::AclRequest& asked) const;
  Status require(Operation operation, log::AclResource resource, std::string_view name) const;

  std::string name_;
  std::unique_ptr<log::HttpPermissions> permissions_;
  mutable Status failure_;
};

}  // namespace weir::console
