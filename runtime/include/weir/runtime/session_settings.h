#pragma once

#include <weir/runtime/session_engine.h>
#include <weir/runtime/settings.h>

#include <map>
#include <string>
#include <vector>

/// @file
/// Parses, validates and lists the settings of sessions.

namespace weir {

/// Applies settings such as `session.retry.max.attempts` to the default options.
///
/// Errors: `kInvalidConfig`, listing every unknown name, invalid value and contradiction.
Result<SessionOptions> parse_session_options(const std::map<std::string, std::string>& given);

/// Changes the options that `given` names. It does not look for contradictions.
///
/// Errors: `kInvalidConfig`, listing every unknown name and invalid value. Nothing is changed then.
Status apply_session_settings(const std::map<std::string, std::string>& given,
                              SessionOptions& options);

/// Checks for out-of-range and contradictory values, as SessionEngine::open() and
/// parse_session_options() do.
///
/// Errors: `kInvalidConfig`, listing every problem.
Status check_session_options(const SessionOptions& options);

/// Describes every setting, with its default and range.
std::vector<SettingDescription> describe_session_options();

}  // namespace weir
