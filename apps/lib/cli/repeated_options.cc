#include "apps/lib/cli/repeated_options.h"

#include <CLI/CLI.hpp>

#include <filesystem>
#include <optional>
#include <set>
#include <span>
#include <system_error>
#include <utility>

namespace weir::cli {
namespace {

const CLI::Option* find_option(const CLI::App& command, const std::string& name) {
  for (const CLI::App* at = &command; at != nullptr; at = at->get_parent()) {
    if (const CLI::Option* option = at->get_option_no_throw(name); option != nullptr) {
      return option;
    }
  }
  return nullptr;
}

bool takes_pairs(const CLI::Option& option) {
  const std::string type = option.get_type_name();
  return type.find('=') != std::string::npos && !type.starts_with('[');
}

// A file's name can contain '=' too, as in day=1.txt.
bool is_pair(const std::string& argument) {
  std::error_code ignored;
  return argument.find('=') != std::string::npos && !std::filesystem::exists(argument, ignored);
}

// Copies a command line. An option consumes the "--" that ends its list.
class ListEnder {
 public:
  explicit ListEnder(const CLI::App& app) : command_(&app) {}

  void add(const std::string& argument) {
    if (std::exchange(awaits_value_, false)) {
      // The first value belongs to the option, whatever it looks like.
    } else if (argument.size() > 1 && argument.starts_with('-')) {
      begin_option(argument);
    } else {
      place_word(argument);
    }
    arguments_.push_back(argument);
  }

  std::vector<std::string> finish() && {
    const auto required = command_->get_options([this](const CLI::Option* option) {
      return option->get_positional() && option->get_required() && !named_.contains(option);
    });
    if (last_extra_value_.has_value() && positionals_ + 1 == required.size()) {
      arguments_.insert(arguments_.begin() + *last_extra_value_, "--");
    }
    return std::move(arguments_);
  }

 private:
  void begin_option(const std::string& argument) {
    const std::size_t equals = argument.find('=');
    const CLI::Option* option = find_option(*command_, argument.substr(0, equals));
    named_.insert(option);
    list_ = option != nullptr && option->get_allow_extra_args() ? option : nullptr;
    awaits_value_ =
        option != nullptr && option->get_items_expected_min() > 0 && equals == std::string::npos;
  }

  void place_word(const std::string& word) {
    const auto commands =
        command_->get_subcommands([&](const CLI::App* each) { return each->check_name(word); });
    if (!commands.empty()) {
      command_ = commands.front();
      list_ = nullptr;
    } else if (list_ == nullptr) {
      ++positionals_;
    } else if (!takes_pairs(*list_)) {
      last_extra_value_ = std::ssize(arguments_);
    } else if (!is_pair(word)) {
      arguments_.emplace_back("--");
      list_ = nullptr;
      ++positionals_;
    }
  }

  const CLI::App* command_;
  std::vector<std::string> arguments_;
  std::set<const CLI::Option*> named_;
  const CLI::Option* list_ = nullptr;  // the option that would take the next word
  bool awaits_value_ = false;
  std::size_t positionals_ = 0;
  std::optional<std::ptrdiff_t> last_extra_value_;
};

}  // namespace

std::vector<std::string> end_option_lists(const CLI::App& app, int argc, char** argv) {
  ListEnder ender(app);
  for (const char* argument : std::span(argv + 1, argv + argc)) {
    ender.add(argument);
  }
  return std::move(ender).finish();
}

}  // namespace weir::cli
