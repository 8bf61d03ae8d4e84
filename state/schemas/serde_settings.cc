#include "state/schemas/serde_settings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <initializer_list>

namespace weir::state {
namespace {

using SettingMap = std::map<std::string, std::string>;

// The position of the setting's value among `choices`. A Java class can have its package.
Result<std::optional<std::size_t>> find_choice(const SettingMap& settings, const std::string& name,
                                               std::initializer_list<std::string_view> choices) {
  const auto setting = settings.find(name);
  if (setting == settings.end()) {
    return std::optional<std::size_t>();
  }
  const std::string& value = setting->second;
  const auto* const found = std::ranges::find(choices, value.substr(value.rfind('.') + 1));
  if (found == choices.end()) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("the setting {} is '{}'; use one of {}", name, value,
                             fmt::join(choices.begin(), choices.end(), ", ")));
  }
  return std::optional(static_cast<std::size_t>(found - choices.begin()));
}

Result<std::optional<bool>> find_flag(const SettingMap& settings, const std::string& name) {
  WEIR_TRY_ASSIGN(const auto choice, find_choice(settings, name, {"false", "true"}));
  return choice ? std::optional(*choice == 1) : std::nullopt;
}

}  // namespace

Result<SerdeSettings> SerdeSettings::parse(const SettingMap& settings, RecordPart part) {
  const std::string side = part == RecordPart::kKey ? "key" : "value";
  WEIR_TRY_ASSIGN(const auto registers, find_flag(settings, "auto.register.schemas"));
  WEIR_TRY_ASSIGN(const auto uses_latest, find_flag(settings, "use.latest.version"));
  WEIR_TRY_ASSIGN(const auto validates, find_flag(settings, "json.fail.invalid.schema"));
  WEIR_TRY_ASSIGN(const auto strategy, find_choice(settings, side + ".subject.name.strategy",
                                                   {"TopicNameStrategy", "RecordNameStrategy",
                                                    "TopicRecordNameStrategy"}));
  WEIR_TRY_ASSIGN(const auto location,
                  find_choice(settings, side + ".schema.id.serializer",
                              {"PrefixSchemaIdSerializer", "HeaderSchemaIdSerializer"}));
  WEIR_TRY_ASSIGN(const auto mismatch,
                  find_choice(settings, "weir.schema.mismatch", {"stop", "bad_record"}));
  if (registers.value_or(false) && uses_latest.value_or(false)) {
    return Error(Errc::kInvalidConfig,
                 "auto.register.schemas and use.latest.version are both true; remove one");
  }
  return SerdeSettings{.registers_schemas = registers.value_or(!uses_latest.value_or(false)),
                       .uses_latest_version = uses_latest.value_or(false),
                       .subject_strategy = static_cast<SubjectStrategy>(strategy.value_or(0)),
                       .id_location = static_cast<SchemaIdLocation>(location.value_or(0)),
                       .validates_json = validates,
                       .is_mismatch_bad_record = mismatch.value_or(0) == 1};
}

}  // namespace weir::state
