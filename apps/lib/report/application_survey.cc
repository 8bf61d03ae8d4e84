#include "apps/lib/report/application_survey.h"

#include "apps/lib/report/application_findings.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <future>
#include <iterator>

namespace weir::report {
namespace {

constexpr std::size_t kConcurrentApplicationsMax = 32;
constexpr const char* kUnreadApplicationAdvice =
    "Check that the servers and the application are running, and ask again.";

Finding unread_source(Severity severity, const std::string& text) {
  return {severity, "applicationsUnchecked", text, kUnreadApplicationAdvice, {}, "applications"};
}

void add_unread_sources(const ApplicationCatalog& catalog, const ApplicationReader& who,
                        std::vector<Finding>& unread) {
  const Severity severity = catalog.has_outage ? Severity::kWarning : Severity::kNotice;
  if (!who.is_unrestricted && !catalog.errors.empty()) {
    unread.push_back(unread_source(
        severity, "Some applications may be missing, because a source cannot be read."));
    return;
  }
  for (const std::string& error : catalog.errors) {
    unread.push_back(unread_source(severity, error));
  }
}

Finding unread_application(const std::string& id, const Error& error,
                           const ApplicationReader& who) {
  return {error.code() == Errc::kUnauthorized ? Severity::kNotice : Severity::kWarning,
          "applicationsUnchecked",
          fmt::format("Application {} cannot be read{}", id,
                      who.is_unrestricted ? ": " + outage_cause(error) : "."),
          kUnreadApplicationAdvice,
          {"topology", id}};
}

// A holder writes this file last.
void find_abandoned_directory(const ApplicationSources& sources, std::vector<Finding>& findings) {
  if (!is_directory_at_rest(sources) ||
      path_exists(posix_file_system(), join_path(sources.directory, "log/.kafka_cleanshutdown"))) {
    return;
  }
  findings.push_back(
      {Severity::kWarning,
       "directoryAbandoned",
       fmt::format("No process holds data directory {}. Its last holder ended without closing it, "
                   "so no application on it is running.",
                   sources.directory),
       "Start `weir serve` or the program on the directory again. That recovers the log.",
       {"cluster"},
       "directory " + sources.directory});
}

}  // namespace

ApplicationSurvey survey_applications(ApplicationCache& cache, const ApplicationReader& who,
                                      Duration time_max) {
  const MonotonicTime deadline = system_clock().monotonic() + time_max;
  const std::shared_ptr<const ApplicationCatalog> catalog = cache.catalog(time_max);
  ApplicationSurvey survey;
  add_unread_sources(*catalog, who, survey.unread);
  std::deque<std::pair<std::string, std::future<Result<ApplicationReader::Handle>>>> asked;
  const auto collect_first = [&] {
    const Result<ApplicationReader::Handle> status = asked.front().second.get();
    if (!status.ok()) {
      survey.unread.push_back(unread_application(asked.front().first, status.error(), who));
    } else if (ApplicationReader::Handle visible = who.visible_part(*status)) {
      survey.applications.push_back(std::move(visible));
    }
    asked.pop_front();
  };
  for (const auto& entry : catalog->entries) {
    const std::string& id = entry.first;
    if (!who.may_list(id)) {
      continue;
    }
    if (asked.size() == kConcurrentApplicationsMax) {
      collect_first();
    }
    const Duration left = deadline - system_clock().monotonic();
    asked.emplace_back(id, std::async(std::launch::async, [&cache, &catalog, &id, left] {
                         return cache.status(id, *catalog, left);
                       }));
  }
  while (!asked.empty()) {
    collect_first();
  }
  return survey;
}

std::set<std::string> find_application_problems(ApplicationCache& cache,
                                                const ApplicationReader& who, Duration time_max,
                                                std::vector<Finding>& findings) {
  ApplicationSurvey survey = survey_applications(cache, who, time_max);
  std::ranges::move(survey.unread, std::back_inserter(findings));
  std::set<std::string> explained;
  for (const ApplicationReader::Handle& status : survey.applications) {
    std::ranges::move(application_findings(*status, system_clock().now()),
                      std::back_inserter(findings));
    if (interruption_of(*status, system_clock().now()).has_value()) {
      explained.merge(groups_of_application(*status));
    }
  }
  if (who.is_unrestricted) {
    find_abandoned_directory(cache.sources(), findings);
  }
  return explained;
}

}  // namespace weir::report
