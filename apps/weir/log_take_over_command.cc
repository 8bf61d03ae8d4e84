#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/report/json_values.h"
#include "apps/weir/log_commands.h"

#include <weir/log/bucket_takeover.h>

#include <fmt/format.h>

namespace weir::cli {

int log_take_over(const CommonOptions& common, const TakeOverArguments& arguments) {
  const std::string& data = arguments.directory.empty() ? common.data : arguments.directory;
  const Result<std::string> url = log::take_over_bucket(
      data, {.remote_url = arguments.remote_url, .accept_loss = arguments.accept_loss});
  if (!url.ok()) {
    return report(kProgram, url.error());
  }
  Output out;
  out.line(common.format == Format::kJson
               ? report::json_text({{"owner", data}, {"url", *url}})
               : fmt::format("{} now owns {}; the previous owner can only read it", data, *url));
  return kOk;
}

}  // namespace weir::cli
