#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/input/text/escape.h"
#include "apps/lib/report/json_values.h"
#include "apps/weir/commands.h"
#include "apps/weir/server_commands.h"

#include <weir/log/server.h>

#include <fmt/format.h>

#include <termios.h>
#include <unistd.h>

namespace weir::cli {
namespace {

constexpr std::size_t kPasswordLineMax = 4096;  // more than add_user() accepts
constexpr char kInterruptKey = '\x03';

std::string read_password_line() {
  std::string line;
  char c = 0;
  while (line.size() < kPasswordLineMax && !line.ends_with(kInterruptKey) &&
         ::read(STDIN_FILENO, &c, 1) == 1 && c != '\n') {
    line += c;
  }
  if (line.ends_with('\r')) {
    line.pop_back();
  }
  return line;
}

std::string prompt_for_password(const termios& original, std::string_view prompt) {
  // Ctrl-C ends the line instead of raising a signal, which would leave the echo off.
  termios hidden = original;
  hidden.c_lflag &= ~static_cast<tcflag_t>(ECHO | ISIG);
  hidden.c_cc[VEOL] = kInterruptKey;
  ::tcsetattr(STDIN_FILENO, TCSANOW, &hidden);
  say("{}", prompt);
  std::string line = read_password_line();
  ::tcsetattr(STDIN_FILENO, TCSANOW, &original);
  say("\n");
  return line;
}

Result<std::string> read_password() {
  termios original{};
  if (::tcgetattr(STDIN_FILENO, &original) != 0) {
    return read_password_line();
  }
  std::string password = prompt_for_password(original, "Password: ");
  if (password.ends_with(kInterruptKey) ||
      password != prompt_for_password(original, "Repeat the password: ")) {
    return Error(Errc::kInvalidArgument, "the password was not confirmed; nothing was changed");
  }
  return password;
}

}  // namespace

int user_add(const CommonOptions& /*common*/, const UserOptions& options) {
  const Result<std::string> password = read_password();
  const Status done =
      password.ok() ? log::add_user(options.file, options.name, *password) : password.status();
  return done.ok() ? kOk : report(kProgram, done.error());
}

int user_delete(const CommonOptions& /*common*/, const UserOptions& options) {
  const Status done = log::delete_user(options.file, options.name);
  return done.ok() ? kOk : report(kProgram, done.error());
}

int user_list(const CommonOptions& common, const UserOptions& options) {
  const Result<std::vector<std::string>> names = log::list_users(options.file);
  if (!names.ok()) {
    return report(kProgram, names.error());
  }
  Output out;
  for (const std::string& name : *names) {
    out.line(common.format == Format::kText ? escaped(name) : report::json_text({{"user", name}}));
  }
  return kOk;
}

}  // namespace weir::cli
