#pragma once

#include "log/format/metadata/acl.h"
#include "log/server/broker/broker.h"

#include <cstdint>
#include <string_view>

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
// Threading: thread-safe. Cost: each check scans all ACLs.
class Authorizer {
 public:
  // All three outlive the authorizer.
  Authorizer(const LogDirectory& directory, const BrokerOptions& options, const ClientInfo& client);

  // For a check that only filters a list, or that has an alternative.
  bool permits(Operation operation, ResourceType type, std::string_view name) const {
    return allows(operation, type, name);
  }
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
    return allows_cluster(Operation::kCreate) || allows_topic(Operation::kCreate, name);
  }
  // Whether no ACL can affect this client.
  bool is_exempt() const { return is_exempt_; }
  // Whether there is a topic name that the client may write to.
  bool allows_writing_any_topic() const;
  // Kafka's authorized_operations: bit n is set if operation n is allowed.
  std::int32_t allowed_operations(ResourceType type, std::string_view name) const;
  std::int32_t allowed_cluster_operations() const {
    return allows_cluster(Operation::kDescribe)
               ? allowed_operations(ResourceType::kCluster, kClusterName)
               : 0;
  }

 private:
  bool is_about_client(const Acl& acl) const;

  const LogDirectory& directory_;
  const ClientInfo& client_;
  const bool is_exempt_;
  const bool allows_without_acl_;
};

}  // namespace weir::log::broker
