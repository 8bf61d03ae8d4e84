#pragma once

#include <weir/log/cluster_options.h>
#include <weir/log/embedded_log.h>
#include <weir/log/server.h>
#include <weir/runtime/backend.h>

#include <chrono>
#include <memory>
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
};

// A data directory that several processes use at the same time. The first one holds it and serves
// the others, which attach through the Kafka protocol. When the holder exits, an attached process
// takes over, and the clients of all attached processes continue. Link weir::server.
//
//   WEIR_TRY_ASSIGN(const auto log, weir::log::SharedLog::open("weir-data"));
//
// Threading: thread-safe. Must outlive its sources, sinks and groups.
class SharedLog : public Backend {
 public:
  // Errors: kLocked (the holder serves no other process, or a TCP listener was requested), and
  // those of EmbeddedLog::open() and Server::start().
  static Result<std::unique_ptr<SharedLog>> open(const std::string& path,
                                                 const SharedLogOptions& options = {});

  // The log itself if this process was the first; null if it attached, also after a takeover.
  virtual EmbeddedLog* embedded() = 0;
  // `state/` of the directory, where applications keep their local state.
  virtual const std::string& state_directory() const = 0;
  // As Server::addresses().
  virtual std::vector<std::string> addresses() const = 0;
  // If this process holds the directory, stops serving and closes it cleanly. Idempotent.
  virtual Status close() = 0;
};

}  // namespace weir::log
