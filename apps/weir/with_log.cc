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

}  // namespace weir::cli
