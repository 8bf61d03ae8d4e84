#pragma once

#include <weir/runtime/executor.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace weir::log {

// Notices when small files change. It compares their contents, so it also sees a changed symbolic
// link and a file that keeps its size and time.
// Threading: `on_change` runs on a private thread, which the destructor joins.
class FileWatch {
 public:
  // Reads the files now.
  explicit FileWatch(std::vector<std::string> paths);

  // Calls `on_change` once for each check that finds a difference. Call it at most once.
  void start(Duration interval, std::function<void()> on_change);

 private:
  std::vector<std::string> read_all() const;
  void check();

  const std::vector<std::string> paths_;
  std::vector<std::string> contents_;
  Duration interval_ = {};
  std::function<void()> on_change_;
  Executor* timers_ = nullptr;  // stays valid while `thread_` is being destroyed
  std::unique_ptr<Executor> thread_;
};

}  // namespace weir::log
