#include "log/client/kafka/subscription.h"

#include "log/storage/partition/topic_settings.h"

#include <cstdlib>
#include <span>

namespace weir::log::kafka {
namespace {

constexpr Duration kListingInterval = std::chrono::seconds(5);
constexpr Duration kListingTimeout = std::chrono::seconds(3);
constexpr Duration kFirstListingTimeout = std::chrono::seconds(1);
constexpr std::int32_t kCountUnknown = -1;
constexpr std::int32_t kCountUnauthorized = -2;

Duration listing_interval_of(const ClientConfig& config) {
  const std::string text = config.property(Subscription::kRefreshProperty);
  const std::chrono::milliseconds interval(std::strtol(text.c_str(), nullptr, 10));
  return interval.count() > 0 ? interval : kListingInterval;
}

}  // namespace

Subscription::Subscription(Client& client, std::string group)
    : client_(client), group_(std::move(group)), interval_(listing_interval_of(client.config())) {}

Status Subscription::set(const std::vector<std::string>& topics) {
  std::vector<TopicPtr> opened;
  Counts counts;
  for (const std::string& name : topics) {
    WEIR_TRY(validate_topic_name(name));
    WEIR_TRY_ASSIGN(TopicPtr topic, client_.topic(name));
    opened.push_back(std::move(topic));
    counts.emplace(name, kCountUnknown);
  }
  listing_ = {};
  opened_ = std::move(opened);
  counts_ = std::move(counts);
  if (!counts_.empty()) {
    counts_ = counts_after(client_.list_brokers(kFirstListingTimeout));
  }
  next_listing_ = Deadline(interval_);
  return subscribe();
}

Status Subscription::poll() {
  if (!listing_.valid() && next_listing_.expired() && !counts_.empty()) {
    next_listing_ = Deadline(interval_);
    listing_ =
        std::async(std::launch::async, [this] { return client_.list_brokers(kListingTimeout); });
  }
  if (!listing_.valid() || listing_.wait_for(Duration::zero()) != std::future_status::ready) {
    return {};
  }
  Counts counts = counts_after(listing_.get());
  if (counts == counts_) {
    return {};
  }
  const bool has_lost_topic = std::ranges::any_of(counts, [this](const auto& topic) {
    return topic.second == 0 && counts_.at(topic.first) > 0;
  });
  if (has_lost_topic && !report_deletion().ok()) {
    return {};  // the next listing finds the same change
  }
  counts_ = std::move(counts);
  return has_lost_topic ? Status() : subscribe();
}

// A count stays as it is if the request or its topic has a temporary error.
Subscription::Counts Subscription::counts_after(const Result<MetadataPtr>& listing) const {
  Counts counts = counts_;
  if (!listing.ok()) {
    return counts;
  }
  for (const rd_kafka_metadata_topic_t& topic :
       std::span((*listing)->topics, static_cast<std::size_t>((*listing)->topic_cnt))) {
    const auto found = counts.find(topic.topic);
    if (found == counts.end()) {
      continue;
    }
    if (topic.err == kNoError || topic.err == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART) {
      found->second = topic.partition_cnt;
    } else if (topic.err == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED) {
      found->second = kCountUnauthorized;
    }
  }
  return counts;
}

// librdkafka postpones this until a rebalance in progress has ended, and then rejoins with the counts
// of the last listing.
Status Subscription::subscribe() {
  std::vector<TopicPartition> names;
  names.reserve(counts_.size());
  for (const auto& [name, count] : counts_) {
    names.push_back({name, PartitionId(RD_KAFKA_PARTITION_UA)});
  }
  return client_.check(rd_kafka_subscribe(client_.get(), partition_list(names).get()),
                       "join group " + group_);
}

// Only a listing of all topics makes librdkafka report the partitions of a deleted one as lost.
Status Subscription::report_deletion() {
  return client_.list_topics(kListingTimeout).status();
}

}  // namespace weir::log::kafka
