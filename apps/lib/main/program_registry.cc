#include "apps/lib/main/program_registry.h"

#include "apps/lib/main/trial_registry.h"

#include <weir/log/internal/remote_waits.h>
#include <weir/main/program.h>
#include <weir/registry/open_schema_registry.h>

#include <algorithm>
#include <utility>

namespace weir::main_program {
namespace {

RegistryClientOpener g_open_client = nullptr;  // set before main()

}  // namespace

bool offer_registry_client(RegistryClientOpener open) noexcept {
  g_open_client = open;
  return true;
}

void ProgramRegistry::configure(std::vector<std::string>& config,
                                std::shared_ptr<SchemaRegistry> given) {
  std::erase_if(config, [this](const std::string& pair) {
    const std::size_t equals = pair.find('=');
    const bool is_ours = equals != std::string::npos &&
                         (pair.starts_with("schema.registry.") || pair.starts_with("basic.auth.") ||
                          pair.starts_with("bearer.auth."));
    if (is_ours) {
      settings_[pair.substr(0, equals)] = pair.substr(equals + 1);
    }
    return is_ours;
  });
  given_ = settings_.empty() ? std::move(given) : nullptr;
}

Result<std::shared_ptr<SchemaRegistry>> ProgramRegistry::open(Backend& log) {
  if (given_ != nullptr) {
    return forward_to(given_);
  }
  if (!settings_.empty() && !settings_.contains("schema.registry.url")) {
    return Error(Errc::kInvalidConfig, settings_.begin()->first +
                                           " is set without schema.registry.url; set the URL, or "
                                           "remove the setting to use the built-in registry");
  }
  BuiltinRegistryOptions builtin{.creates_topic = false};
  builtin.timeout = std::max(builtin.timeout, log::api_timeout_of(log).value_or(Duration()));
  WEIR_TRY_ASSIGN(auto registry, open_schema_registry(log, settings_, builtin, g_open_client));
  return forward_to(std::move(registry));
}

Result<std::shared_ptr<SchemaRegistry>> ProgramRegistry::open_trial(Backend& log) {
  WEIR_TRY_ASSIGN(auto real, open(log));
  return forward_to(make_trial_registry(std::move(real)));
}

std::shared_ptr<SchemaRegistry> ProgramRegistry::open_empty() {
  return forward_to(make_memory_registry());
}

std::shared_ptr<SchemaRegistry> ProgramRegistry::forward_to(
    std::shared_ptr<SchemaRegistry> registry) {
  const MutexLock lock(mutex_);
  target_ = registry;
  return registry;
}

Result<std::shared_ptr<SchemaRegistry>> ProgramRegistry::target() {
  const MutexLock lock(mutex_);
  if (std::shared_ptr<SchemaRegistry> registry = target_.lock()) {
    return registry;
  }
  return Error(Errc::kClosed,
               "the program's schema registry is not open; use it in the functions of the "
               "topology, and with --from-dir, set schema.registry.url");
}

Result<SchemaHandle> ProgramRegistry::schema_by_id(std::int32_t id) {
  WEIR_TRY_ASSIGN(const auto registry, target());
  return registry->schema_by_id(id);
}

Result<SchemaHandle> ProgramRegistry::schema_by_guid(const Uuid& guid) {
  WEIR_TRY_ASSIGN(const auto registry, target());
  return registry->schema_by_guid(guid);
}

Result<SchemaHandle> ProgramRegistry::schema_version(std::string_view subject,
                                                     std::int32_t version) {
  WEIR_TRY_ASSIGN(const auto registry, target());
  return registry->schema_version(subject, version);
}

Result<SchemaHandle> ProgramRegistry::register_schema(std::string_view subject,
                                                      const SchemaDefinition& definition) {
  WEIR_TRY_ASSIGN(const auto registry, target());
  return registry->register_schema(subject, definition);
}

Result<SchemaHandle> ProgramRegistry::look_up(std::string_view subject,
                                              const SchemaDefinition& definition) {
  WEIR_TRY_ASSIGN(const auto registry, target());
  return registry->look_up(subject, definition);
}

Result<std::vector<std::string>> ProgramRegistry::incompatibilities(
    std::string_view subject, const SchemaDefinition& definition) {
  WEIR_TRY_ASSIGN(const auto registry, target());
  return registry->incompatibilities(subject, definition);
}

Result<std::vector<std::string>> ProgramRegistry::subjects() {
  WEIR_TRY_ASSIGN(const auto registry, target());
  return registry->subjects();
}

Result<std::vector<std::int32_t>> ProgramRegistry::versions(std::string_view subject) {
  WEIR_TRY_ASSIGN(const auto registry, target());
  return registry->versions(subject);
}

Result<std::string> ProgramRegistry::compatibility_level(std::string_view subject) {
  WEIR_TRY_ASSIGN(const auto registry, target());
  return registry->compatibility_level(subject);
}

std::string ProgramRegistry::find_mismatch(std::string_view topic) {
  const auto registry = target();
  return registry.ok() ? internal::find_registry_mismatch(**registry, topic) : std::string();
}

void ProgramRegistry::note_id(std::string_view topic, std::int32_t id) {
  if (const auto registry = target(); registry.ok()) {
    internal::note_schema_id(**registry, topic, id);
  }
}

}  // namespace weir::main_program
