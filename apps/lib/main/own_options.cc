#include "apps/lib/main/own_options.h"

#include "apps/lib/input/text/escape.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <utility>

namespace weir::main_program {
namespace {

bool is_option_name(const std::string& name) {
  const auto is_allowed = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '_';
  };
  return !name.empty() && !name.starts_with('-') && std::ranges::all_of(name, is_allowed);
}

Error wrong_declaration(const std::string& name, std::string_view problem) {
  return {Errc::kInvalidArgument,
          fmt::format("the program declares the option '{}', {}", cli::escaped(name), problem)};
}

}  // namespace

std::optional<std::string> OwnOptions::declare(Option option) {
  const std::string flag = "--" + option.name;
  for (std::size_t i = 1; i < arguments_.size(); ++i) {
    if (arguments_[i].starts_with(flag + "=")) {
      option.given = arguments_[i].substr(flag.size() + 1);
    } else if (arguments_[i] == flag && option.type.empty()) {
      option.given = "true";
    } else if (arguments_[i] == flag && i + 1 < arguments_.size()) {
      option.given = arguments_[++i];
    }
  }
  return options_.emplace_back(std::move(option)).given;
}

void OwnOptions::refuse(const std::string& expected) {
  const Option& option = options_.back();
  if (refusal_.ok()) {
    refusal_ = Error(Errc::kInvalidArgument,
                     fmt::format("--{}: '{}' is not {}", option.name,
                                 cli::escaped(option.given.value_or("")), expected));
  }
}

Status OwnOptions::add_to(CLI::App& app) const {
  for (const Option& option : options_) {
    const std::string flag = "--" + option.name;
    if (!is_option_name(option.name)) {
      return wrong_declaration(option.name,
                               "which is no valid name; use letters, digits, '_' and inner dashes");
    }
    if (std::ranges::count(options_, option.name, &Option::name) > 1) {
      return wrong_declaration(option.name, "more than once; keep the value of the first call");
    }
    // Programs could have these names before run_main had them.
    if (option.name == "version") {
      app.set_version_flag();
    } else if (option.name == "why") {
      app.remove_option(app.get_option(flag));
    }
    if (app.get_option_no_throw(flag) != nullptr) {
      return wrong_declaration(option.name, "which run_main has itself; choose another name");
    }
    CLI::Option* added = nullptr;
    if (option.type.empty()) {
      const std::string help =
          option.help + (option.fallback == "true" ? " (on, unless " + flag + "=false)" : "");
      added = app.add_flag(flag, help);
    } else {
      added = app.add_option(flag, option.help)->type_name(option.type);
      added->default_str(option.fallback);
    }
    added->group(std::string(kOwnOptionsGroup));
  }
  return refusal_;
}

Status OwnOptions::confirm(const CLI::App& app) const {
  for (const Option& option : options_) {
    const std::vector<std::string>& parsed = app.get_option("--" + option.name)->results();
    if (option.given.has_value() == parsed.empty() ||
        (!option.type.empty() && !parsed.empty() && parsed.back() != option.given)) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("it is unclear which value --{0} has; write each option as "
                               "--NAME=VALUE, and an empty value as --{0} ''",
                               option.name));
    }
  }
  return {};
}

}  // namespace weir::main_program
