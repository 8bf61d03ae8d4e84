#pragma once

#include <string>
#include <vector>

namespace CLI {
class App;
}

namespace weir::cli {

// A repeatable option also takes the arguments that follow its value. This ends a list of pairs
// before the first argument that is no pair, and another list before its last value if the command
// would otherwise lack a positional argument. Returns the arguments without the program's name.
std::vector<std::string> end_option_lists(const CLI::App& app, int argc, char** argv);

}  // namespace weir::cli
