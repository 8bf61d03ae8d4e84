#pragma once

#include <cstdint>
#include <string_view>

namespace weir::internal {

// Whether syncfs() flushes every file and reports failed writes. `kernel_release` is as in
// `uname -r`; `file_system_type` is statfs()'s f_type.
bool is_syncfs_reliable(std::string_view kernel_release, std::uint32_t file_system_type);

}  // namespace weir::internal
