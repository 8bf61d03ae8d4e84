#pragma once

#include "log/client/kafka/client.h"

#include <thread>

namespace weir::log::kafka {

// While an awaited broker is silent, asks another one twice a second which brokers the cluster has, and
// passes the response to the context's BrokerConnections. It never asks a cluster of one broker.
// Threading: runs on a thread of its own. The destructor waits for a request that is in progress.
class BrokerWatcher {
 public:
  explicit BrokerWatcher(std::shared_ptr<ClientContext> context);
  ~BrokerWatcher();
  BrokerWatcher(const BrokerWatcher&) = delete;
  BrokerWatcher& operator=(const BrokerWatcher&) = delete;

 private:
  // False once the watcher is stopping.
  bool pause();
  Status ask(const BrokerAddresses& witnesses);

  const std::shared_ptr<ClientContext> context_;
  std::unique_ptr<Client> client_;  // only while there is a reason to ask
  Duration timeout_;
  Mutex mutex_;
  CondVar stop_signal_;
  bool is_stopping_ WEIR_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace weir::log::kafka
