#pragma once

#include <weir/runtime/result.h>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace CLI {
class App;
}

namespace weir::main_program {

inline constexpr std::string_view kOwnOptionsGroup = "Options of this program";

// The options that a program declares. It needs each value at once, before the command line can be
// parsed as a whole, so they are looked up first and confirmed afterwards.
class OwnOptions {
 public:
  struct Option {
    std::string name;  // without dashes
    std::string help;
    std::string type;  // for --help; empty for a flag
    std::string fallback;
    std::optional<std::string> given = {};
  };

  OwnOptions(int argc, char** argv) : arguments_(argv, argv + argc) {}

  // Returns the text of its value, if the command line has one.
  std::optional<std::string> declare(Option option);
  // The value of the last option is not what `expected` describes.
  void refuse(const std::string& expected);

  // Call it after the built-in options were added. Errors: kInvalidArgument, for any mistake so far.
  Status add_to(CLI::App& app) const;
  // Errors: kInvalidArgument if the parser has read the command line differently.
  Status confirm(const CLI::App& app) const;

 private:
  std::vector<std::string> arguments_;
  std::vector<Option> options_;
  Status refusal_;
};

}  // namespace weir::main_program
