#include "apps/weir/completion.h"

#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/input/text/escape.h"
#include "apps/weir/command_line.h"

#include <weir/operators/application_state.h>
#include <weir/runtime/logger.h>

#include <set>
#include <sstream>

namespace weir::cli {
namespace {

constexpr std::string_view kBashScript = R"sh(# bash completion for weir
_weir() {
  local word
  COMPREPLY=()
  while IFS= read -r word; do
    printf -v word %q "$word"
    COMPREPLY+=("$word")
  done < <("${1/#\~\//$HOME/}" __complete "${COMP_WORDS[@]:1:COMP_CWORD-1}" "$2" 2>/dev/null)
}
complete -o default -F _weir weir
)sh";

constexpr std::string_view kZshScript = R"sh(#compdef weir
_weir() {
  local -a found
  found=(${(f)"$(${~words[1]} __complete "${(@Q)words[2,CURRENT-1]}" "$PREFIX" 2>/dev/null)"})
  if (( $#found )); then compadd -a found; else _files; fi
}
if [[ $funcstack[1] == _weir ]]; then _weir "$@"; else compdef _weir weir; fi
)sh";

Result<std::vector<std::string>> stored_names(const std::string& data, const std::string& kind) {
  WEIR_TRY_ASSIGN(const auto opened, LogHandle::open({data}, Access::kRead));
  if (kind == "GROUP") {
    return opened->admin().list_groups();
  }
  if (kind == "APP") {
    return list_applications(posix_file_system(), opened->state_directory());
  }
  WEIR_TRY_ASSIGN(const std::vector<TopicDescription> topics, opened->admin().list_topics());
  std::vector<std::string> names;
  names.reserve(topics.size());
  for (const TopicDescription& topic : topics) {
    names.push_back(topic.name);
  }
  return names;
}

// Tracks where in the command tree a partial command line ends.
class CompletionCursor {
 public:
  explicit CompletionCursor(const CLI::App& root) : root_(root), command_(&root) {}

  void advance(const std::string& word) {
    if (word == "=") {  // bash splits "--data=x" and "--config k=v" at the equals sign
      expects_value_ = option_ != nullptr;
    } else if (expects_value_) {
      take_value(word);
    } else if (word.starts_with('-')) {
      take_option(word);
    } else if (const CLI::App* next = find_command(*command_, word)) {
      command_ = word == "help" ? &root_ : next;
    } else {
      ++positionals_;
    }
  }

  std::vector<std::string> candidates(const std::string& prefix) const {
    if (expects_value_) {
      return values_of(*option_);
    }
    if (prefix.starts_with('-')) {
      return option_names();
    }
    const std::vector<const CLI::Option*> positionals =
        command_->get_options([](const CLI::Option* option) { return option->get_positional(); });
    if (positionals_ < positionals.size()) {
      return values_of(*positionals[positionals_]);
    }
    std::vector<std::string> names;
    for (const CLI::App* command : command_->get_subcommands({})) {
      names.push_back(command->get_name());
    }
    return names;
  }

 private:
  void take_option(const std::string& word) {
    const std::string name = word.substr(0, word.find('='));
    option_ = command_->get_option_no_throw(name);
    if (option_ == nullptr) {
      option_ = root_.get_option_no_throw(name);
    }
    expects_value_ = option_ != nullptr && option_->get_items_expected_min() > 0;
    if (expects_value_ && name != word) {
      take_value(word.substr(name.size() + 1));
    }
  }

  void take_value(const std::string& value) {
    expects_value_ = false;
    if (option_->check_lname("data")) {
      data_ = value;
    }
    is_remote_ = is_remote_ || option_->check_lname("bootstrap-server");
  }

  std::vector<std::string> option_names() const {
    std::vector<std::string> names;
    for (const CLI::App* command : {command_, &root_}) {
      for (const CLI::Option* option : command->get_options()) {
        for (const std::string& name : option->get_lnames()) {
          names.push_back("--" + name);
        }
      }
    }
    return names;
  }

  std::vector<std::string> values_of(const CLI::Option& option) const {
    const std::string type = option.get_type_name();
    if (!is_remote_ && (type == "TOPIC" || type == "GROUP" || type == "APP")) {
      const Result<std::vector<std::string>> names = stored_names(data_, type);
      return names.ok() ? *names : std::vector<std::string>();
    }
    std::vector<std::string> choices;
    std::istringstream parts(type);
    for (std::string choice; std::getline(parts, choice, '|') && choice != type;) {
      choices.push_back(choice);
    }
    return choices;
  }

  const CLI::App& root_;
  const CLI::App* command_;
  const CLI::Option* option_ = nullptr;  // the most recent one
  bool expects_value_ = false;
  bool is_remote_ = false;  // the shell must not wait for a cluster
  std::size_t positionals_ = 0;
  std::string data_ = default_data_directory();
};

}  // namespace

int print_completion_script(const CommonOptions& /*common*/, const std::string& shell) {
  Output().write(shell == "zsh" ? kZshScript : kBashScript);
  return kOk;
}

int print_completions(const CLI::App& root, std::vector<std::string> words) {
  set_log_level(LogLevel::kOff);
  const std::string prefix = words.back();
  words.pop_back();
  CompletionCursor cursor(root);
  for (const std::string& word : words) {
    cursor.advance(word);
  }
  const std::vector<std::string> candidates = cursor.candidates(prefix);
  Output out;
  for (const std::string& name : std::set<std::string>(candidates.begin(), candidates.end())) {
    if (name.starts_with(prefix) && escaped(name) == name) {
      out.line(name);
    }
  }
  return kOk;
}

}  // namespace weir::cli
