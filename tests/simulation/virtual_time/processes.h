#pragma once

#include <sys/types.h>

namespace weir::virtual_time {

// Programs see process ids that are the same in every run, and above those of the kernel.
inline constexpr pid_t kPidOffset = 5'000'000;

}  // namespace weir::virtual_time
