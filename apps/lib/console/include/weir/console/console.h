#pragma once

#include <weir/log/shared_log.h>
#include <weir/operators/app.h>
#include <weir/runtime/backend.h>
#include <weir/runtime/result.h>
#include <weir/runtime/settings.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

/// @file
/// The web console and its JSON API (`docs/reference/console.md`). Link `weir::console`.

namespace weir {

class SessionProcessor;
/// @cond INTERNAL
namespace console {
struct RunResults;
}
/// @endcond

/// The settings of a console.
struct ConsoleOptions {
  /// `weir.console.listen`: `[HOST:]PORT`. The host defaults to 127.0.0.1, and port 0 selects a
  /// free one.
  std::string listen = "8080";
  /// `weir.console.allow.writes`: whether users may produce, reset offsets, redrive and discard.
  bool allow_writes = false;
  /// `weir.console.token.file`: a file with the token. If it is empty, the token is random.
  std::string token_file = {};
  /// `weir.console.allowed.hosts`: the comma-separated host names under which browsers reach the
  /// console. `localhost` and numeric addresses need not be listed.
  std::string allowed_hosts = {};
  /// `weir.console.allow.plaintext`: permits an address other than loopback without TLS.
  bool allow_plaintext = false;
  /// `weir.console.certificate.file`: a PEM certificate chain. If it is empty, the console uses the
  /// TLS settings of the server in this process, if there are any.
  std::string certificate_file = {};
  /// `weir.console.key.file`: the PEM private key, unless it is in the certificate file.
  std::string key_file = {};
  /// `weir.console.scans.max`: how many requests may scan records or stores at the same time.
  std::int64_t scans_max = 2;

  /// Reads the settings by their names.
  ///
  /// Errors: `kInvalidConfig`, which lists every unknown name and invalid value.
  static Result<ConsoleOptions> parse(const std::map<std::string, std::string>& given);
};

/// Returns every setting of `ConsoleOptions` with its default and a description.
std::vector<SettingDescription> console_settings();

/// What a console shows in addition to its log. Everything that it points to must outlive the
/// console.
struct ConsoleScope {
  std::vector<App*> apps = {};                     ///< The pipelines of this process.
  std::vector<SessionProcessor*> processors = {};  ///< The session processors of this process.
  /// The server that this process has started on an `EmbeddedLog`. Its TLS settings, users and ACLs
  /// then apply. Those of a `SharedLog` apply without it.
  const log::Server* server = nullptr;
  /// The address and client settings of a `KafkaBackend`, with which the console shows its nodes.
  std::optional<log::NodeAccess> cluster = {};
  /// Decodes records. The default is that of the first pipeline that has one, or else the registry
  /// that is built into the log.
  std::shared_ptr<SchemaRegistry> schema_registry = {};
  /// Where applications keep their local state. The default is that of the first pipeline, or else
  /// that of the data directory.
  std::string state_directory = {};
  /// `HOST:PORT` of the status pages of applications in other processes.
  std::vector<std::string> app_addresses = {};
  std::string program = {};  ///< The name under which the console presents this process.
  /// @cond INTERNAL
  const console::RunResults* run = nullptr;
  /// @endcond
};

/// Serves the console on threads of its own until it is destroyed.
///
/// Every request must be authenticated. If a server in this process has users, the console accepts
/// those and applies their ACLs. Otherwise it accepts a token, whose holder can see everything
/// that this process can.
///
/// Threading: thread-safe.
class Console {
 public:
  /// Starts a console for `backend`, which must outlive it.
  ///
  /// Errors: `kInvalidArgument` or `kInvalidConfig` for a wrong or unsafe setting; `kIo` if the
  /// address is in use.
  static Result<std::unique_ptr<Console>> start(Backend& backend, const ConsoleOptions& options,
                                                const ConsoleScope& scope = {});
  /// Starts a console for the data directory `path` without holding it, so that other processes can
  /// start and stop on it. `client_properties` are used while it belongs to a running cluster node.
  ///
  /// Errors: as `start()`, and `kNotFound` if there is no such data directory.
  static Result<std::unique_ptr<Console>> start_on_directory(
      const std::string& path, const ConsoleOptions& options, const ConsoleScope& scope = {},
      const std::map<std::string, std::string>& client_properties = {});
  /// Interrupts scans and long polls, and waits for the requests that are running.
  virtual ~Console() = default;

  /// Returns the address to open in a browser. It is a secret if it ends with `#token=...`, as it
  /// does if the token is random.
  virtual std::string url() const = 0;
};

///@{
/// Like `run_until_signal()`, but also serves a console and prints its address to stderr.
///
/// Errors: those of `run_until_signal()` and `Console::start()`.
Status run_with_console(Topology topology, AppOptions options, Backend& backend,
                        const ConsoleOptions& console = {});
Status run_with_console(SessionProcessor& processor, Backend& backend,
                        const ConsoleOptions& console = {});
///@}

}  // namespace weir
