#include "log/server/broker/producer_reconnects.h"

#include "log/directory/growth_rules.h"

#include <chrono>
#include <map>
#include <utility>
#include <vector>

namespace weir::log::broker {

// Locks: mutex_, then the MetadataCache's. The callbacks of the connections only post a task.
class ProducerReconnects::Topics {
 public:
  enum class Event { kAnnouncement, kOpening };

  explicit Topics(const MetadataCache& metadata) : metadata_(metadata) {}

  void reconnect_at(Event event, const Uuid& topic_id, const Session& session) {
    const MutexLock lock(mutex_);
    Topic& topic = topics_[topic_id];
    if (event == Event::kAnnouncement) {
      update(topic_id, topic);  // an earlier announcement does not concern this session
      add(topic.writers, session);
    } else {
      add(topic.refused, session);
      update(topic_id, topic);
    }
  }

  void clear() {
    const MutexLock lock(mutex_);
    topics_.clear();
  }

  void on_topics_changed() {
    const MutexLock lock(mutex_);
    for (auto topic = topics_.begin(); topic != topics_.end();) {
      topic = update(topic->first, topic->second) ? std::next(topic) : topics_.erase(topic);
    }
  }

 private:
  using Connections = std::vector<std::weak_ptr<const std::function<void(Duration)>>>;
  struct Topic {
    std::int32_t partitions = 0;
    Connections writers;
    Connections refused;
  };

  static void add(Connections& connections, const Session& session) {
    if (connections.size() == connections.capacity()) {
      std::erase_if(connections, [](const auto& connection) { return connection.expired(); });
    }
    connections.push_back(session.client.ask_to_reconnect);
  }

  static void reconnect_all(Connections& connections) {
    for (const auto& connection : std::exchange(connections, {})) {
      if (const auto ask = connection.lock()) {
        (*ask)(Duration::zero());
      }
    }
  }

  // Returns whether the topic exists.
  bool update(const Uuid& topic_id, Topic& topic) const {
    bool has_grown = false;
    bool is_growing = false;
    const bool exists = metadata_.read([&](const MetadataImage& image) {
      const TopicImage* const found = image.find(topic_id);
      if (found != nullptr) {
        has_grown = std::exchange(topic.partitions, found->partitions) < found->partitions &&
                    key_hash_of(found->config).has_value();
        is_growing = !topic.refused.empty() && key_placement_of(*found).is_growing();
      }
      return found != nullptr;
    });
    if (has_grown) {
      reconnect_all(topic.writers);
    }
    if (!is_growing) {
      reconnect_all(topic.refused);
    }
    return exists;
  }

  const MetadataCache& metadata_;
  Mutex mutex_;
  std::map<Uuid, Topic> topics_ WEIR_GUARDED_BY(mutex_);
};

ProducerReconnects::ProducerReconnects(LogDirectory& directory)
    : directory_(directory),
      topics_(std::make_shared<Topics>(directory.metadata())),
      notifier_(std::make_shared<Notifier>([topics = topics_] { topics->on_topics_changed(); })) {
  directory_.add_topic_waiter(notifier_);
}

ProducerReconnects::~ProducerReconnects() {
  directory_.remove_topic_waiter(notifier_);
  topics_->clear();  // waits for a callback, which may use the server
}

bool ProducerReconnects::admit(Session& session, const PartitionView& partition) const {
  constexpr std::size_t kTopicsMax = 10'000;  // beyond it, most of them have been deleted
  const PartitionView::OpenOptions& log = partition.options();
  const std::int32_t first_closed = partition.settings().placement.first_closed;
  if (session.client.ask_to_reconnect == nullptr) {
    return log.name.partition.value() < first_closed;
  }
  if (session.written_topics.size() > kTopicsMax) {
    session.written_topics.clear();
  }
  const auto [written, is_new] = session.written_topics.try_emplace(log.topic_id, INT32_MAX);
  if (is_new) {
    topics_->reconnect_at(Topics::Event::kAnnouncement, log.topic_id, session);
  }
  std::int32_t& first_refused = written->second;
  if (log.name.partition.value() >= first_closed && first_closed < first_refused) {
    first_refused = first_closed;
    topics_->reconnect_at(Topics::Event::kOpening, log.topic_id, session);
  }
  return log.name.partition.value() < first_refused;
}

void ProducerReconnects::on_misplaced_key(Session& session, Verdict verdict) {
  // A client that sends refused records elsewhere needs the outcome of the batches behind them.
  constexpr Duration kAfterRefusal = std::chrono::milliseconds(250);
  if (session.client.ask_to_reconnect != nullptr &&
      session.waits.clock().monotonic() - session.started >= std::chrono::milliseconds(500) &&
      !std::exchange(session.must_reconnect, true)) {
    (*session.client.ask_to_reconnect)(verdict == Verdict::kRefused ? kAfterRefusal
                                                                    : Duration::zero());
  }
}

}  // namespace weir::log::broker
