#pragma once

#include "log/directory/log_directory_options.h"

#include <weir/runtime/settings.h>

#include <map>
#include <string>
#include <vector>

// The log settings that have no field in EmbeddedLogOptions. Each part of the log defines its own
// struct and table of properties, and keeps the struct in LogDirectoryOptions.

namespace weir::log {

// Sets the structs in `options` from `given`, and adds each mistake to `problems`.
// Returns the entries of `given` that no table has.
std::map<std::string, std::string> read_table_settings(std::map<std::string, std::string> given,
                                                       LogDirectoryOptions& options,
                                                       std::vector<std::string>& problems);

// The same if `given` has only such settings. Errors: kInvalidConfig with every mistake.
Status read_table_settings(const std::map<std::string, std::string>& given,
                           LogDirectoryOptions& options);

// The `default_value` of each setting is its value in `options`.
std::vector<SettingDescription> describe_table_settings(const LogDirectoryOptions& options = {});

// Whether the value must not be shown to clients.
bool is_secret_setting(std::string_view name);

}  // namespace weir::log
