#include "apps/lib/report/output_type_cache.h"

#include "apps/lib/report/bounded_backend.h"
#include "apps/lib/report/scan_environment.h"

#include <weir/operators/internal/plan_topics.h>

namespace weir::report {
namespace {

constexpr Duration kOutputTypesAge = std::chrono::seconds(5);
constexpr Duration kOutputTypesTimeMax = std::chrono::seconds(5);
constexpr Duration kOutputTypesWaitMax = std::chrono::seconds(3);  // of a request

// It finds an offline partition, for which the backend would wait.
std::unique_ptr<log::LogSurvey> survey_if_remote(const LogAccess& access) {
  return access.embedded == nullptr ? open_survey(access) : nullptr;
}

Result<internal::OutputTypes> read_available_types(const ScanEnvironment& environment) {
  WEIR_TRY_ASSIGN(const std::vector<TopicDescription> topics,
                  internal::list_plans_topics(environment.log.admin()));
  for (const TopicDescription& plans : topics) {
    WEIR_TRY(environment.check_online(plans));
  }
  BoundedBackend log(environment.log, kOutputTypesTimeMax, {});
  return internal::read_output_types_in(log, topics);
}

internal::OutputType type_or_empty(const internal::OutputTypes& types, const std::string& topic) {
  const auto found = types.find(topic);
  return found == types.end() ? internal::OutputType() : found->second;
}

}  // namespace

Result<internal::OutputType> recorded_output_type(const LogAccess& access,
                                                  const std::string& topic) {
  const std::unique_ptr<log::LogSurvey> survey = survey_if_remote(access);
  WEIR_TRY_ASSIGN(const internal::OutputTypes types,
                  read_available_types({*access.backend, survey.get()}));
  return type_or_empty(types, topic);
}

OutputTypeCache::OutputTypeCache(const LogAccess& access)
    : log_(*access.backend), survey_(survey_if_remote(access)) {}

internal::OutputType OutputTypeCache::type_of(const std::string& topic) {
  const auto types = types_.get(calls_, {kOutputTypesAge, kOutputTypesAge, kOutputTypesWaitMax},
                                [this] { return read_available_types({log_, survey_.get()}); });
  return types.ok() ? type_or_empty(**types, topic) : internal::OutputType();
}

}  // namespace weir::report
