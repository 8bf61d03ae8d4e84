#include "apps/cli/exit_codes.h"
#include "apps/weir/commands.h"

namespace weir::cli {

int with_log(const CommonOptions& common, Access access,
             const std::function<Status(LogHandle&)>& command) {
  auto log = LogHandle::open(common, access);
  if (!log.ok()) {
    return report(kProgram, log.error());
  }
  const Status done = command(**log);
  const Status closed = (*log)->close();
  for (const Status* status : {&done, &closed}) {
    if (!status->ok()) {
      return report(kProgram, status->error());
    }
  }
  return kOk;
}

int with_log(const CommonOptions& common, Access access, const std::function<Status(log::EmbeddedLog&)>& command) {
  return with_log(common, access, [&](LogHandle& log) -> Status {
    if (log.embedded() == nullptr) {
      return Error(Errc::kInvalidArgument, "this command needs a data directory; use --data");
    }
    return command(*log.embedded());
  });
}

}  // namespace weir::cli
