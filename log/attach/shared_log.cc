#include "log/attach/attached_log.h"
#include "log/attach/held_log.h"
#include "log/kafka/unix_socket.h"
#include "log/partition/notifier.h"
#include "log/server/attach_socket.h"

#include <weir/log/shared_log.h>

#include <fmt/format.h>

namespace weir::log {
namespace {

Error still_locked(const Error& locked, std::string_view reason) {
  return Error(Errc::kLocked, fmt::format("{}; {}", locked.message(), reason));
}

}  // namespace

Result<std::unique_ptr<SharedLog>> SharedLog::open(const std::string& path,
                                                   const SharedLogOptions& options) {
  if (options.log.read_only || options.log.files != nullptr) {
    return Error(Errc::kInvalidArgument,
                 "a SharedLog is writable and on the machine's disk; use EmbeddedLog for "
                 "read_only or another file system");
  }
  const MonotonicTime deadline = system_clock().monotonic() + options.attach_timeout;
  for (Notifier pause;; pause.wait(0, std::chrono::milliseconds(5))) {
    Result<std::unique_ptr<HeldLog>> held = HeldLog::hold(path, options);
    if (held.ok()) {
      return std::unique_ptr<SharedLog>(std::move(held).value());
    }
    if (held.error().code() != Errc::kLocked) {
      return std::move(held).error();
    }
    const bool listens =
        !options.server.listen.empty() || options.server.properties.contains("listeners");
    const Status served = kafka::probe_unix_socket(join_path(path, kAttachSocket));
    if (served.ok() && !listens) {
      WEIR_TRY_ASSIGN(auto attached, AttachedLog::attach(path, options));
      return std::unique_ptr<SharedLog>(std::move(attached));
    }
    if (system_clock().monotonic() >= deadline) {
      return still_locked(held.error(),
                          listens ? "only the holder of a directory can listen for Kafka clients"
                                  : "it does not serve other processes, or is still recovering (" +
                                        served.error().message() + ")");
    }
  }
}

}  // namespace weir::log
