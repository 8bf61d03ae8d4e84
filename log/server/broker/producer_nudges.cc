#include "log/server/broker/producer_nudges.h"

#include "log/directory/growth_rules.h"
#include "log/format/record/key_check.h"
#include "log/format/record/record_reader.h"

#include <weir/runtime/crc32c.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace weir::log::broker {
namespace {

// Leaves the Java producer enough of kGrowthQuietTime to reconnect.
constexpr Duration kIdleProducerWait = std::chrono::milliseconds(500);
constexpr Duration kNudgeIntervalMin = std::chrono::milliseconds(500);
// A producer that chooses partitions itself never stops misplacing keys.
constexpr Duration kNudgeIntervalMax = std::chrono::minutes(5);
constexpr Duration kMissedCutWarningInterval = std::chrono::minutes(1);
// After this time, a batch no longer counts as sent behind a refused one, which may never return.
constexpr Duration kInFlightTimeMax = std::chrono::seconds(1);
// An idempotent producer retries the batch or raises its epoch. librdkafka would take the success
// of a later batch, which a quota can delay, for that of the refused one.
constexpr Duration kIdempotentInFlightTimeMax = std::chrono::seconds(30);

// Recognizes the retry of a batch. Without idempotence, librdkafka builds a new batch that begins
// with the same record.
struct BatchIdentity {
  static BatchIdentity of(const BatchHeader& header, ByteView batch) {
    if (header.producer_id != kNoProducerId) {
      return {header.producer_id, header.producer_epoch, header.base_sequence};
    }
    BatchIdentity identity{.first_timestamp = header.base_timestamp};
    RawRecord first;
    if (header.codec_bits() == 0 && read_record(batch.data() + kBatchHeaderBytes,
                                                batch.data() + batch.size(), first) != nullptr) {
      identity.first_key_crc = crc32c(first.key.view_or_empty());
      identity.first_value_crc = crc32c(first.value.view_or_empty());
    }
    return identity;
  }

  // A partition that knows the producer refuses a gap by itself. It must get to do so, because the
  // refused batch of an aborted transaction never returns.
  bool may_follow(const BatchIdentity& refused, Duration since,
                  const PartitionView& partition) const {
    if (producer != refused.producer || epoch != refused.epoch) {
      return false;
    }
    if (producer == kNoProducerId) {
      return *this != refused && since < kInFlightTimeMax;
    }
    return sequence > refused.sequence && since < kIdempotentInFlightTimeMax &&
           (since < kInFlightTimeMax || partition.producers().find(producer) == nullptr);
  }
  friend bool operator==(const BatchIdentity&, const BatchIdentity&) = default;

  ProducerId producer = kNoProducerId;
  ProducerEpoch epoch = kNoProducerEpoch;
  std::int32_t sequence = -1;
  Timestamp first_timestamp = kNoTimestamp;
  std::uint32_t first_key_crc = 0;
  std::uint32_t first_value_crc = 0;
};

}  // namespace

// One connection's writes to one topic. Other threads use only the first four members.
struct TopicWriter {
  struct Refusal {
    BatchIdentity batch;
    MonotonicTime time;
    Outcome outcome;
  };

  explicit TopicWriter(const Session& session)
      : disconnect_if(session.client.disconnect_if),
        must_stay_connected(session.written_topics.empty()
                                ? std::make_shared<std::atomic<bool>>(false)
                                : session.written_topics.begin()->second->must_stay_connected) {}

  const ClientInfo::Disconnect disconnect_if;
  const std::shared_ptr<std::atomic<bool>> must_stay_connected;  // one for all of its topics
  std::atomic<bool> is_stale = false;
  std::atomic<bool> is_idle = false;  // since an announcement
  std::optional<MonotonicTime> nudged_at;
  Duration nudge_interval = kNudgeIntervalMin;  // doubles while no growth is in progress
  std::map<PartitionId, Refusal> refusals;      // the earliest batch that has yet to return
};

// Locks: mutex_, then the MetadataCache's. The callbacks of the connections only post a task.
class ProducerNudges::Topics {
 public:
  explicit Topics(const MetadataCache& metadata) : metadata_(metadata) {}

  void add(const Uuid& topic_id, const std::shared_ptr<TopicWriter>& writer) {
    const MutexLock lock(mutex_);
    Topic& topic = topics_[topic_id];
    update(topic_id, topic);  // an earlier announcement does not concern this writer
    if (topic.writers.size() == topic.writers.capacity()) {
      std::erase_if(topic.writers, [](const auto& other) { return other.expired(); });
    }
    topic.writers.push_back(writer);
  }

  void clear() {
    const MutexLock lock(mutex_);
    topics_.clear();
  }

  bool is_warning_due(const Uuid& topic_id, MonotonicTime now) {
    const MutexLock lock(mutex_);
    const auto topic = topics_.find(topic_id);
    if (topic == topics_.end() || now < topic->second.next_warning) {
      return false;
    }
    topic->second.next_warning = now + kMissedCutWarningInterval;
    return true;
  }

  void on_topics_changed() {
    const MutexLock lock(mutex_);
    for (auto topic = topics_.begin(); topic != topics_.end();) {
      topic = update(topic->first, topic->second) ? std::next(topic) : topics_.erase(topic);
    }
  }

 private:
  struct Topic {
    std::int32_t partitions = 0;
    std::vector<std::weak_ptr<TopicWriter>> writers;
    MonotonicTime next_warning = MonotonicTime::min();
  };

  static void announce_to(const std::shared_ptr<TopicWriter>& writer) {
    if (writer == nullptr) {
      return;
    }
    writer->is_idle = true;
    writer->is_stale = true;
    if (writer->disconnect_if) {
      writer->disconnect_if(kIdleProducerWait,
                            [writer] { return writer->is_idle && !*writer->must_stay_connected; });
    }
  }

  // Returns whether the topic exists.
  bool update(const Uuid& topic_id, Topic& topic) const {
    bool has_grown = false;
    const bool exists = metadata_.read([&](const MetadataImage& image) {
      const TopicImage* const found = image.find(topic_id);
      has_grown = found != nullptr &&
                  std::exchange(topic.partitions, found->partitions) < found->partitions &&
                  key_hash_of(found->config).has_value();
      return found != nullptr;
    });
    if (has_grown) {
      for (const std::weak_ptr<TopicWriter>& writer : topic.writers) {
        announce_to(writer.lock());
      }
    }
    return exists;
  }

  const MetadataCache& metadata_;
  Mutex mutex_;
  std::map<Uuid, Topic> topics_ WEIR_GUARDED_BY(mutex_);
};

ProducerNudges::ProducerNudges(LogDirectory& directory)
    : directory_(directory),
      topics_(std::make_shared<Topics>(directory.metadata())),
      notifier_(std::make_shared<Notifier>([topics = topics_] { topics->on_topics_changed(); })) {
  directory_.add_topic_waiter(notifier_);
}

ProducerNudges::~ProducerNudges() {
  directory_.remove_topic_waiter(notifier_);
  topics_->clear();  // waits for a callback, which may use the server
}

Outcome ProducerNudges::admit(Session& session, const PartitionView& partition,
                              const BatchHeader& header, ByteView batch,
                              AfterRefusal after_refusal) const {
  constexpr std::size_t kTopicsMax = 100'000;  // beyond it, most of them have been deleted
  const PartitionView::OpenOptions& log = partition.options();
  if (session.written_topics.size() > kTopicsMax) {
    session.written_topics.clear();
  }
  auto known = session.written_topics.find(log.topic_id);
  if (known == session.written_topics.end()) {
    known =
        session.written_topics.emplace(log.topic_id, std::make_shared<TopicWriter>(session)).first;
    topics_->add(log.topic_id, known->second);
  }
  const std::shared_ptr<TopicWriter>& writer = known->second;
  if (after_refusal == AfterRefusal::kNothing) {
    *writer->must_stay_connected = true;
    return {};
  }
  const bool is_open = partition.settings().placement.is_open(log.name.partition);
  const auto earlier = writer->refusals.find(log.name.partition);
  const bool has_earlier = earlier != writer->refusals.end();
  if (is_open && !has_earlier && !writer->is_stale) [[likely]] {
    return {};
  }
  const MonotonicTime now = session.waits.clock().monotonic();
  writer->is_idle = false;
  const BatchIdentity identity = BatchIdentity::of(header, batch);
  if (has_earlier &&
      identity.may_follow(earlier->second.batch, now - earlier->second.time, partition)) {
    return earlier->second.outcome;
  }
  writer->refusals.erase(log.name.partition);
  if (is_open && has_earlier) {
    return {};
  }
  writer->is_stale = false;
  writer->nudged_at = now;
  if (is_open) {  // the batch may have misplaced keys, so the seal must wait for its retry
    partition.traffic().count_misplaced_batch();
  }
  Outcome outcome = is_open
                        ? Outcome{error::kNotLeaderOrFollower,
                                  fmt::format("topic {} has grown; refresh the metadata and retry",
                                              log.name.topic)}
                        : outcome_of(not_open_yet(log.name));
  writer->refusals.emplace(log.name.partition, TopicWriter::Refusal{identity, now, outcome});
  return outcome;
}

void ProducerNudges::on_misplaced_key(Session& session, const PartitionView& partition) {
  const auto found = session.written_topics.find(partition.options().topic_id);
  if (found == session.written_topics.end()) {
    return;
  }
  TopicWriter& writer = *found->second;
  const bool is_growing = partition.settings().placement.is_growing();
  const Duration interval = is_growing ? kNudgeIntervalMin : writer.nudge_interval;
  const bool is_due =
      !writer.nudged_at || session.waits.clock().monotonic() - *writer.nudged_at >= interval;
  if (is_due && !writer.is_stale.exchange(true)) {
    writer.nudge_interval = is_growing ? interval : std::min(2 * interval, kNudgeIntervalMax);
  }
}

void ProducerNudges::warn_of_missed_cut(const Session& session, const PartitionView& partition,
                                        Offset offset) const {
  const PartitionView::OpenOptions& log = partition.options();
  if (topics_->is_warning_due(log.topic_id, session.waits.clock().monotonic())) {
    WEIR_WARN(
        "a producer uses an earlier partition count or another partitioner; its records are "
        "stored, but may be read out of order. Restart it if this continues partition={} "
        "offset={} host={} records={}",
        log.name.to_string(), offset.value(), session.client.host,
        partition.traffic().misplaced_records());
  }
}

}  // namespace weir::log::broker
