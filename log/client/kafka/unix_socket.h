#pragma once

#include <weir/runtime/result.h>

#include <string>

namespace weir::log::kafka {

// These return what socket(2) returns, and 0 or an errno value, as librdkafka's callbacks do.
int open_unix_socket();
int connect_unix_socket(int descriptor, const std::string& path);

// Whether a process accepts connections at `path`. Errors: kUnavailable.
Status probe_unix_socket(const std::string& path);

}  // namespace weir::log::kafka
