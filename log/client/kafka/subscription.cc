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

Duration listing_interval_of(const ClientConfig& config) {
  const std::string text = config.property(Subscription::kRefreshProperty);
  const std::chrono::milliseconds interval(std::strtol(text.c_str(), nullptr, 10));
  return interval.count() > 0 ? interval : kListingInterval;
}

}  // namespace

Subscription::Subscription(Client& client, std::string group, Duration heartbeat_interval)
    : client_(client),
      group_(std::move(group)),
      interval_(listing_interval_of(client.config())),
      silence_max_(heartbeat_interval + kListingTimeout) {}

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
  listed_ = std::move(counts);
  if (!listed_.empty()) {
    take(client_.list_brokers(kFirstListingTimeout));
  }
  next_listing_ = Deadline(interval_);
  return renew();
}

bool Subscription::poll() {
  if (!listing_.valid() && next_listing_.expired() && !listed_.empty()) {
    start_listing();
  }
  if (!listing_.valid() || listing_.wait_for(Duration::zero()) != std::future_status::ready) {
    return false;
  }
  take(listing_.get());
  return listed_ != subscribed_;
}

bool Subscription::was_deleted(const std::string& topic) const {
  const auto found = listed_.find(topic);
  return found != listed_.end() && found->second == 0 && subscribed_.at(topic) != 0;
}

// If librdkafka's own request for metadata is lost during a join, it waits silently for another one
// that updates the group. Of the requests in its API, only that for all topics does.
void Subscription::start_listing() {
  const auto may_exist = [](const auto& topic) { return topic.second != 0; };
  const bool may_be_stuck =
      client_.group_silence() > silence_max_ && std::ranges::any_of(listed_, may_exist);
  next_listing_ = Deadline(interval_);
  listing_ =
      std::async(std::launch::async, may_be_stuck ? &Client::list_topics : &Client::list_brokers,
                 &client_, kListingTimeout);
}

// A count stays as it is if the request or its topic has a temporary error.
void Subscription::take(const Result<MetadataPtr>& listing) {
  if (!listing.ok()) {
    return;
  }
  const std::span topics((*listing)->topics, static_cast<std::size_t>((*listing)->topic_cnt));
  for (auto& [name, count] : listed_) {
    const auto topic = std::ranges::find(topics, std::string_view(name), [](const auto& listed) {
      return std::string_view(listed.topic);
    });
    if (topic == topics.end() || topic->err == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART ||
        topic->err == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED) {
      count = 0;
    } else if (topic->err == kNoError) {
      count = topic->partition_cnt;
    }
  }
}

Status Subscription::renew() {
  subscribed_ = listed_;
  std::vector<TopicPartition> names;
  names.reserve(listed_.size());
  for (const auto& [name, count] : listed_) {
    names.push_back({name, PartitionId(RD_KAFKA_PARTITION_UA)});
  }
  return client_.check(rd_kafka_subscribe(client_.get(), partition_list(names).get()),
                       "join group " + group_);
}

}  // namespace weir::log::kafka
