#include "apps/lib/cli/console_options.h"

#include "apps/lib/cli/console_server.h"

#include <CLI/CLI.hpp>

#include <array>

namespace weir::cli {
namespace {

struct ConsoleFlag {
  const char* name;
  const char* setting;
  const char* type_name;  // null: it takes no value
  const char* help;
};

constexpr std::array kConsoleFlags{
    ConsoleFlag{"allow-writes", "weir.console.allow.writes", nullptr,
                "Let the console produce, reset offsets, and redrive or discard dead letters"},
    ConsoleFlag{"token-file", "weir.console.token.file", "FILE",
                "File with the console's token (default: a random one is printed)"},
    ConsoleFlag{"allowed-hosts", "weir.console.allowed.hosts", "NAME[,NAME]",
                "Host names under which browsers reach the console"},
    ConsoleFlag{"certificate", "weir.console.certificate.file", "FILE",
                "PEM certificate chain for serving the console over HTTPS"},
    ConsoleFlag{"key", "weir.console.key.file", "FILE", "PEM private key of that certificate"},
    ConsoleFlag{"allow-plaintext", "weir.console.allow.plaintext", nullptr,
                "Allow the console on an address other than loopback without TLS"},
    ConsoleFlag{"scans-max", "weir.console.scans.max", "N",
                "Record and store scans that the console runs at a time (default 2)"}};

void add_console_flag(CLI::App& app, ConsoleSettings& flags, const std::string& prefix,
                      const ConsoleFlag& flag) {
  const auto set = [&flags, name = flag.setting](const std::string& value) { flags[name] = value; };
  CLI::Option* const option =
      flag.type_name == nullptr
          ? app.add_flag_callback(
                prefix + flag.name, [set] { set("true"); }, flag.help)
          : app.add_option_function<std::string>(prefix + flag.name, set, flag.help)
                ->type_name(flag.type_name);
  option->group("Console");
}

}  // namespace

void add_console_options(CLI::App& app, ConsoleSettings& flags) {
  add_console_flag(app, flags, "--",
                   {"console", kConsoleListen, "[HOST:]PORT",
                    "Serve the web console; HOST defaults to 127.0.0.1"});
  add_console_companions(app, flags, "--console-");
}

void add_console_companions(CLI::App& app, ConsoleSettings& flags, const std::string& prefix) {
  for (const ConsoleFlag& flag : kConsoleFlags) {
    add_console_flag(app, flags, prefix, flag);
  }
}

Result<ConsoleSettings> take_console_settings(std::map<std::string, std::string>& settings,
                                              const ConsoleSettings& flags) {
  const std::string prefix = "weir.console.";
  ConsoleSettings taken = flags;
  for (auto setting = settings.lower_bound(prefix);
       setting != settings.end() && setting->first.starts_with(prefix);) {
    taken.insert(settings.extract(setting++));
  }
  if (taken.empty()) {
    return taken;
  }
  WEIR_TRY(ConsoleServer::check(taken));
  if (!taken[kConsoleListen].empty()) {
    return taken;
  }
  if (flags.size() > flags.count(kConsoleListen)) {
    return Error(Errc::kInvalidArgument, "the --console-* options require --console [HOST:]PORT");
  }
  return ConsoleSettings();
}

}  // namespace weir::cli
