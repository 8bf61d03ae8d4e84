#include "log/client/kafka/topic_catalog.h"

#include "log/storage/partition/topic_settings.h"

#include <weir/runtime/internal/current_metadata.h>
#include <weir/runtime/internal/topic_growth.h>

#include <fmt/format.h>

namespace weir::log::kafka {
namespace {

constexpr std::size_t kCommitMetadataBytesMax = 4096;
constexpr Duration kTopicCacheAge = std::chrono::seconds(1);

TopicInfo topic_info_of(const rd_kafka_metadata_topic_t& topic) {
  TopicInfo info;
  const std::string& name = info.description.name = topic.topic;
  info.description.partitions = topic.partition_cnt;
  info.description.internal = name == "__consumer_offsets" || name == "__transaction_state" ||
                              name == "__share_group_state";
  info.description.replication_factor = topic.partition_cnt > 0 ? topic.partitions->replica_cnt : 0;
  return info;
}

bool grows_in_order(const TopicInfo& topic) {
  return topic.description.config.contains(weir::internal::kKeyHashSetting);
}

bool is_topic_override(const rd_kafka_ConfigEntry_t* entry) {
  return rd_kafka_ConfigEntry_source(entry) == RD_KAFKA_CONFIG_SOURCE_DYNAMIC_TOPIC_CONFIG;
}

void read_settings(const rd_kafka_ConfigResource_t* resource, TopicInfo& topic) {
  for (const auto* entry : array_of(rd_kafka_ConfigResource_configs, resource)) {
    TopicSetting& setting = topic.settings->emplace_back();
    setting.name = rd_kafka_ConfigEntry_name(entry);
    setting.default_value = setting.value = text_of(rd_kafka_ConfigEntry_value(entry));
    if (is_topic_override(entry)) {
      const auto synonyms = array_of(rd_kafka_ConfigEntry_synonyms, entry);
      const auto inherited = std::ranges::find_if_not(synonyms, is_topic_override);
      setting.default_value =
          inherited == synonyms.end() ? "" : text_of(rd_kafka_ConfigEntry_value(*inherited));
      setting.source = SettingSource::kTopic;
      topic.description.config[setting.name] = setting.value;
    }
  }
  std::ranges::sort(*topic.settings, {}, &TopicSetting::name);
}

}  // namespace

Result<EventPtr> TopicCatalog::request_settings(const std::vector<std::string>& names,
                                                std::string_view action, Duration timeout) {
  std::vector<ConfigResourcePtr> owned;
  std::vector<rd_kafka_ConfigResource_t*> resources;
  for (const std::string& name : names) {
    owned.emplace_back(rd_kafka_ConfigResource_new(RD_KAFKA_RESOURCE_TOPIC, name.c_str()));
    resources.push_back(owned.back().get());
  }
  return client_.request(action, timeout, [&](auto* options, auto* queue) {
    rd_kafka_DescribeConfigs(client_.get(), resources.data(), resources.size(), options, queue);
  });
}

// Once librdkafka has been asked for the metadata of a missing topic, it asks again every second
// for as long as it lives. A request for the settings has no such effect.
bool TopicCatalog::is_missing(const std::string& name, Duration timeout) {
  {
    const MutexLock lock(mutex_);
    if (cache_.contains(name) || !validate_topic_name(name).ok()) {
      return false;
    }
  }
  const Result<EventPtr> event =
      request_settings({name}, "look for a topic", std::min(timeout / 2, kTopicCacheAge));
  const auto is_unknown = [](const auto* resource) {
    return rd_kafka_ConfigResource_error(resource) == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART;
  };
  return event.ok() &&
         std::ranges::any_of(array_of(rd_kafka_DescribeConfigs_result_resources, event->get()),
                             is_unknown);
}

Status TopicCatalog::load_settings(std::span<TopicInfo> topics, Duration timeout) {
  if (topics.empty()) {
    return {};
  }
  std::vector<std::string> names;
  std::map<std::string, TopicInfo*> by_name;
  for (TopicInfo& topic : topics) {
    names.push_back(topic.description.name);
    by_name[topic.description.name] = &topic;
  }
  WEIR_TRY_ASSIGN(const EventPtr event, request_settings(names, "read topic settings", timeout));
  for (const auto* resource : array_of(rd_kafka_DescribeConfigs_result_resources, event.get())) {
    const auto found = by_name.find(rd_kafka_ConfigResource_name(resource));
    if (found == by_name.end()) {
      continue;
    }
    const Status status = client_.check(rd_kafka_ConfigResource_error(resource),
                                        "read the settings of topic " + found->first);
    if (status.ok()) {
      read_settings(resource, *found->second);
    } else if (status.error().code() == Errc::kUnauthorized) {
      found->second->settings = status.error();
    } else {
      return Error(Errc::kUnavailable, status.error().message());  // being created or deleted
    }
  }
  return {};
}

Result<TopicInfo> TopicCatalog::refresh(const std::string& name, Duration limit) {
  Deadline fresh(kTopicCacheAge);
  Result<TopicInfo> loaded = with_retries(limit, [&](Duration timeout) -> Result<TopicInfo> {
    fresh = Deadline(kTopicCacheAge);  // a response that was delayed is that much older
    if (is_missing(name, timeout)) {
      return client_.missing_topic(name);
    }
    WEIR_TRY_ASSIGN(const MetadataPtr metadata, client_.fetch_metadata(name, timeout));
    TopicInfo info = topic_info_of(*metadata->topics);
    WEIR_TRY(load_settings({&info, 1}, timeout));
    return info;
  });
  const MutexLock lock(mutex_);
  if (loaded.ok()) {
    cache_.insert_or_assign(name, Entry{*loaded, fresh});
  } else if (loaded.error().code() == Errc::kUnknownTopic) {
    cache_.erase(name);
  }
  return loaded;
}

Result<TopicInfo> TopicCatalog::find(const std::string& name) {
  const bool must_be_current = weir::internal::CurrentMetadata::is_active();
  bool existed = false;
  {
    const MutexLock lock(mutex_);
    const auto found = cache_.find(name);
    existed = found != cache_.end();
    if (existed && !found->second.fresh.expired() &&
        !(must_be_current && (found->second.is_outdated || grows_in_order(found->second.info)))) {
      return found->second.info;
    }
  }
  if (!existed) {
    return refresh(name);
  }
  Result<TopicInfo> loaded = must_be_current ? refresh(name) : refresh(name, kTopicCacheAge);
  if (!loaded.ok() && loaded.error().code() == Errc::kUnknownTopic) {
    // The response may have come from a broker that has not learned of a new topic yet.
    with_retries(std::chrono::milliseconds(500), [&](Duration) -> Status {
      loaded = refresh(name, kTopicCacheAge);
      return loaded.ok() ? Status() : Error(Errc::kUnavailable, "");
    }).ignore("`loaded` has the error");
  } else if (!loaded.ok() && is_retriable(loaded.error().code()) && !must_be_current) {
    const MutexLock lock(mutex_);
    if (const auto found = cache_.find(name); found != cache_.end()) {
      // The first failure may be only the takeover of a shared directory.
      const bool has_failed_before = std::exchange(found->second.is_outdated, true);
      found->second.fresh = Deadline((has_failed_before ? 5 : 1) * kTopicCacheAge);
      return found->second.info;
    }
  }
  return loaded;
}

Result<TopicInfo> TopicCatalog::find_current(const std::string& name) {
  {
    const MutexLock lock(mutex_);
    if (const auto found = cache_.find(name); found != cache_.end() && found->second.is_outdated) {
      found->second.fresh = Deadline(Duration::zero());
    }
  }
  return find(name);
}

Result<TopicInfo> TopicCatalog::find_growable(const std::string& name) {
  {
    const MutexLock lock(mutex_);
    if (const auto found = cache_.find(name);
        found != cache_.end() && !found->second.is_outdated && grows_in_order(found->second.info)) {
      found->second.fresh = Deadline(Duration::zero());
    }
  }
  return find(name);
}

Result<std::vector<TopicDescription>> TopicCatalog::list() {
  std::vector<TopicInfo> topics;
  const auto load = [&](Duration timeout) -> Status {
    WEIR_TRY_ASSIGN(const MetadataPtr metadata, client_.list_topics(timeout));
    topics.clear();
    for (int i = 0; i < metadata->topic_cnt; ++i) {
      topics.push_back(topic_info_of(metadata->topics[i]));
    }
    return load_settings(topics, timeout);
  };
  WEIR_TRY(with_retries(client_.config().api_timeout, load));
  std::vector<TopicDescription> descriptions(topics.size());
  std::ranges::transform(topics, descriptions.begin(), &TopicInfo::description);
  std::ranges::sort(descriptions, {}, &TopicDescription::name);
  return descriptions;
}

Status TopicCatalog::check_exists(const TopicPartition& partition) {
  const std::int32_t number = partition.partition.value();
  const auto is_in = [number](const TopicInfo& topic) {
    return number >= 0 && number < topic.description.partitions;
  };
  {
    const MutexLock lock(mutex_);
    const auto found = cache_.find(partition.topic);
    if (found != cache_.end() && is_in(found->second.info)) {
      return {};
    }
  }
  WEIR_TRY_ASSIGN(const TopicInfo info, refresh(partition.topic));
  if (!is_in(info)) {
    return Error(Errc::kUnknownTopic,
                 fmt::format("topic {} has partitions 0 to {}, not {}", partition.topic,
                             info.description.partitions - 1, number));
  }
  return {};
}

Status TopicCatalog::check_commit(std::span<const PartitionOffset> offsets) {
  for (const auto& [partition, committed] : offsets) {
    WEIR_TRY(check_exists(partition));
    if (committed.offset < Offset(0)) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("cannot commit the negative offset {} for {}",
                               committed.offset.value(), partition.to_string()));
    }
    if (committed.metadata.size() > kCommitMetadataBytesMax) {
      return Error(
          Errc::kInvalidArgument,
          fmt::format("the commit metadata for {} has {} bytes; the limit is {}",
                      partition.to_string(), committed.metadata.size(), kCommitMetadataBytesMax));
    }
  }
  return {};
}

Status TopicCatalog::await_controller(const std::string& name) {
  bool is_retry = false;
  return with_retries(client_.config().api_timeout, [&](Duration timeout) -> Status {
    if (std::exchange(is_retry, true)) {
      WEIR_TRY(client_.connect(timeout));  // refreshes the metadata
    }
    return request_settings({name}, "reach the controller", timeout).status();
  });
}

Status TopicCatalog::await_change(const std::string& name,
                                  const std::function<bool(const TopicInfo*)>& is_visible) {
  return with_retries(client_.config().api_timeout, [&](Duration) -> Status {
    const Result<TopicInfo> info = refresh(name);
    if (!info.ok() && info.error().code() != Errc::kUnknownTopic) {
      return info.error();
    }
    if (!is_visible(info.ok() ? &*info : nullptr)) {
      return Error(Errc::kTimedOut,
                   fmt::format("the change to topic {} has not reached the brokers yet", name));
    }
    return {};
  });
}

}  // namespace weir::log::kafka
