#pragma once

#include <weir/runtime/http_endpoint.h>
#include <weir/runtime/settings.h>

#include <map>
#include <optional>
#include <string>
#include <vector>

/// @file
/// The settings of the HTTP endpoint that serves `/metrics` and `/health`.

namespace weir {

/// The prefix of the names of these settings.
inline constexpr std::string_view kHttpSettings = "weir.http.";
/// The name of the setting that holds the address.
inline constexpr const char* kHttpListen = "weir.http.listen";

/// Reads the settings by their names. The result is empty if `weir.http.listen` is missing or empty.
///
/// Errors: `kInvalidConfig`, which lists every unknown name and invalid value.
Result<std::optional<HttpEndpointOptions>> parse_http_settings(
    const std::map<std::string, std::string>& given);
/// Returns every setting with its default, its range and a description.
std::vector<SettingDescription> describe_http_settings();

}  // namespace weir
