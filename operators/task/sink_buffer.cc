#include "operators/task/exchange.h"
#include "operators/task/input_fractions.h"
#include "operators/task/refused_timestamp.h"
#include "operators/task/stamper.h"
#include "operators/task/task_trace.h"

#include <weir/operators/internal/sink_buffer.h>
#include <weir/runtime/assert.h>
#include <weir/runtime/internal/keyed_sink.h>
#include <weir/runtime/murmur2.h>
#include <weir/state/serde_text.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {

SinkBuffer::SinkBuffer(RecordSink& sink, std::string topic, SinkTopicInfo info, TaskContext& task,
                       std::size_t records_max)
    : sink_(sink),
      topic_(std::move(topic)),
      info_(info),
      task_(task),
      contexts_(task.serdes()),
      records_max_(std::min(records_max, kRecordsMax)) {
  WEIR_ASSERT(info.partitions > 0);
  counts_.resize(static_cast<std::size_t>(info.partitions));
}

std::uint32_t SinkBuffer::choose_partition(const SinkMark& mark) {
  if (info_.partitions == 1) {
    return 0;
  }
  if (mark.partition >= 0) {
    return static_cast<std::uint32_t>(mark.partition % info_.partitions);
  }
  if (mark.key_is_null) {
    return keyless_partition_;
  }
  const ByteView key(bytes_.data() + mark.begin, mark.key_end - mark.begin);
  return static_cast<std::uint32_t>(partition_for_key(key, info_.partitions).value());
}

HeadersView SinkBuffer::result_headers(const SinkMark& mark, const Flow& flow) {
  const ByteView key = ByteView(bytes_).substr(mark.begin, mark.key_end - mark.begin);
  const ByteView value = ByteView(bytes_).substr(mark.key_end);
  const HeadersView headers = headers_.of_result(
      flow.record.headers, flow.source,
      {mark.key_is_null ? NullableBytes() : key, mark.key_has_context_serde},
      {mark.value_is_null ? NullableBytes() : value, mark.value_has_context_serde});
  headers_.added().clear();
  return headers;
}

void SinkBuffer::add(const SinkMark& mark, Timestamp timestamp, HeadersView headers,
                     const Flow& flow) {
  if (exchange_ != nullptr && exchange_->is_counting() && count(mark, timestamp, headers)) {
    return;
  }
  const std::size_t value_end = bytes_.size();
  const bool alone = value_end - mark.begin >= kAloneBytes && task_.asks_which_record_is_refused();
  if (alone && !entries_.empty()) [[unlikely]] {
    const std::string record = bytes_.substr(mark.begin);
    bytes_.resize(mark.begin);
    flush();
    bytes_ = record;
    add({.begin = 0,
         .key_end = mark.key_end - mark.begin,
         .key_is_null = mark.key_is_null,
         .value_is_null = mark.value_is_null,
         .partition = mark.partition,
         .writer = mark.writer},
        timestamp, headers, flow);
    return;
  }
  if (TaskTrace* const trace = trace_of(task_);
      trace != nullptr && !task_.writes_dead_letters_to(*this)) {
    headers = trace->with_cause(headers);
  }
  std::uint32_t header_count = headers.count();
  if (const ExactTime time = flow.record.exact.at(timestamp);
      time.nanos != 0 && carries_fractions_) {
    append_fraction_header(time.nanos, bytes_);
    ++header_count;
  }
  // Headers are copied: those of a cached result do not outlive its flush.
  if (!headers.empty()) {
    bytes_.append(headers.encoded());
  }
  Entry entry{.begin = mark.begin,
              .key_size = mark.key_end - mark.begin,
              .value_size = value_end - mark.key_end,
              .headers_size = bytes_.size() - value_end,
              .timestamp = timestamp,
              .header_count = header_count,
              .partition = choose_partition(mark),
              .key_is_null = mark.key_is_null,
              .value_is_null = mark.value_is_null};
  if (exchange_ != nullptr && pass(mark, entry)) {
    return;
  }
  if (const std::uint32_t added =
          stamper_ != nullptr ? stamper_->append_headers(timestamp, bytes_) : 0) {
    entry.header_count += added;
    entry.headers_size = bytes_.size() - value_end;
    stamper_->count(bytes_.size() - mark.begin);
  }
  entries_.push_back(entry);
  if (++counts_[entry.partition] >= records_max_ || bytes_.size() >= kBytesMax || alone ||
      !share_.allows(bytes_.size() + (entries_.size() * (sizeof(Entry) + sizeof(RecordRef))))) {
    writer_ = mark.writer == nullptr ? std::string_view() : mark.writer->name;
    flush(entries_.size() == 1 ? &flow : nullptr);
  }
}

void SinkBuffer::add_to_all(ByteView record, const SinkMark& mark, const Flow& flow) {
  for (std::int32_t partition = 0; partition < info_.partitions; ++partition) {
    SinkMark copy = mark;
    copy.begin = bytes_.size();
    copy.key_end += copy.begin;
    copy.partition = partition;
    bytes_.append(record);
    add(copy, flow.record.timestamp, {}, flow);
  }
}

RecordRef SinkBuffer::record_of(const Entry& entry) const {
  const ByteView key(bytes_.data() + entry.begin, entry.key_size);
  const ByteView value(key.data() + key.size(), entry.value_size);
  return {entry.key_is_null ? NullableBytes() : key, entry.value_is_null ? NullableBytes() : value,
          entry.timestamp,
          HeadersView({value.data() + value.size(), entry.headers_size}, entry.header_count)};
}

// Returns false if the record needs more than a count. A count has no use for a fraction.
bool SinkBuffer::count(const SinkMark& mark, Timestamp timestamp, HeadersView headers) {
  const ByteView key(bytes_.data() + mark.begin, mark.key_end - mark.begin);
  const ByteView value(bytes_.data() + mark.key_end, bytes_.size() - mark.key_end);
  const Exchange::Counted counted =
      exchange_->count({mark.key_is_null || mark.partition >= 0 ? NullableBytes() : key,
                        mark.value_is_null ? NullableBytes() : value, timestamp, headers},
                       bytes_);
  if (counted == Exchange::Counted::kNo) [[unlikely]] {
    return false;
  }
  bytes_.resize(mark.begin);
  ++sent_;
  if (counted == Exchange::Counted::kProcessed) [[unlikely]] {
    task_.timer().read_at_next_step();  // the readers may have called slow functions
    await_readers_if_full();
  }
  return true;
}

void SinkBuffer::await_readers_if_full() {
  if (exchange_->is_full()) [[unlikely]] {
    task_.set_awaits_readers(true);
    task_.interrupt();
  }
}

// Returns false if the record must go to the topic, which then has all earlier ones.
bool SinkBuffer::pass(const SinkMark& mark, const Entry& entry) {
  const RecordRef record = record_of(entry);
  if (!exchange_->accepts(entry.partition, record)) [[unlikely]] {
    Status spilled = std::exchange(exchange_, nullptr)->spill();
    if (!spilled.ok()) {
      task_.count_producer_error();
      task_.fail(std::move(spilled).error().with_context(fmt::format("output topic '{}'", topic_)),
                 FailureKind::kInfrastructure);
    }
    return false;
  }
  Exchange::Order order;
  if (stamper_ != nullptr) {
    order.place = stamper_->next_place(order.origin);
  }
  exchange_->add(entry.partition, record, ByteView(bytes_).substr(entry.begin), order, mark.object);
  bytes_.resize(entry.begin);
  ++sent_;
  await_readers_if_full();
  if (entry.key_is_null && sent_ % records_max_ == 0) {
    keyless_partition_ = (keyless_partition_ + 1) % static_cast<std::uint32_t>(info_.partitions);
  }
  return true;
}

void SinkBuffer::flush() {
  flush(nullptr);
}

void SinkBuffer::flush(const Flow* flow) {
  if (entries_.empty()) {
    return;
  }
  // An internal topic keeps its partition count, which is the number of the tasks that read it.
  const Result<KeyLayout> layout = is_internal_ || task_.failed()
                                       ? KeyLayout{info_.partitions}
                                       : KeyedTopic(sink_, info_).layout();
  if (!layout.ok()) [[unlikely]] {
    task_.count_producer_error();
    task_.fail(Error(layout.error()).with_context(fmt::format("output topic '{}'", topic_)),
               FailureKind::kInfrastructure);
  } else if (*layout != KeyLayout{info_.partitions}) [[unlikely]] {
    info_.partitions = layout->partitions;
    counts_.assign(static_cast<std::size_t>(info_.partitions), 0);
    for (Entry& entry : entries_) {
      if (!entry.key_is_null) {
        const ByteView key(bytes_.data() + entry.begin, entry.key_size);
        entry.partition = static_cast<std::uint32_t>(layout->place(key).value());
      }
      ++counts_[entry.partition];
    }
  }
  // Counting sort by partition; the order inside a partition stays.
  starts_.assign(counts_.size() + 1, 0);
  for (std::size_t p = 0; p < counts_.size(); ++p) {
    starts_[p + 1] = starts_[p] + counts_[p];
  }
  refs_.resize(entries_.size());
  for (const Entry& entry : entries_) {
    refs_[starts_[entry.partition]++] = record_of(entry);
  }
  std::size_t begin = 0;
  for (std::uint32_t p = 0; p < counts_.size(); ++p) {
    if (counts_[p] != 0) {
      send(p, std::span<const RecordRef>(refs_).subspan(begin, counts_[p]), flow);
      begin += counts_[p];
    }
  }
  sent_ += entries_.size();
  clear();
  keyless_partition_ = (keyless_partition_ + 1) % static_cast<std::uint32_t>(info_.partitions);
}

void SinkBuffer::send(std::uint32_t partition, std::span<const RecordRef> records,
                      const Flow* flow) {
  if (task_.failed()) {
    return;
  }
  // A record that may be skipped is checked first, because a failed send aborts the transaction.
  const PartitionId to(static_cast<std::int32_t>(partition));
  Status sent = flow != nullptr ? sink_.check(info_.handle, to, records.front()) : Status();
  if (sent.ok()) {
    sent = sink_.send(info_.handle, to, records);
  }
  if (sent.ok()) {
    return;
  }
  task_.count_producer_error();
  // A record that the log refuses for what it is would be refused again.
  const Errc code = sent.error().code();
  const bool is_record = code == Errc::kRecordTooLarge || code == Errc::kInvalidTimestamp ||
                         code == Errc::kInvalidRecord;
  const bool is_dead_letter = task_.writes_dead_letters_to(*this);
  if (code == Errc::kRecordTooLarge) {
    const RecordRef& largest =
        *std::ranges::max_element(records, {}, [](const auto& one) { return one.value.size(); });
    sent = std::move(sent).error().with_context("key " + state::key_excerpt({}, largest.key));
  }
  Error error = explain_refused_timestamp(std::move(sent).error())
                    .with_context(fmt::format("{} topic '{}'",
                                              is_record && is_dead_letter
                                                  ? "dead-letter record, which would be lost, to"
                                                  : "output",
                                              topic_));
  if (is_record && flow != nullptr && !is_dead_letter) {
    task_.reject(ErrorStage::kProduction, std::move(error), *flow, writer_);
  } else {
    task_.fail(std::move(error), is_record ? FailureKind::kRecord : FailureKind::kInfrastructure);
  }
}

void SinkBuffer::clear() {
  entries_.clear();
  bytes_.clear();
  std::fill(counts_.begin(), counts_.end(), 0U);
}

SinkBuffer* DynamicSinks::find_or_open(const std::string& chosen, const Flow& flow,
                                       std::string_view writer) {
  if (const auto found = buffers_.find(chosen); found != buffers_.end()) {
    return found->second.get();
  }
  const std::string topic(renamed_topic(task_.place().plan, chosen));
  if (buffers_.size() >= kTopicsMax) {
    task_.reject(ErrorStage::kProduction,
                 Error(Errc::kInvalidTopic,
                       fmt::format("topic '{}' would be number {} that records choose; at most {} "
                                   "are kept open",
                                   topic, buffers_.size() + 1, kTopicsMax)),
                 flow, writer);
    return nullptr;
  }
  Result<KeyedTopic> info = KeyedTopic::open(sink_, topic);
  if (!info.ok()) {
    const Errc code = info.error().code();
    const bool is_record = code == Errc::kUnknownTopic || code == Errc::kInvalidTopic ||
                           code == Errc::kInvalidArgument;
    Error error = std::move(info).error().with_context(
        fmt::format("topic '{}', which a record chose{}", topic, is_record ? " (create it)" : ""));
    if (is_record) {
      task_.reject(ErrorStage::kProduction, std::move(error), flow, writer);
    } else {
      task_.fail(std::move(error), FailureKind::kInfrastructure);
    }
    return nullptr;
  }
  auto buffer = std::make_unique<SinkBuffer>(sink_, topic, info->info(), task_, records_max_);
  return buffers_.emplace(chosen, std::move(buffer)).first->second.get();
}

void DynamicSinks::flush() {
  for (auto& [topic, buffer] : buffers_) {
    buffer->flush();
  }
}

}  // namespace weir::internal
