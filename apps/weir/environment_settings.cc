#include "apps/weir/environment_settings.h"

#include "apps/lib/cli/output.h"
#include "apps/weir/commands.h"

#include <weir/console/console.h>
#include <weir/log/server.h>
#include <weir/log/settings.h>
#include <weir/runtime/http_settings.h>

#include <fmt/format.h>

#include <set>
#include <string_view>

namespace weir::cli {
namespace {

constexpr std::string_view kVariablePrefix = "WEIR_";
constexpr std::string_view kSettingVariablePrefix = "WEIR_CFG_";

std::string variable_of_setting(std::string_view setting) {
  std::string variable(kSettingVariablePrefix);
  for (const char c : setting) {
    const bool is_letter = c >= 'a' && c <= 'z';
    variable += is_letter ? static_cast<char>(c - 'a' + 'A') : c == '.' ? '_' : c;
  }
  return variable;
}

std::string setting_of_suffix(std::string_view suffix) {
  std::string setting;
  for (const char c : suffix) {
    const bool is_letter = c >= 'A' && c <= 'Z';
    setting += is_letter ? static_cast<char>(c - 'A' + 'a') : c == '_' ? '.' : c;
  }
  return setting;
}

std::set<std::string> serve_setting_names() {
  std::set<std::string> names;
  for (const std::vector<SettingDescription>& kind :
       {log::server_settings(), log::log_settings(), describe_http_settings(),
        console_settings()}) {
    for (const SettingDescription& setting : kind) {
      names.insert(setting.name);
    }
  }
  return names;
}

// The setting that `name` stands for if a leading "weir." may be missing; else `name` itself.
std::string complete_setting_name(const std::string& name, const std::set<std::string>& known) {
  return !known.contains(name) && known.contains("weir." + name) ? "weir." + name : name;
}

}  // namespace

Result<EnvironmentSettings> EnvironmentSettings::read(const char* const* variables) {
  const std::set<std::string> known = serve_setting_names();
  EnvironmentSettings environment;
  for (; *variables != nullptr; ++variables) {
    const std::string_view entry = *variables;
    const std::string_view variable = entry.substr(0, entry.find('='));
    if (!variable.starts_with(kVariablePrefix) || variable.size() + 1 >= entry.size()) {
      continue;
    }
    const bool is_setting = variable.starts_with(kSettingVariablePrefix);
    const std::string_view prefix = is_setting ? kSettingVariablePrefix : kVariablePrefix;
    const std::string name =
        complete_setting_name(setting_of_suffix(variable.substr(prefix.size())), known);
    const std::string expected = variable_of_setting(name);
    if (variable == expected) {
      environment.settings_[name] = entry.substr(variable.size() + 1);
    } else if (is_setting) {
      return Error(Errc::kInvalidConfig,
                   fmt::format("the environment variable {} is not a setting; did you mean {}?",
                               variable, expected));
    } else if (known.contains(name)) {
      say("{}: warning: the environment variable {} has no effect; to set {}, rename it to {}\n",
          kProgram, variable, name, expected);
    }
  }
  return environment;
}

void EnvironmentSettings::apply_to(std::map<std::string, std::string>& properties) const {
  for (const auto& [name, value] : settings_) {
    properties[name] = value;
  }
}

Error EnvironmentSettings::explain(const Error& error) const {
  std::string message = error.message();
  for (const auto& [name, value] : settings_) {
    if (error.message().find(name) != std::string::npos) {
      message += fmt::format("\n  {} is set by the environment variable {}", name,
                             variable_of_setting(name));
    }
  }
  return {error.code(), message};
}

}  // namespace weir::cli
