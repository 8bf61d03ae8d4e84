#include "log/server/shared/successor.h"

#include "log/directory/log_directory.h"

#include <weir/log/internal/remote_waits.h>
#include <weir/runtime/logger.h>

namespace weir::log {
namespace {

constexpr auto kLockInterval = std::chrono::milliseconds(50);

Result<std::string> identity_of(const std::string& path) {
  return read_file(posix_file_system(), DirectoryLayout(path).meta_properties);
}

}  // namespace

Result<std::unique_ptr<Successor>> Successor::watch(const std::string& path,
                                                    const SharedLogOptions& options) {
  WEIR_TRY_ASSIGN(std::string identity, identity_of(path));
  std::unique_ptr<Successor> successor(new Successor(path, options, std::move(identity)));
  successor->schedule();
  return successor;
}

Successor::~Successor() {
  if (const Status closed = close(); !closed.ok()) {
    WEIR_WARN("{}", closed.error().message());
  }
  executor_.reset();
}

void Successor::schedule() {
  executor_->post_after(kLockInterval, [this] { attempt(); });
}

void Successor::attempt() {
  const MutexLock lock(mutex_);
  if (is_closed_) {
    return;
  }
  // Opening a removed directory would create an empty log under the running clients.
  const Result<std::string> identity = identity_of(path_);
  if (identity.ok() ? *identity != identity_ : identity.error().code() == Errc::kNotFound) {
    WEIR_ERROR("the data directory was removed or replaced; restart this program directory={}",
               path_);
    return;
  }
  const ExpectedSilence recovery;
  Result<std::unique_ptr<HeldLog>> held =
      identity.ok() ? HeldLog::hold(path_, options_, HeldLog::Role::kSuccessor) : identity.error();
  if (held.ok()) {
    held_ = std::move(held).value();
    WEIR_INFO("the holder of the data directory exited; taking over directory={}", path_);
  } else if (held.error().code() == Errc::kLocked || held.error().code() == Errc::kExhausted) {
    schedule();
  } else {
    WEIR_ERROR(
        "cannot take over the data directory; remove the cause and restart this program "
        "directory={} error=\"{}\"",
        path_, held.error().message());
  }
}

void Successor::collect_metrics(std::vector<MetricSample>& samples) {
  const MutexLock lock(mutex_);
  if (held_ != nullptr) {
    held_->collect_metrics(samples);
  }
}

Status Successor::close() {
  const MutexLock lock(mutex_);
  is_closed_ = true;
  presence_.reset();
  const ExpectedSilence shutdown;
  return held_ != nullptr ? std::exchange(held_, nullptr)->close() : Status();
}

}  // namespace weir::log
