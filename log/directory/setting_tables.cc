#include "log/directory/setting_tables.h"

#include <span>

namespace weir::log {
namespace {

// Calls `visit(properties, settings)` for each table.
template <class Options, class Visit>
void for_each_setting_table(Options& options, const Visit& visit) {
  // One line for each table.
  visit(tiering_properties(), options.tiering);
  visit(modern_group_properties(), options.groups.groups.modern);
}

template <class Struct>
void read_setting_table(std::span<const Property<Struct>> properties, Struct& settings,
                        std::map<std::string, std::string>& given,
                        std::vector<std::string>& problems) {
  const std::size_t earlier = problems.size();
  for (const Property<Struct>& property : properties) {
    if (const auto entry = given.extract(std::string(property.name)); !entry.empty()) {
      if (const Status read = read_property(property, entry.mapped(), settings); !read.ok()) {
        problems.push_back(read.error().message());
      }
    }
  }
  if constexpr (requires { settings.check(); }) {
    if (const Status checked = settings.check(); !checked.ok() && problems.size() == earlier) {
      problems.push_back(checked.error().message());
    }
  }
}

}  // namespace

std::map<std::string, std::string> read_table_settings(std::map<std::string, std::string> given,
                                                       LogDirectoryOptions& options,
                                                       std::vector<std::string>& problems) {
  for_each_setting_table(options, [&]<class Struct>(const auto& properties, Struct& settings) {
    read_setting_table<Struct>(properties, settings, given, problems);
  });
  return given;
}

Status read_table_settings(const std::map<std::string, std::string>& given,
                           LogDirectoryOptions& options) {
  std::vector<std::string> problems;
  for (const auto& [name, value] : read_table_settings(given, options, problems)) {
    problems.push_back(name +
                       " is not one of further_settings; pass it to EmbeddedLogOptions::set");
  }
  return problems.empty() ? Status() : Status(weir::internal::settings_error("log", problems));
}

std::vector<SettingDescription> describe_table_settings(const LogDirectoryOptions& options) {
  std::vector<SettingDescription> all;
  for_each_setting_table(
      options, [&all]<class Struct>(const auto& properties, const Struct& settings) {
        const std::vector<SettingDescription> own = describe_settings<Struct>(properties, settings);
        all.insert(all.end(), own.begin(), own.end());
      });
  return all;
}

bool is_secret_setting(std::string_view name) {
  return name.find("secret") != std::string_view::npos || name.ends_with(".password") ||
         name.ends_with(".token");
}

}  // namespace weir::log
