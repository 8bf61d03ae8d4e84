#pragma once

#include "apps/lib/cli/options.h"

#include <weir/runtime/thread_annotations.h>

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <thread>

namespace weir::cli {

// Shows how far long work has come, on the last line of stderr, some times a second; nothing when
// stderr is no terminal or the user wants quiet. The line goes with the object.
class Progress {
 public:
  // Called on a private thread; empty: nothing to show now.
  using Text = std::function<std::string()>;
  Progress(const CommonOptions& common, Text text);
  ~Progress();
  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;

  bool is_shown() const { return thread_.joinable(); }

 private:
  void run();

  const Text text_;
  Mutex mutex_;
  CondVar changed_;
  bool done_ WEIR_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

// "1200000 records, 350000 per second" as long as the count grows.
Progress::Text counted(std::string_view what, std::function<std::uint64_t()> count);
// "1200 MiB read, 350 per second": of files, by this process; for work that does not count.
Progress::Text counted_reading();

}  // namespace weir::cli
