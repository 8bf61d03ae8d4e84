#pragma once

#include "apps/lib/cli/options.h"

#include <string>
#include <string_view>
#include <vector>

namespace weir::cli {

// The scripts run `weir __complete WORD...`, so they always match the installed tool.
inline constexpr std::string_view kCompleteCommand = "__complete";

// `shell` is "bash" or "zsh". Returns the exit code.
int print_completion_script(const CommonOptions& common, const std::string& shell);

// Prints the candidates for the last word, one per line. An option's type name selects its values:
// "a|b" lists them; TOPIC, GROUP and APP are looked up in the data directory. If there is no
// candidate, the shell completes file names. Requires: `words` is not empty.
int print_completions(const CLI::App& root, std::vector<std::string> words);

}  // namespace weir::cli
