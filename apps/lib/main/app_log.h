#pragma once

#include <weir/main/start.h>
#include <weir/runtime/internal/temporary_directory.h>

#include <memory>
#include <string>

namespace weir::main_program {

// The log that StartOptions select: a data directory, a cluster or memory. Unlike cli::LogHandle, it
// leaves the signals of the process alone.
//
// Threading: thread-safe once it is open. Ownership: outlives everything created from backend().
class AppLog {
 public:
  // Call it once. Errors: kInvalidConfig, and those of SharedLog::open() and KafkaBackend::open().
  Status open(const StartOptions& options);
  // Marks a data directory as cleanly closed.
  Status close() { return shared_ != nullptr ? shared_->close() : Status(); }

  Backend& backend() const { return *backend_; }
  bool is_in_memory() const { return is_in_memory_; }
  // The settings and the environment of an application on this log.
  AppOptions adapt(AppOptions settings) const;
  Environment environment(Executor& executor) const;

 private:
  internal::TemporaryDirectory temporary_;
  std::unique_ptr<Backend> backend_;
  log::SharedLog* shared_ = nullptr;
  std::string state_directory_;
  bool is_in_memory_ = false;
};

}  // namespace weir::main_program
