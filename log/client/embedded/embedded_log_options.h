#pragma once

#include <weir/log/embedded_log.h>
#include <weir/runtime/settings.h>

#include <span>

namespace weir::log {

// The settings of EmbeddedLogOptions::set(), except the defaults of topics.
std::span<const Property<EmbeddedLogOptions>> log_properties();

}  // namespace weir::log
