#pragma once

#include "log/format/protocol/frame.h"
#include "log/server/broker/client_info.h"

#include <weir/runtime/executor.h>
#include <weir/runtime/metrics.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace weir::log {

class ClusterNode;
class CredentialSource;
class DenialLog;
class LogDirectory;
struct Features;

struct BrokerOptions {
  bool auto_create_topics = false;           // auto.create.topics.enable
  std::int32_t default_partitions = 1;       // num.partitions
  std::size_t fetch_bytes_max = 55U << 20U;  // fetch.max.bytes
  // Record bytes in fetch responses that the transport has not released yet. Above it, a fetch
  // returns one batch at a time.
  std::size_t fetch_memory_bytes = 256U << 20U;
  // Whether ACLs are enforced. If not, the ACL requests fail with SECURITY_DISABLED.
  bool authorizes = false;
  std::vector<std::string> super_users;  // super.users
  bool allows_without_acl = false;       // allow.everyone.if.no.acl.found
  // What DescribeConfigs shows for the broker in addition to its own settings. No secrets.
  std::map<std::string, std::string> described_settings;
  MetricsRegistry* metrics = nullptr;         // optional; outlives the broker
  ClusterNode* cluster = nullptr;             // set if the directory is a node; outlives the broker
  std::set<std::string> given_settings = {};  // those of described_settings that are not defaults
  // Null: denials are not logged. The copies of these options share its rate limit.
  std::shared_ptr<DenialLog> denials = {};
  // Null: the requests for SCRAM credentials fail with SECURITY_DISABLED.
  std::shared_ptr<const CredentialSource> credentials = {};
};

// The outcome of a request.
struct Reply {
  // The response including its size. Empty if none is due, as for acks=0.
  std::vector<SharedSlice> frame;
  // If not empty, the connection must be closed for this reason.
  std::string close_reason;
};

// The requests of one client. They take effect in the order of submission, but a request that only
// waits for an acknowledgement does not delay the next one, so replies can arrive in any order.
// Threading: thread-safe. No call blocks.
class BrokerConnection {
 public:
  using Done = std::function<void(Reply)>;

  virtual ~BrokerConnection() = default;
  // `done` is called at most once, on any thread, and must not block. It is called exactly once
  // unless the connection is closed first. The caller bounds the number of pending requests.
  virtual void submit(protocol::RequestFrame request, Done done) = 0;
  // The client is gone. Submitted writes still take effect; waiting fetches are cancelled.
  virtual void close() = 0;
  // The server stops, but the client may live: close() leaves its members in their groups.
  virtual void keep_members() = 0;
};

// Serves Kafka requests from a data directory, alone or as a node of a cluster. It knows no sockets and no authentication.
// Threading: thread-safe. Only the destructor blocks.
class Broker {
 public:
  struct Executors {
    Executor& storage;       // appends, reads and timers
    Executor& coordination;  // groups, transactions and metadata changes, which wait for a sync
  };
  // The directory and the executors outlive the broker.
  static std::unique_ptr<Broker> create(LogDirectory& directory, Executors executors,
                                        BrokerOptions options);
  // Waits for the requests that are running and drops the others. No callback runs afterwards.
  virtual ~Broker() = default;

  virtual std::shared_ptr<BrokerConnection> connect(ClientInfo client) = 0;
};

// The reply to ApiVersions, in any version. A client sends it before it authenticates.
// `finalized` is null if the feature levels are not known.
Reply reply_api_versions(const protocol::RequestFrame& request,
                         const Features* finalized = nullptr);

}  // namespace weir::log
