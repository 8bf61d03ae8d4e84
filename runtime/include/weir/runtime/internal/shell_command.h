#pragma once

#include <weir/runtime/result.h>

#include <atomic>
#include <chrono>
#include <string>
#include <string_view>

namespace weir::internal {

// Runs `command` with /bin/sh and returns its standard output, of at most 64 KiB. It has no input,
// and inherits the environment and standard error, but no other file. At a limit, or once
// `cancelled` is set, its process group is killed. No message quotes the command or its output.
// `timeout_setting` tells the user how to raise the timeout. Not part of the public API.
//
// Errors: kInvalidConfig (it failed), kUnavailable (it did not start or end), kClosed.
Result<std::string> run_shell_command(const std::string& command, std::chrono::milliseconds timeout,
                                      std::string_view timeout_setting,
                                      const std::atomic<bool>& cancelled);

}  // namespace weir::internal
