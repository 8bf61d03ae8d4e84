#include "apps/lib/report/application_cache.h"

#include "apps/lib/report/application_reader.h"

#include <fmt/format.h>

namespace weir::report {
namespace {

constexpr Duration kCatalogAgeMax = std::chrono::seconds(5);
constexpr Duration kStatusAgeMin = std::chrono::milliseconds(500);
constexpr Duration kStatusAgeMax = std::chrono::seconds(5);
// For the pages of one application, which have nothing else to show.
constexpr Duration kApplicationWaitMax = std::chrono::seconds(30);

}  // namespace

std::shared_ptr<const ApplicationCatalog> ApplicationCache::catalog(Duration wait_max) {
  return catalog(kCatalogAgeMax, wait_max);
}

std::shared_ptr<const ApplicationCatalog> ApplicationCache::catalog(Duration age_max,
                                                                    Duration wait_max) {
  const std::shared_ptr<const ApplicationCatalog> earlier = catalog_.latest();
  const auto current = catalog_.get(calls_, {age_max, age_max, wait_max}, [this, earlier] {
    return Result<ApplicationCatalog>(read_application_catalog(sources_, earlier.get()));
  });
  if (current.ok()) {
    return *current;
  }
  auto outdated = std::make_shared<ApplicationCatalog>(earlier ? *earlier : ApplicationCatalog());
  outdated->errors = {fmt::format(
      "Applications and session processors may be missing, because they cannot be listed: {}.",
      current.error().message())};
  outdated->has_outage = true;
  return outdated;
}

std::shared_ptr<ApplicationCache::Slot> ApplicationCache::slot_of(const std::string& id,
                                                                  const ApplicationCatalog& known) {
  const MutexLock lock(slots_mutex_);
  std::shared_ptr<Slot>& slot = slots_[id];
  if (slot == nullptr) {
    slot = std::make_shared<Slot>();
    std::erase_if(slots_, [&](const auto& entry) { return !known.entries.contains(entry.first); });
  }
  return slot;
}

Result<std::shared_ptr<const ApplicationStatus>> ApplicationCache::status(const std::string& id) {
  std::shared_ptr<const ApplicationCatalog> known = catalog(std::chrono::seconds(1));
  if (!known->entries.contains(id)) {
    known = catalog(kStatusAgeMin, kApplicationWaitMax);  // it may just have started
  }
  if (!known->entries.contains(id)) {
    return Error(known->errors.empty() ? Errc::kNotFound : Errc::kUnavailable,
                 fmt::format("application {} was not found; /apps lists the applications{}", id,
                             known->errors.empty() ? "" : " and the sources that failed"));
  }
  return status(id, *known, kApplicationWaitMax);
}

Result<std::shared_ptr<const ApplicationStatus>> ApplicationCache::status(
    const std::string& id, const ApplicationCatalog& known, Duration wait_max) {
  return slot_of(id, known)->get(calls_, {kStatusAgeMin, kStatusAgeMax, wait_max},
                                 [this, id, entry = known.entries.at(id)] {
                                   return read_application_status(sources_, id, entry);
                                 });
}

}  // namespace weir::report
