#pragma once

#include "log/server/shared/held_log.h"
#include "log/server/shared/presence_lock.h"

#include <weir/runtime/executor.h>

#include <optional>

namespace weir::log {

// Takes over a data directory when its holder exits. The directory lock decides between several.
// Threading: thread-safe.
class Successor {
 public:
  // Errors: kNotFound, kIo.
  static Result<std::unique_ptr<Successor>> watch(const std::string& path,
                                                  const SharedLogOptions& options);
  ~Successor();

  // Stops watching, and closes the directory if it was taken over.
  Status close();
  // Adds nothing until the directory has been taken over.
  void collect_metrics(std::vector<MetricSample>& samples);

 private:
  Successor(std::string path, SharedLogOptions options, std::string identity)
      : path_(std::move(path)),
        options_(std::move(options)),
        identity_(std::move(identity)),
        presence_(std::in_place, path_) {}
  void schedule();
  void attempt();

  const std::string path_;
  const SharedLogOptions options_;
  const std::string identity_;  // the text of meta.properties
  Mutex mutex_;                 // held during a takeover, so that close() waits for it
  bool is_closed_ WEIR_GUARDED_BY(mutex_) = false;
  std::optional<PresenceLock> presence_ WEIR_GUARDED_BY(mutex_);
  std::unique_ptr<HeldLog> held_ WEIR_GUARDED_BY(mutex_);
  std::unique_ptr<Executor> executor_ = make_asio_executor(1);
};

}  // namespace weir::log
