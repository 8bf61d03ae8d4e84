#pragma once

#include <weir/log/cluster_options.h>
#include <weir/log/embedded_log.h>
#include <weir/log/kafka_backend.h>
#include <weir/log/server.h>
#include <weir/runtime/backend.h>

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace weir::log {

struct SharedLogOptions {
  // With a TCP listener, this process must become the holder.
  ServerOptions server = {};
  // Used while this process is the holder. It must be writable and on the machine's disk.
  EmbeddedLogOptions log = {};
  // The longest wait for a holder that does not accept connections yet.
  Duration attach_timeout = std::chrono::seconds(3);
  // Makes this process a node of a cluster. It must become the holder.
  ClusterOptions cluster = {};
  // The longest wait of a node's own clients for it to join the cluster.
  Duration ready_timeout = std::chrono::minutes(5);
};

// How clients reach a cluster through one of its nodes.
struct NodeAccess {
  std::string cluster_id;
  std::string bootstrap_servers;
  KafkaOptions kafka_options = {};
};

// A data directory that several processes use at the same time. The first one holds it and serves
// the others, which attach through the Kafka protocol. When the holder exits, an attached process
// takes over, and the clients of all attached processes continue. Link weir::server.
//
//   WEIR_TRY_ASSIGN(const auto log, weir::log::SharedLog::open("weir-data"));
//
// With SharedLogOptions::cluster, the holder is a node of a replicated log. Its Backend, and that of
// a process that opens the directory of a running node, is the whole cluster. There is no takeover.
//
// Threading: thread-safe. Must outlive its sources, sinks and groups.
class SharedLog : public Backend {
 public:
  // Errors: kLocked (the holder serves no other process, or a TCP listener was requested), and
  // those of EmbeddedLog::open() and Server::start(). A node does not wait for the others here.
  static Result<std::unique_ptr<SharedLog>> open(const std::string& path,
                                                 const SharedLogOptions& options = {});
  // The cluster of the node that is running on `path`, if there is one. It does not contact the
  // cluster. The result has no credentials, except those of `client_properties`.
  static std::optional<NodeAccess> find_node(
      const std::string& path, const std::map<std::string, std::string>& client_properties = {});

  // The log itself if this process was the first; null if it attached, also after a takeover, and
  // in a cluster.
  virtual EmbeddedLog* embedded() = 0;
  // `state/` of the directory, where applications keep their local state.
  virtual const std::string& state_directory() const = 0;
  // As Server::addresses().
  virtual std::vector<std::string> addresses() const = 0;
  // If this process holds the directory, stops serving and closes it cleanly. A node first hands
  // its leaderships over; stop its applications before. Idempotent. Except on a node, the
  // destructor closes too, but cannot report an error.
  virtual Status close() = 0;

  // As Server::http_address().
  virtual std::string http_address() const { return {}; }
  // Null unless the directory belongs to a cluster.
  virtual const NodeAccess* node_access() const { return nullptr; }
  // Waits until a node has joined its cluster, as the first use of its Backend does. `is_cancelled`
  // may be empty, and is polled on this thread.
  // Errors: kUnavailable (after ready_timeout, with the cause), kClosed (cancelled), failure().
  virtual Status wait_until_ready(const std::function<bool()>& /*is_cancelled*/) { return {}; }
  // Not ok once a node has stopped because its disk failed or the cluster refuses it. The program
  // should then exit. close() also returns this error.
  virtual Status failure() const { return {}; }
};

}  // namespace weir::log
