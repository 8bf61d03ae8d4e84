#include "log/directory/metadata_cache.h"

#include "log/directory/directory_layout.h"
#include "log/directory/topic_rules.h"
#include "log/storage/partition/topic_settings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

// "there are lines, orders and 3 more".
std::string existing_topics_text(std::vector<std::string_view> names) {
  constexpr std::size_t kNamedMax = 5;
  std::erase_if(names, [](std::string_view name) { return is_internal_topic(std::string(name)); });
  if (names.empty()) {
    return "there is none yet, create it first";
  }
  const std::size_t named = std::min(names.size(), kNamedMax);
  std::string text = fmt::format(
      "there {} {}", names.size() == 1 ? "is" : "are",
      fmt::join(names.begin(), names.begin() + static_cast<std::ptrdiff_t>(named), ", "));
  if (names.size() > named) {
    text += fmt::format(" and {} more", names.size() - named);
  }
  return text;
}

}  // namespace

Result<TopicImage> MetadataCache::topic(const std::string& name) const {
  const MutexLock lock(mutex_);
  const TopicImage* found = image_.find(name);
  if (found == nullptr) {
    std::vector<std::string_view> names;
    for (const auto& [other, image] : image_.topics()) {
      names.push_back(other);
    }
    const std::string nearest = nearest_name(name, names);
    return Error(Errc::kUnknownTopic,
                 fmt::format("topic {} does not exist; {}", name,
                             nearest.empty() ? existing_topics_text(names)
                                             : fmt::format("did you mean {}?", nearest)));
  }
  return *found;
}

Result<TopicImage> MetadataCache::topic_of(const TopicPartition& name) const {
  WEIR_TRY_ASSIGN(TopicImage found, topic(name.topic));
  const std::int32_t count = found.partitions;
  if (name.partition.value() < 0 || name.partition.value() >= count) {
    return Error(Errc::kUnknownTopic, fmt::format("topic {} has partitions 0 to {}, not {}",
                                                  name.topic, count - 1, name.partition.value()));
  }
  return found;
}

std::vector<TopicDescription> MetadataCache::list_topics() const {
  const MutexLock lock(mutex_);
  std::vector<TopicDescription> topics;
  for (const auto& [name, image] : image_.topics()) {
    topics.push_back(description_of(image));
  }
  return topics;
}

std::optional<Uuid> MetadataCache::removed_id(const std::string& name) const {
  const MutexLock lock(mutex_);
  return image_.removed_id(name);
}

std::shared_ptr<const std::vector<Acl>> MetadataCache::acls() const {
  const MutexLock lock(mutex_);
  return image_.acls().list();
}

GroupOverrides MetadataCache::group_config(const std::string& group) const {
  const MutexLock lock(mutex_);
  const auto found = image_.group_configs().find(group);
  return found == image_.group_configs().end() ? GroupOverrides() : found->second;
}

void MetadataCache::set_standalone(bool is_standalone) {
  const MutexLock lock(mutex_);
  image_.set_standalone(is_standalone);
}

Status MetadataCache::apply(const std::vector<MetadataRecord>& records) {
  const MutexLock lock(mutex_);
  for (const MetadataRecord& record : records) {
    WEIR_TRY(image_.apply(record));
    if (std::holds_alternative<ClientQuotaMetadataRecord>(record)) {
      ++quota_generation_;
    }
  }
  return {};
}

void MetadataCache::replace(MetadataImage image) {
  const MutexLock lock(mutex_);
  image.set_standalone(image_.is_standalone());
  image_ = std::move(image);
  ++quota_generation_;
}

void MetadataCache::forget_removed() {
  const MutexLock lock(mutex_);
  image_.forget_removed();
}

void MetadataCache::topics_changed() {
  generation_.fetch_add(1, std::memory_order_acq_rel);
  std::vector<std::shared_ptr<Notifier>> waiters;
  {
    const MutexLock lock(mutex_);
    waiters = waiters_;
  }
  for (const auto& waiter : waiters) {
    waiter->notify();
  }
}

void MetadataCache::add_waiter(std::shared_ptr<Notifier> waiter) {
  const MutexLock lock(mutex_);
  if (std::ranges::find(waiters_, waiter) == waiters_.end()) {
    waiters_.push_back(std::move(waiter));
  }
}

void MetadataCache::remove_waiter(const std::shared_ptr<Notifier>& waiter) {
  const MutexLock lock(mutex_);
  std::erase(waiters_, waiter);
}

}  // namespace weir::log
