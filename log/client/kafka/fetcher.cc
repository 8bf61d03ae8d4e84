#include "log/client/kafka/fetcher.h"

#include <fmt/format.h>

namespace weir::log::kafka {
namespace {

constexpr std::size_t kPartitionFetchBytes = 256U << 10U;
constexpr Duration kTopicCheckInterval = std::chrono::seconds(1);
constexpr Duration kTopicCheckTimeout = std::chrono::milliseconds(200);

ClientSpec fetcher_spec(const SourceOptions& options, IsolationLevel isolation) {
  const std::size_t partition_bytes = std::clamp<std::size_t>(
      std::min(options.partition_bytes_max, options.poll_bytes_max), 1024, kPartitionFetchBytes);
  ClientSpec spec{.fetches = true};
  // Small fetches, because librdkafka expands a short record to more than ten times its size. A
  // broker still returns a batch that exceeds these limits.
  spec.defaults = {{"check.crcs", options.check_crcs ? "true" : "false"},
                   {"fetch.error.backoff.ms", "100"},
                   {"fetch.max.bytes", std::to_string(2 * kPartitionFetchBytes)},
                   {"fetch.wait.max.ms", std::to_string(to_ms(FetchWait::kShort))},
                   {"max.partition.fetch.bytes", std::to_string(partition_bytes)},
                   {"queued.max.messages.kbytes", "2048"},
                   {"queued.min.messages", "5000"},
                   {"topic.metadata.propagation.max.ms", "1000"}};
  if (library_is_at_least(2, 2)) {
    spec.defaults["fetch.queue.backoff.ms"] = "2";
  }
  spec.required = {
      {"auto.commit.enable", "false"},
      {"auto.offset.reset", "error"},
      {"enable.partition.eof", "true"},
      {"isolation.level",
       isolation == IsolationLevel::kReadCommitted ? "read_committed" : "read_uncommitted"}};
  return spec;
}

}  // namespace

Result<std::unique_ptr<Fetcher>> Fetcher::create(std::shared_ptr<ClientContext> context,
                                                 const SourceOptions& options,
                                                 IsolationLevel isolation,
                                                 std::function<void()> on_data) {
  std::unique_ptr<Fetcher> fetcher(new Fetcher());
  fetcher->context_ = std::move(context);
  fetcher->spec_ = fetcher_spec(options, isolation);
  fetcher->on_data_ = std::move(on_data);
  fetcher->isolation_ = isolation;
  fetcher->buffer_bytes_max_ = 2 * std::max(options.partition_bytes_max, kPartitionFetchBytes);
  WEIR_TRY_ASSIGN(fetcher->client_, Client::create(fetcher->context_, fetcher->spec_));
  fetcher->open_queue();
  return fetcher;
}

void Fetcher::open_queue() {
  queue_.reset(rd_kafka_queue_new(client_->get()));
  rd_kafka_queue_cb_event_enable(
      queue_.get(),
      [](rd_kafka_t*, void* opaque) {
        auto* const self = static_cast<Fetcher*>(opaque);
        self->note_activity();  // before librdkafka sends the next fetch
        self->on_data_();
      },
      this);
}

void Fetcher::close_queue() {
  if (queue_) {
    rd_kafka_queue_cb_event_enable(queue_.get(), nullptr, nullptr);
  }
}

void Fetcher::note_activity() {
  if (FetchWait* const wait = client_->fetch_wait()) {
    wait->note_activity(system_clock().monotonic());
  }
}

// Nothing else ends a fetch that a broker holds. The feeds continue behind their buffers.
Status Fetcher::replace_client() {
  ClientSpec spec = spec_;
  // The bootstrap servers may all be gone while the rest of their cluster works.
  spec.required["bootstrap.servers"] = context_->known_servers();
  WEIR_TRY_ASSIGN(std::unique_ptr<Client> client, Client::create(context_, spec));
  std::vector<TopicPtr> topics;
  topics.reserve(feeds_.size());
  for (const auto& [key, feed] : feeds_) {
    WEIR_TRY_ASSIGN(topics.emplace_back(), client->topic(feed.name.topic));
  }
  close_queue();
  std::vector<Feed*> active;
  decltype(feeds_) before = std::exchange(feeds_, {});
  for (TopicPtr& topic : topics) {
    auto entry = before.extract(before.begin());  // the feed keeps its address
    Feed& feed = entry.mapped();
    if (std::exchange(feed.is_fetching, false)) {
      rd_kafka_consume_stop(feed.topic.get(), feed.name.partition.value());
      active.push_back(&feed);
    }
    entry.key().first = topic.get();
    feed.topic = std::move(topic);
    feeds_.insert(std::move(entry));
  }
  queue_.reset();
  client_.swap(client);
  open_queue();
  // If the first server refuses the connection, librdkafka tries another only after a second.
  constexpr int kLookupsMax = 5;
  for (int lookup = 0; lookup < kLookupsMax; ++lookup) {
    if (client_->list_brokers(kTopicCheckTimeout / kLookupsMax).ok()) {
      break;
    }
  }
  for (Feed* feed : active) {
    start(*feed);
  }
  return {};
}

Fetcher::~Fetcher() {
  close_queue();
  clear();
}

Result<Feed*> Fetcher::add(const TopicPartition& partition) {
  WEIR_TRY_ASSIGN(TopicPtr topic, client_->topic(partition.topic));
  const auto [entry, is_new] = feeds_.try_emplace({topic.get(), partition.partition.value()});
  if (!is_new) {
    return static_cast<Feed*>(nullptr);
  }
  entry->second.name = partition;
  entry->second.topic = std::move(topic);
  next_topic_check_ = Deadline(Duration::zero());
  return &entry->second;
}

void Fetcher::clear() {
  for (auto& [key, feed] : feeds_) {
    stop(feed);
  }
  feeds_.clear();
  update_charge();
}

// librdkafka discards the partition's queued messages.
void Fetcher::stop(Feed& feed) {
  if (std::exchange(feed.is_fetching, false)) {
    rd_kafka_consume_stop(feed.topic.get(), feed.name.partition.value());
  }
  feed.reached_end = false;
}

void Fetcher::fail(Feed& feed, Error error) {
  stop(feed);
  feed.buffer.fail(std::move(error));
}

void Fetcher::seek(Feed& feed, Offset offset) {
  if (offset != feed.buffer.position() || feed.buffer.has_failed()) {
    stop(feed);
    feed.buffer.reset(offset);
    feed.has_responded = false;
  }
}

std::size_t Fetcher::buffer_bytes_max() const {
  constexpr std::size_t kSmallBufferBytes = 32U << 10U;
  return MemoryBudget::process().is_full(MemoryUse::kFetch) ? kSmallBufferBytes : buffer_bytes_max_;
}

// While records arrive, librdkafka refills its queue up to the limits of fetcher_spec().
void Fetcher::update_charge() {
  constexpr std::size_t kLibraryQueueBytes = 4U << 20U;
  std::size_t bytes = 0;
  for (const auto& [key, feed] : feeds_) {
    bytes += feed.buffer.bytes();
  }
  charge_.set(bytes + std::min(bytes, kLibraryQueueBytes));
}

void Fetcher::start_if_needed(Feed& feed) {
  const PartitionBuffer& buffer = feed.buffer;
  if (feed.is_fetching || buffer.has_failed() || buffer.fetch_offset() == kNoOffset ||
      buffer.bytes() > buffer_bytes_max() / 2) {
    return;
  }
  if (const FetchWait* const wait = client_->fetch_wait();
      wait != nullptr && wait->is_held(system_clock().monotonic())) {
    replace_client().ignore("the partition starts when the long fetch has returned");
  }
  start(feed);
}

void Fetcher::start(Feed& feed) {
  note_activity();
  feed.is_fetching =
      rd_kafka_consume_start_queue(feed.topic.get(), feed.name.partition.value(),
                                   feed.buffer.fetch_offset().value(), queue_.get()) == 0;
  if (!feed.is_fetching) {
    const Code code = rd_kafka_last_error();
    fail(feed, client_->describe(code, "read " + feed.name.to_string()));
  }
}

Status Fetcher::collect() {
  if (const std::size_t queued = rd_kafka_queue_length(queue_.get()); queued > 0) {
    // A large fetch that will be read at once is no reason to stop, so this precedes the drain.
    const std::size_t bytes_max = buffer_bytes_max();
    for (auto& [key, feed] : feeds_) {
      if (feed.buffer.bytes() > bytes_max) {
        stop(feed);
      }
    }
    drain(queued);
    wake_broker_threads();
    update_progress();
  }
  if (const FetchWait* const wait = client_->fetch_wait();
      wait != nullptr && wait->delays_leader(system_clock().monotonic())) {
    WEIR_TRY(replace_client());
    alert_pending_ = true;  // the cause may be a deleted topic
  }
  if (next_topic_check_.expired()) {
    client_->serve();
    update_progress();  // an open transaction raises the high watermark without an event
    check_topics();
    next_topic_check_ = Deadline(kTopicCheckInterval);
    return client_->check_login();
  }
  return {};
}

// Not rd_kafka_consume_batch_queue(): from librdkafka 2.1.0 to 2.13.0 it also advances the position
// for an error or an end-of-partition event, and update_progress() would skip the next record.
void Fetcher::drain(std::size_t count) {
  auto entry = feeds_.end();
  for (std::size_t drained = 0; drained < count; ++drained) {
    const Owned<rd_kafka_message_t, rd_kafka_message_destroy> message(
        rd_kafka_consume_queue(queue_.get(), 0));
    if (!message) {
      return;  // `count` includes transaction markers, which librdkafka does not return
    }
    const decltype(feeds_)::key_type key(message->rkt, message->partition);
    if (entry == feeds_.end() || entry->first != key) {
      entry = feeds_.find(key);
    }
    if (entry != feeds_.end() && entry->second.is_fetching) {
      on_event(entry->second, *message);
    }
  }
}

void Fetcher::on_event(Feed& feed, const rd_kafka_message_t& event) {
  feed.has_responded = true;
  if (event.err == kNoError) [[likely]] {
    feed.buffer.append(event);
    feed.reached_end = false;
  } else if (event.err == RD_KAFKA_RESP_ERR__PARTITION_EOF) {
    feed.buffer.skip_to(Offset(event.offset));
    feed.reached_end = true;
  } else if (event.err == RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET && event.offset >= 0 &&
             Offset(event.offset) != feed.buffer.fetch_offset()) {
    stop(feed);  // this error can be from before a seek; the restart finds out
  } else if (!is_retriable(errc_of(event.err))) {
    fail(feed, client_->describe(event.err,
                                 fmt::format("read {} at offset {}", feed.name.to_string(),
                                             feed.buffer.fetch_offset().value()),
                                 rd_kafka_message_errstr(&event)));
  }
}

// The end-of-partition event needs an empty fetch, which comes late, and never on a busy partition.
// librdkafka's position, which includes transaction markers, and its cached watermark tell sooner.
void Fetcher::update_progress() {
  const ListPtr positions = partition_list({});
  std::vector<Feed*> active;
  for (auto& [key, feed] : feeds_) {
    if (feed.is_fetching) {
      rd_kafka_topic_partition_list_add(positions.get(), feed.name.topic.c_str(), key.second);
      active.push_back(&feed);
    }
  }
  rd_kafka_position(client_->get(), positions.get());
  for (std::size_t i = 0; i < active.size(); ++i) {
    Feed& feed = *active[i];
    const rd_kafka_topic_partition_t& position = positions->elems[i];
    feed.buffer.skip_to(Offset(position.offset));
    std::int64_t low = -1;
    std::int64_t high = -1;
    rd_kafka_get_watermark_offsets(client_->get(), position.topic, position.partition, &low, &high);
    if (feed.has_responded && high >= 0) {
      feed.high_watermark = Offset(high);
      feed.reached_end = feed.reached_end || feed.buffer.fetch_offset() >= feed.high_watermark;
    }
  }
}

// Before 2.2 (fetch.queue.backoff.ms), a broker thread that finds the queue full sleeps for up to a
// second. Setting the unchanged credentials is the one call that wakes it and discards nothing.
void Fetcher::wake_broker_threads() {
  if (!library_is_at_least(2, 2)) {
    const ClientConfig& config = client_->config();
    const ErrorPtr unused(rd_kafka_sasl_set_credentials(client_->get(),
                                                        config.property("sasl.username").c_str(),
                                                        config.property("sasl.password").c_str()));
  }
}

// librdkafka is slow to notice a new topic and does not report a deleted one per partition.
void Fetcher::check_topics() {
  const bool check_all = std::exchange(alert_pending_, false) || client_->take_topic_alert();
  std::map<std::string, std::vector<Feed*>> topics;
  for (auto& [key, feed] : feeds_) {
    if (feed.is_fetching && (check_all || !feed.has_responded)) {
      topics[feed.name.topic].push_back(&feed);
    }
  }
  for (const auto& [name, feeds] : topics) {
    const Status status = client_->fetch_metadata(name, kTopicCheckTimeout).status();
    if (status.ok()) {
      continue;
    }
    if (is_retriable(status.error().code())) {
      alert_pending_ = check_all;
      return;
    }
    for (Feed* feed : feeds) {
      if (feed->has_responded || status.error().code() != Errc::kUnknownTopic) {
        fail(*feed, status.error());
      }
    }
  }
}

}  // namespace weir::log::kafka
