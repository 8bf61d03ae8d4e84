#include "apps/lib/cli/unsigned_options.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <string>

namespace weir::cli {

void refuse_negatives(CLI::App& app) {
  const CLI::Validator not_negative(
      [](const std::string& text) {
        return text.starts_with('-') ? fmt::format("{} is negative; use 0 or more", text)
                                     : std::string();
      },
      "");
  for (CLI::Option* option : app.get_options(
           [](CLI::Option* each) { return each->get_type_name().starts_with("UINT"); })) {
    option->check(not_negative);
  }
  for (CLI::App* command : app.get_subcommands([](CLI::App*) { return true; })) {
    refuse_negatives(*command);
  }
}

}  // namespace weir::cli
