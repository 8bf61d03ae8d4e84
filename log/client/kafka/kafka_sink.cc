#include "log/client/kafka/kafka_sink.h"

#include <weir/runtime/internal/session_poll_interval.h>
#include <weir/runtime/internal/warn_once.h>
#include <weir/runtime/lease_keeper.h>
#include <weir/runtime/logger.h>

#include <bit>
#include <charconv>
#include <cstdlib>

namespace weir::log::kafka {
namespace {

constexpr std::size_t kBufferedRecordsMax = 32'768;
constexpr std::uint64_t kRecordsPerServe = 1024;
// After a larger transaction, throughput matters more than the latency of the next one.
constexpr std::uint64_t kSmallRecordsMax = 100;
constexpr std::size_t kMessageObjectBytes = 192;  // librdkafka's, approximately
constexpr Duration kGrowthPropagationMax = std::chrono::seconds(5);
// The opaque value of a message is: sequence * kSinkTopicsMax + topic handle.
constexpr std::uint64_t kSinkTopicsMax = 1U << 16U;
// Upper bounds of the encoding's overhead.
constexpr std::size_t kRecordOverhead = 36;
constexpr std::size_t kHeaderOverhead = 10;
constexpr std::size_t kBatchOverhead = 128;

using HeadersPtr = Owned<rd_kafka_headers_t, rd_kafka_headers_destroy>;

// librdkafka rejects a producer whose other timeouts exceed its own. The user's properties apply to
// all producers, also to one with a very short transaction timeout that only fences another.
void limit_property(ClientSpec& spec, const ClientConfig& config, const std::string& name,
                    int limit) {
  if (std::strtod(config.property(name).c_str(), nullptr) > limit) {
    spec.required[name] = std::to_string(limit);
  }
}

// The property session.timeout.ms replaces a member's default session timeout, and therefore also
// the delivery timeout that was derived from that default.
Duration delivery_timeout_of(const SinkOptions& options, const ClientConfig& config) {
  const std::string session = config.property("session.timeout.ms");
  int session_ms = 0;
  std::from_chars(session.data(), session.data() + session.size(), session_ms);
  const bool follows_session =
      session_ms > 0 &&
      (options.delivery_timeout == delivery_timeout_within(GroupOptions().session_timeout) ||
       options.delivery_timeout == delivery_timeout_within(internal::kDefaultSessionTimeout));
  return follows_session ? delivery_timeout_within(std::chrono::milliseconds(session_ms))
                         : options.delivery_timeout;
}

ClientSpec producer_spec(const SinkOptions& options, const ClientConfig& config,
                         Duration delivery_timeout) {
  ClientSpec spec;
  spec.type = RD_KAFKA_PRODUCER;
  spec.defaults = {{"batch.size", std::to_string(std::max<std::size_t>(options.batch_bytes, 1))},
                   {"linger.ms", "20"},
                   {"message.max.bytes", "100000000"},
                   {"retry.backoff.ms", "50"},
                   {"topic.metadata.propagation.max.ms", "5000"}};
  // The sink enforces its own bounds, which include keys and headers.
  spec.required = {{"queue.buffering.max.kbytes", "2097151"},
                   {"queue.buffering.max.messages", std::to_string(2 * kBufferedRecordsMax)}};
  if (!options.client_id.empty()) {
    spec.defaults["client.id"] = options.client_id;
  }
  if (options.compression.codec != Codec::kNone) {
    spec.required["compression.type"] = codec_name(options.compression.codec);
  }
  // Kafka's default level for lz4 means the fast compressor, which is librdkafka's default too.
  if (const int level = options.compression.level_in_force();
      level != Compression{options.compression.codec, {}}.level_in_force()) {
    spec.required["compression.level"] = std::to_string(std::clamp(level, 1, 12));
  }
  if (!options.transactional_id.empty()) {
    spec.required["transactional.id"] = options.transactional_id;
    spec.defaults["retry.backoff.ms"] = "20";  // also of offsets that meet CONCURRENT_TRANSACTIONS
    const int transaction_ms = to_ms(options.transaction_timeout);
    spec.required["transaction.timeout.ms"] = std::to_string(transaction_ms);
    limit_property(spec, config, "socket.timeout.ms", transaction_ms);
    limit_property(spec, config, "linger.ms", transaction_ms / 2);
    return spec;
  }
  const int delivery_ms = to_ms(delivery_timeout);
  spec.required["message.timeout.ms"] =
      std::to_string(delivery_ms == 0 ? 0 : std::max(delivery_ms, 100));
  if (options.acks_all) {
    spec.required.insert({{"enable.idempotence", "true"}, {"enable.gapless.guarantee", "true"}});
  } else {
    spec.required.insert({{"acks", "1"}, {"max.in.flight.requests.per.connection", "1"}});
  }
  return spec;
}

const char* data_or_null(const NullableBytes& bytes) {
  return bytes.is_null() ? nullptr : bytes.view().data();
}

HeadersPtr library_headers(const HeadersView& headers) {
  if (headers.empty()) {
    return nullptr;
  }
  HeadersPtr list(rd_kafka_headers_new(headers.count()));
  for (const HeaderView& header : headers) {
    rd_kafka_header_add(list.get(), header.name.data(), std::ssize(header.name),
                        data_or_null(header.value), std::ssize(header.value));
  }
  return list;
}

std::size_t buffered_size(std::size_t key_and_value, const rd_kafka_headers_t* headers) {
  std::size_t bytes = key_and_value + kRecordOverhead;
  const char* name = nullptr;
  const void* value = nullptr;
  std::size_t size = 0;
  for (std::size_t i = 0;
       headers != nullptr && rd_kafka_header_get_all(headers, i, &name, &value, &size) == kNoError;
       ++i) {
    bytes += ByteView(name).size() + size + kHeaderOverhead;
  }
  return bytes;
}

std::size_t buffered_size(const RecordRef& record) {
  std::size_t bytes = record.key.size() + record.value.size() + kRecordOverhead;
  for (const HeaderView& header : record.headers) {
    bytes += header.name.size() + header.value.size() + kHeaderOverhead;
  }
  return bytes;
}

// To librdkafka, 0 means "now". The closest time that it can write is 1.
std::int64_t library_timestamp(Timestamp time, const std::string& topic) {
  if (time != 0) [[likely]] {
    return time == kNoTimestamp ? 0 : time;
  }
  static weir::internal::WarnOnce warning;
  if (warning.is_due()) {
    WEIR_WARN("librdkafka cannot write timestamp 0, so such records get timestamp 1 topic={}",
              topic);
  }
  return 1;
}

}  // namespace

Result<std::unique_ptr<RecordSink>> KafkaSink::create(std::shared_ptr<ClientContext> context,
                                                      TopicCatalog& catalog,
                                                      PartitionWatcher& watcher,
                                                      const SinkOptions& options) {
  std::unique_ptr<KafkaSink> sink(new KafkaSink(std::move(context), catalog, watcher, options));
  if (!options.transactional_id.empty()) {
    WEIR_TRY(sink->connect_transactional());
  }
  return std::unique_ptr<RecordSink>(std::move(sink));
}

KafkaSink::~KafkaSink() {
  options_.on_delivery = nullptr;
  transaction_.reset();
  disconnect();
}

Duration KafkaSink::request_timeout() const {
  return std::max(options_.block_max, context_->config().api_timeout);
}

Status KafkaSink::connect() {
  delivery_timeout_ = delivery_timeout_of(options_, context_->config());
  ClientSpec spec = producer_spec(options_, context_->config(), delivery_timeout_ - timeout_spent_);
  spec.on_delivery = [this](const rd_kafka_message_t& message) { on_delivery(message); };
  WEIR_TRY_ASSIGN(client_, Client::create(context_, spec));
  batch_bytes_ = std::stoul(client_->property("batch.size"));
  return {};
}

// A previous client has no open transaction, and remains if no other can be created.
Status KafkaSink::connect_transactional() {
  for (Topic& topic : topics_) {
    topic.handle.reset();
  }
  std::unique_ptr<Client> previous = std::move(client_);
  if (Status connected = connect(); !connected.ok()) {
    client_ = std::move(previous);
    return connected;
  }
  return transaction_.emplace(*client_, options_.transactional_id, client_->config().api_timeout)
      .init();
}

void KafkaSink::disconnect() {
  if (!client_) {
    return;
  }
  if (buffered_records_ > 0) {
    rd_kafka_purge(client_->get(), RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT);
    client_->serve();
  }
  for (Topic& topic : topics_) {
    topic.handle.reset();
  }
  client_.reset();
}

Result<SinkTopicInfo> KafkaSink::open_topic(const std::string& name) {
  WEIR_TRY_ASSIGN(const TopicInfo info, catalog_.find(name));
  const auto found = std::ranges::find_if(topics_, [&](const Topic& topic) {
    return !topic.is_keyed && topic.name == name &&
           std::ssize(topic.ends) == info.description.partitions;
  });
  WEIR_TRY_ASSIGN(const SinkTopic handle, open_at(found, info));
  return SinkTopicInfo{handle, info.description.partitions, {}};
}

Result<SinkTopic> KafkaSink::open_at(std::vector<Topic>::iterator found, const TopicInfo& info) {
  const std::string& name = info.description.name;
  if (found != topics_.end()) {
    found->limits = RecordLimits(info);
    found->handle.reset();  // the topic may have been deleted and created again
  } else if (topics_.size() < kSinkTopicsMax) {
    const auto partitions = static_cast<std::size_t>(info.description.partitions);
    const bool was_open = std::ranges::count(topics_, name, &Topic::name) > 0;
    found =
        topics_.insert(found, Topic{name, RecordLimits(info), std::vector(partitions, kNoOffset)});
    found->awaits_partitions = was_open;
  } else {
    return Error(Errc::kInvalidArgument,
                 fmt::format("cannot open topic {}: a sink can write to at most {} topics", name,
                             kSinkTopicsMax));
  }
  return static_cast<SinkTopic>(found - topics_.begin());
}

Status KafkaSink::attach(Topic& topic) {
  if (!client_) {
    WEIR_TRY(connect());
  }
  WEIR_TRY_ASSIGN(topic.handle, client_->topic(topic.name));
  // librdkafka would look up a new topic after a second, and new partitions after minutes.
  // A broker can answer before it has learned of the new partitions, and a growth closes idle
  // connections.
  with_retries(kGrowthPropagationMax, [&](Duration) -> Status {
    const Result<MetadataPtr> metadata =
        client_->fetch_metadata(topic.name, std::chrono::seconds(1));
    const bool is_behind = metadata.ok()
                               ? (*metadata)->topics->partition_cnt < std::ssize(topic.ends)
                               : topic.awaits_partitions && is_retriable(metadata.error().code());
    return is_behind ? Error(Errc::kUnavailable, "") : Status();
  }).ignore("the delivery reports tell");
  topic.awaits_partitions = false;
  return {};
}

Status KafkaSink::check(SinkTopic topic, PartitionId /*partition*/, const RecordRef& record) {
  if (topic >= topics_.size()) {
    return {};
  }
  WEIR_TRY(topics_[topic].limits.check_timestamp(record.timestamp));
  return topics_[topic].limits.check_content(record, options_.compression);
}

Status KafkaSink::send(SinkTopic topic, PartitionId partition, std::span<const RecordRef> records) {
  if (!transaction_) {
    return send_all(topic, partition, records);
  }
  if (Status open = transaction_->check_open(); !open.ok()) {
    return explain(std::move(open).error());
  }
  const Status sent = send_all(topic, partition, records);
  return sent.ok() ? Status() : explain(transaction_->fail(sent.error()));
}

Status KafkaSink::send_all(SinkTopic topic, PartitionId partition,
                           std::span<const RecordRef> records) {
  WEIR_TRY(failure_);
  if (topic >= topics_.size() || partition.value() < 0 ||
      partition.value() >= std::ssize(topics_[topic].ends)) {
    return Error(
        Errc::kInvalidArgument,
        fmt::format(
            "sink has no partition {} of topic handle {}; a topic that grew must be opened again",
            partition.value(), topic));
  }
  Topic& to = topics_[topic];
  if (!to.handle) {
    WEIR_TRY(attach(to));
  }
  for (const RecordRef& record : records) {
    if (options_.checks_timestamps) {
      WEIR_TRY(to.limits.check_timestamp(record.timestamp));
    }
    WEIR_TRY(to.limits.check_content(record, options_.compression));
    WEIR_TRY(produce(topic, partition, record));
  }
  return {};
}

// An owner that sets no limit has its own, and must not wait here.
std::size_t KafkaSink::buffer_bytes_within_budget(const SinkOptions& options) {
  constexpr std::size_t kBufferedBytesMin = 1U << 20U;
  const std::size_t share = MemoryBudget::process().share(MemoryUse::kProduce);
  return options.buffer_bytes_max == SIZE_MAX
             ? SIZE_MAX
             : std::min(options.buffer_bytes_max, std::max(share / 4, kBufferedBytesMin));
}

Status KafkaSink::wait_for_room(const Topic& topic, std::size_t bytes) {
  // batch.size applies to all topics, and librdkafka does not split a batch that is too large.
  const std::size_t limit = topic.limits.batch_bytes_max();
  if (limit < batch_bytes_ + kBatchOverhead &&
      topic.buffered_bytes + bytes + kBatchOverhead > limit) {
    return await_deliveries(request_timeout());
  }
  const auto is_full = [&] {
    return buffered_records_ >= kBufferedRecordsMax ||
           (buffered_records_ > 0 && buffered_bytes_ + bytes > buffered_bytes_max_);
  };
  if (!is_full()) [[likely]] {
    return {};
  }
  const Deadline deadline(options_.block_max);
  do {
    // A flush overrides linger.ms. It is short, because it would wait for all records.
    rd_kafka_flush(client_->get(), std::clamp(to_ms(deadline.left()), 1, 5));
    WEIR_TRY(client_->check_login());
    WEIR_TRY(check_stop());
    if (must_resend()) {
      WEIR_TRY(await_deliveries(request_timeout()));
    }
  } while (is_full() && !deadline.expired());
  return is_full()
             ? client_->describe(RD_KAFKA_RESP_ERR__TIMED_OUT,
                                 fmt::format("write to topic {} within max.block.ms", topic.name))
             : failure_;
}

Status KafkaSink::produce(SinkTopic topic, PartitionId partition, const RecordRef& record) {
  Topic& to = topics_[topic];
  WEIR_TRY(wait_for_room(to, buffered_size(record)));
  for (bool waits = !returned_.empty();; waits = true) {
    if (waits) [[unlikely]] {
      WEIR_TRY(await_deliveries(request_timeout()));
    }
    WEIR_TRY(failure_);
    if (!to.handle) [[unlikely]] {
      WEIR_TRY(attach(to));
    }
    const PartitionId placed =
        to.layout == to.told ? partition : to.layout.place(record.key, partition);
    const Code code = enqueue(accepted_, topic, partition, placed, record);
    if (code == kNoError) [[likely]] {
      break;
    }
    if (!is_interrupted()) {
      to.handle.reset();  // refresh its metadata before the next attempt
      return client_->check(code, fmt::format("write to {}-{}", to.name, placed.value()));
    }
  }
  if (++accepted_ % kRecordsPerServe == 0) {
    client_->serve();  // frees delivered records
    charge_.set(buffered_bytes_ + (buffered_records_ * kMessageObjectBytes));
  }
  return {};
}

Code KafkaSink::enqueue(std::uint64_t sequence, SinkTopic topic, PartitionId chosen,
                        PartitionId partition, const RecordRef& record) {
  Topic& to = topics_[topic];
  HeadersPtr headers = library_headers(record.headers);
  const std::size_t bytes = buffered_size(record.key.size() + record.value.size(), headers.get());
  if (partition != chosen && on_move_) [[unlikely]] {
    on_move_(sequence, partition);
  }
  // The RD_KAFKA_V_* macros are not standard C++.
  // clang-format off
  const Code code = rd_kafka_producev(
      client_->get(),
      RD_KAFKA_VTYPE_RKT, to.handle.get(),
      RD_KAFKA_VTYPE_PARTITION, partition.value(),
      RD_KAFKA_VTYPE_MSGFLAGS, RD_KAFKA_MSG_F_COPY,
      RD_KAFKA_VTYPE_KEY, data_or_null(record.key), record.key.size(),
      RD_KAFKA_VTYPE_VALUE, data_or_null(record.value), record.value.size(),
      RD_KAFKA_VTYPE_TIMESTAMP, library_timestamp(record.timestamp, to.name),
      RD_KAFKA_VTYPE_HEADERS, headers.get(),
      RD_KAFKA_VTYPE_OPAQUE, std::bit_cast<void*>(sequence * kSinkTopicsMax + topic),
      RD_KAFKA_VTYPE_END);
  // clang-format on
  if (code == kNoError) [[likely]] {
    [[maybe_unused]] const auto* owned_by_message = headers.release();
    ++buffered_records_;
    buffered_bytes_ += bytes;
    to.buffered_bytes += bytes;
  }
  return code;
}

void KafkaSink::on_delivery(const rd_kafka_message_t& message) {
  const auto tag = reinterpret_cast<std::uintptr_t>(message._private);
  Topic& topic = topics_[tag % kSinkTopicsMax];
  rd_kafka_headers_t* headers = nullptr;
  rd_kafka_message_headers(&message, &headers);
  const std::size_t bytes = buffered_size(message.key_len + message.len, headers);
  --buffered_records_;
  buffered_bytes_ -= bytes;
  topic.buffered_bytes -= bytes;
  if (buffered_records_ == 0) {
    charge_.set(0);
  }

  const std::uint64_t sequence = tag / kSinkTopicsMax;
  Status status;
  if (message.err == kNoError) [[likely]] {
    Offset& end = topic.ends[static_cast<std::size_t>(message.partition)];
    end = std::max(end, Offset(message.offset + 1));
    if (!returned_.empty()) [[unlikely]] {
      returned_.note_written(sequence, {topic.name, PartitionId(message.partition)});
    }
  } else if (options_.transactional_id.empty() &&
             (message.err == RD_KAFKA_RESP_ERR_INVALID_RECORD ||
              (message.err == RD_KAFKA_RESP_ERR__PURGE_QUEUE && is_interrupted()))) {
    returned_.add(
        sequence,
        ReturnedRecord::of(message, static_cast<SinkTopic>(tag % kSinkTopicsMax), timeout_spent_));
    return;
  } else if (transaction_ && options_.on_delivery &&
             message.err == RD_KAFKA_RESP_ERR__PURGE_QUEUE) {
    status = Error(Errc::kInvalidTxnState,
                   "the record was not sent, because another one of its transaction failed");
  } else if (failure_.ok() || options_.on_delivery) {
    Error error = client_->describe(message.err,
                                    fmt::format("write to {}-{}", topic.name, message.partition));
    status = transaction_ && options_.on_delivery ? explain(std::move(error)) : std::move(error);
  }
  if (options_.on_delivery || !status.ok()) {
    report({sequence, std::max(Offset(message.offset), kNoOffset),
            rd_kafka_message_timestamp(&message, nullptr), std::move(status)});
  }
}

void KafkaSink::report(DeliveryReport delivery) {
  if (options_.on_delivery) {
    options_.on_delivery(delivery);
  }
  if (stops_at_failure_ && failure_.ok()) {
    failure_ = std::move(delivery.status);
  }
}

// The batches that were in flight behind a failed one return to a queue that is no longer served.
void KafkaSink::purge_abandoned() {
  if (!client_->check_fatal("").ok() && !is_interrupted()) {
    rd_kafka_purge(client_->get(), RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT);
  } else if (is_interrupted() || (transaction_ && transaction_->requires_abort())) {
    rd_kafka_purge(client_->get(), RD_KAFKA_PURGE_F_QUEUE);  // requests in flight are answered
    has_sequence_gap_ = has_sequence_gap_ || transaction_.has_value();
  }
}

// A caller may wait in slices, so the wait counts from the last delivery that one of them has seen.
Status KafkaSink::check_stop() {
  if (buffered_records_ == 0) {
    return {};
  }
  if (const std::uint64_t delivered = accepted_ - buffered_records_;
      std::exchange(delivered_at_wait_, delivered) != delivered) {
    waiting_since_ = system_clock().monotonic();
  }
  if (!is_ended_by_stop(waiting_since_)) {
    return {};
  }
  return interrupted(client_->describe(RD_KAFKA_RESP_ERR__MSG_TIMED_OUT, "deliver records"));
}

Status KafkaSink::await_deliveries(Duration timeout) {
  for (const Deadline deadline(timeout); buffered_records_ > 0 || must_resend();) {
    if (buffered_records_ == 0) {
      resend_returned();
      continue;
    }
    const int slice_ms = must_resend() ? 5 : 100;
    rd_kafka_flush(client_->get(), std::clamp(to_ms(deadline.left()), 1, slice_ms));
    if (buffered_records_ == 0) {
      continue;
    }
    WEIR_TRY(client_->check_login());
    WEIR_TRY(check_stop());
    purge_abandoned();
    if (deadline.expired()) {
      return client_->describe(RD_KAFKA_RESP_ERR__TIMED_OUT,
                               fmt::format("deliver {} records in time", buffered_records_));
    }
  }
  if (std::exchange(timeout_spent_, Duration::zero()) > Duration::zero()) {
    disconnect();  // new records get the whole timeout
  }
  return {};
}

// Requires: nothing is buffered.
Status KafkaSink::take_failure() {
  Status failure = std::exchange(failure_, Status());
  if (transaction_) {
    return failure.ok() ? Status() : explain(transaction_->fail(failure.error()));
  }
  if (Status fatal = client_ ? client_->check_fatal("write to Kafka") : Status(); !fatal.ok()) {
    disconnect();  // the next send() starts with a new producer id
    return failure.ok() ? Status() : std::move(fatal);
  }
  return failure;
}

std::vector<FlushedPartition> KafkaSink::take_written() {
  std::vector<FlushedPartition> written;
  for (SinkTopic topic = 0; topic < topics_.size(); ++topic) {
    PartitionId partition(0);
    for (Offset& end : topics_[topic].ends) {
      if (end != kNoOffset) {
        written.push_back({topic, partition, std::exchange(end, kNoOffset)});
      }
      partition = partition.next();
    }
  }
  return written;
}

Result<std::vector<FlushedPartition>> KafkaSink::flush() {
  WEIR_TRY(await_deliveries(options_.block_max));
  std::vector<FlushedPartition> written = take_written();
  WEIR_TRY(take_failure());
  return written;
}

Status KafkaSink::require_transactional() const {
  if (!transaction_) {
    return Error(Errc::kInvalidArgument,
                 "this sink has no transactional id; set SinkOptions::transactional_id");
  }
  return {};
}

Status KafkaSink::begin() {
  WEIR_TRY(require_transactional());
  if (transaction_->needs_new_client()) {
    WEIR_TRY(connect_transactional());
  }
  const bool was_small =
      accepted_ - std::exchange(accepted_at_begin_, accepted_) <= kSmallRecordsMax;
  if (was_small) {
    transaction_->await_markers();
  }
  WEIR_TRY(transaction_->begin());
  spans_growth_.reset();
  failure_ = Status();
  take_written();
  return {};
}

Status KafkaSink::send_offsets(std::span<const PartitionOffset> offsets,
                               const GroupMetadata& group) {
  WEIR_TRY(require_transactional());
  if (Status open = transaction_->check_open(); !open.ok()) {
    return explain(std::move(open).error());
  }
  if (const Status valid = catalog_.check_commit(offsets); !valid.ok()) {
    return transaction_->fail(valid.error());
  }
  const Status sent = offsets.empty() ? Status() : transaction_->send_offsets(offsets, group);
  return sent.ok() ? Status() : explain(sent.error());
}

Result<TransactionOutcome> KafkaSink::end(bool commit) {
  WEIR_TRY(require_transactional());
  if (commit && transaction_->check_open().ok()) {
    // Until the commit starts, the caller can still choose to abort.
    WEIR_TRY(await_deliveries(request_timeout()));
    take_failure().ignore("the transaction keeps it");
  } else if (!commit && buffered_records_ > 0 && transaction_->requires_abort()) {
    await_deliveries(request_timeout()).ignore("the abort waits for the same records");
  }
  Result<TransactionOutcome> outcome = transaction_->end(commit);
  if (!outcome.ok()) {
    return explain(std::move(outcome).error());
  }
  failure_ = Status();
  take_written();
  return outcome;
}

}  // namespace weir::log::kafka
