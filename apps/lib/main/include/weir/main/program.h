#pragma once

#include <weir/weir.h>

#include <chrono>
#include <concepts>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

// The target weir::registry_client defines the macro for the code that links it.
#ifdef WEIR_WITH_REGISTRY_CLIENT
#include <weir/state/registry/schema_registry_client.h>
#endif

/// @file
/// A program with options of its own (`docs/reference/main.md`). Link `weir::main`.

namespace weir {

struct Job;

/// @cond INTERNAL
namespace main_program {
struct ProgramParts;

using RegistryClientOpener = Result<std::shared_ptr<SchemaRegistry>> (*)(
    const std::map<std::string, std::string>&, const Clock&);
// Lets run_main() use schema.registry.url, without a dependency of weir::main on libcurl.
bool offer_registry_client(RegistryClientOpener open) noexcept;
#ifdef WEIR_WITH_REGISTRY_CLIENT
inline const bool kOffersRegistryClient = offer_registry_client(&open_registry_client);
#endif
}  // namespace main_program
/// @endcond

/// What `run_main()` passes to the function that defines a program.
///
/// Threading: Use it only during that call. Let the topology's functions capture the values that it
/// returns, and not the object.
class Program {
 public:
  /// @cond INTERNAL
  Program(main_program::ProgramParts& parts, AppOptions defaults)
      : options(std::move(defaults)), parts_(parts) {}
  /// @endcond
  Program(const Program&) = delete;
  Program& operator=(const Program&) = delete;
  ~Program() = default;

  ///@{
  /// Declares the option `--name`, and returns its value on the command line, or else `fallback`.
  ///
  /// A `bool` is a flag, which `--name=false` turns off. A duration is written like `250ms`, `45s`,
  /// `30min`, `12h`, `7d` or `2w`, and is returned in milliseconds.
  ///
  /// Errors: For an invalid value, a name of `run_main()` or one that is declared twice, it returns
  /// `fallback`. The program then reports the mistake and exits with code 2, instead of running.
  template <class T>
    requires std::integral<T> || std::floating_point<T>
  auto option(std::string_view name, T fallback, std::string_view help = {}) {
    using Limits = std::numeric_limits<T>;
    if constexpr (std::same_as<T, bool>) {
      return flag(name, fallback, help);
    } else if constexpr (std::floating_point<T>) {
      return number(name, static_cast<double>(fallback), help);
    } else if constexpr (std::signed_integral<T>) {
      return static_cast<T>(signed_integer(name, fallback, Limits::max(), help));
    } else {
      return static_cast<T>(unsigned_integer(name, fallback, Limits::max(), help));
    }
  }
  std::string option(std::string_view name, std::string_view fallback, std::string_view help = {});
  std::chrono::milliseconds option(std::string_view name, std::chrono::milliseconds fallback,
                                   std::string_view help = {});
  ///@}

  /// Returns the registry that the program's serdes use, for the functions of its topology. Its
  /// calls fail with `kClosed` unless the topology is running. A run on files or a replay keeps new
  /// schemas in memory.
  std::shared_ptr<SchemaRegistry> schema_registry() const;

  /// Runs an import or an export of `<weir/main/jobs.h>` beside the topology.
  void add_job(Job job);

  StreamBuilder builder;  ///< Becomes the program's topology.
  AppOptions options;     ///< The given options, which the command line has yet to override.

 private:
  bool flag(std::string_view name, bool fallback, std::string_view help);
  double number(std::string_view name, double fallback, std::string_view help);
  std::int64_t signed_integer(std::string_view name, std::int64_t fallback, std::int64_t max,
                              std::string_view help);
  std::uint64_t unsigned_integer(std::string_view name, std::uint64_t fallback, std::uint64_t max,
                                 std::string_view help);

  main_program::ProgramParts& parts_;
};

/// Calls `define` once, and then runs its topology like the other `run_main()`. It also calls
/// `define` for `--help`, so that function should do no more than build the topology.
///
/// @code
/// return weir::run_main(argc, argv, {.application_id = "rides"}, [](weir::Program& p) {
///   long_rides(p.builder, p.option("limit", std::chrono::minutes(30), "The longest ride"));
/// });
/// @endcode
int run_main(int argc, char** argv, AppOptions options,
             const std::function<void(Program&)>& define);

}  // namespace weir
