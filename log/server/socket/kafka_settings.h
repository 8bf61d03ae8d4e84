#pragma once

#include <optional>
#include <string>

namespace weir::log {

// What to do about a name that is not a server setting, but is known from Kafka, the log or topics.
// nullopt for any other name.
std::optional<std::string> advice_for_setting(const std::string& name);

}  // namespace weir::log
