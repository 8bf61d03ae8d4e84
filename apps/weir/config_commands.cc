#include "apps/lib/cli/columns.h"
#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/report/json_values.h"
#include "apps/weir/commands.h"

#include <weir/console/console.h>
#include <weir/log/server.h>
#include <weir/log/settings.h>
#include <weir/operators/app.h>
#include <weir/runtime/http_settings.h>
#include <weir/runtime/session_settings.h>
#include <weir/state/registry/schema_registry_client.h>

#include <fmt/format.h>

#include <utility>

namespace weir::cli {

int config_list(const CommonOptions& common, const std::string& kind) {
  const std::pair<std::string_view, std::vector<SettingDescription>> all[] = {
      {"log", log::log_settings()},
      {"topic", log::topic_settings()},
      {"producer", log::producer_settings()},
      {"consumer", log::consumer_settings()},
      {"app", describe_settings<AppOptions>(app_properties())},
      {"session", describe_session_options()},
      {"http", describe_http_settings()},
      {"console", console_settings()},
      {"server", log::server_settings()},
      {"registry", registry_client_settings()}};
  Columns columns({"KIND", "NAME", "DEFAULT", "RANGE", "MEANING"});
  Output out;
  for (const auto& [name, settings] : all) {
    if (!kind.empty() && kind != name) {
      continue;
    }
    for (const SettingDescription& setting : settings) {
      if (common.format == Format::kText) {
        columns.add(
            {std::string(name), setting.name, setting.default_value, setting.range, setting.doc});
      } else {
        out.line(report::json_text({{"kind", name},
                                    {"name", setting.name},
                                    {"default", setting.default_value},
                                    {"range", setting.range},
                                    {"doc", setting.doc}}));
      }
    }
  }
  columns.print(out);
  return kOk;
}

}  // namespace weir::cli
