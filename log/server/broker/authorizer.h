#pragma once

#include "log/format/metadata/acl.h"
#include "log/server/broker/broker.h"

#include <weir/runtime/thread_annotations.h>

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

namespace weir::log::broker {

// The numbers are those of the Kafka protocol.
enum class Operation : std::int8_t {
  kAll = 2,
  kRead,
  kWrite,
  kCreate,
  kDelete,
  kAlter,
  kDescribe,
  kClusterAction,
  kDescribeConfigs,
  kAlterConfigs,
  kIdempotentWrite,
};
enum class ResourceType : std::int8_t { kTopic = 2, kGroup, kCluster, kTransactionalId };
inline constexpr std::int8_t kLiteralPattern = 3;
inline constexpr std::int8_t kPrefixedPattern = 4;
inline constexpr std::int8_t kDenyPermission = 2;
inline constexpr std::int8_t kAllowPermission = 3;
inline constexpr std::string_view kClusterName = "kafka-cluster";

// Whether the resource pattern of `acl` covers `name`.
bool acl_covers(const Acl& acl, std::string_view name);

// Applies the stored ACLs to one client, by the rules of Kafka's StandardAuthorizer.
// Threading: thread-safe.
// Cost: the first check after a change of the ACLs scans them all; later checks are binary searches.
class Authorizer {
 public:
  // All three outlive the authorizer.
  Authorizer(const LogDirectory& directory, const BrokerOptions& options, const ClientInfo& client);

  // For a check that only filters a list, or that has an alternative.
  bool permits(Operation operation, ResourceType type, std::string_view name) const {
    return is_exempt_ || decide(operation, type, name) == Decision::kAllowed;
  }
  // For a check whose failure refuses the client. The allows*() functions log a denial.
  bool allows(Operation operation, ResourceType type, std::string_view name) const;
  bool allows_topic(Operation operation, std::string_view name) const {
    return allows(operation, ResourceType::kTopic, name);
  }
  bool allows_group(Operation operation, std::string_view name) const {
    return allows(operation, ResourceType::kGroup, name);
  }
  bool allows_transaction(Operation operation, std::string_view name) const {
    return allows(operation, ResourceType::kTransactionalId, name);
  }
  bool allows_cluster(Operation operation) const {
    return allows(operation, ResourceType::kCluster, kClusterName);
  }
  bool allows_creating_topic(std::string_view name) const {
    return permits(Operation::kCreate, ResourceType::kCluster, kClusterName) ||
           allows_topic(Operation::kCreate, name);
  }
  // Whether no ACL can affect this client.
  bool is_exempt() const { return is_exempt_; }
  // Whether there is a topic name that the client may write to.
  bool allows_writing_any_topic() const;
  // Kafka's authorized_operations: bit n is set if operation n is allowed.
  std::int32_t allowed_operations(ResourceType type, std::string_view name) const;
  std::int32_t allowed_cluster_operations() const {
    return permits(Operation::kDescribe, ResourceType::kCluster, kClusterName)
               ? allowed_operations(ResourceType::kCluster, kClusterName)
               : 0;
  }

 private:
  enum class Decision { kAllowed, kDenied, kNotAllowed };
  using AclList = std::vector<Acl>;

  Decision decide(Operation operation, ResourceType type, std::string_view name) const;
  Decision decide(const AclList& all, Operation operation, ResourceType type,
                  std::string_view name) const WEIR_REQUIRES(mutex_);
  // Returns all ACLs, into which own_acls_ then points.
  std::shared_ptr<const AclList> refresh() const WEIR_REQUIRES(mutex_);
  void log_denial(Decision decision, Operation operation, ResourceType type,
                  std::string_view name) const;

  const LogDirectory& directory_;
  const ClientInfo& client_;
  const bool is_exempt_;
  const bool allows_without_acl_;
  DenialLog* const denials_;
  mutable Mutex mutex_;
  // Weak, so that idle connections do not keep outdated lists.
  mutable std::weak_ptr<const AclList> acls_ WEIR_GUARDED_BY(mutex_);
  // Those that name this client's principal and host, in the same order.
  mutable std::vector<const Acl*> own_acls_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::log::broker
