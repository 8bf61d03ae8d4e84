#pragma once

#include "log/client/kafka/client.h"

#include <thread>

namespace weir::log::kafka {

// Measures for how long no server has responded to any client of a context, for the observer of
// observe_silence(). The responses to the other clients count, so a busy backend sends no pings.
// Threading: owns a thread, which the destructor joins.
class SilenceWatch {
 public:
  // Null if the process has no observer.
  static std::unique_ptr<SilenceWatch> start(std::shared_ptr<ClientContext> context);
  explicit SilenceWatch(std::shared_ptr<ClientContext> context);
  ~SilenceWatch();

 private:
  void run();
  // False when the watch is stopping.
  bool pause();
  // Returns the error that describes the silence so far.
  Error ping();

  const std::shared_ptr<ClientContext> context_;
  std::unique_ptr<Client> client_;  // confined to the thread
  Mutex mutex_;
  CondVar stop_signal_;
  bool is_stopping_ WEIR_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace weir::log::kafka
