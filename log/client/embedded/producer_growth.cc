#include "log/client/embedded/embedded_producer.h"

#include <fmt/format.h>

#include <algorithm>

// EmbeddedProducer: the records that wait for the growth of their topic.

namespace weir::log {
namespace {

Error why_not_open(const Status& opened, const std::string& topic) {
  if (!opened.ok()) {
    return opened.error();
  }
  return {Errc::kTimedOut,
          fmt::format("the new partitions of topic {} did not open within delivery.timeout.ms, and "
                      "the record was not written; see its setting weir.growth",
                      topic)};
}

}  // namespace

EmbeddedProducer::Held EmbeddedProducer::Held::of(const RecordRef& record,
                                                  std::optional<PartitionId> partition,
                                                  Callback done, MonotonicTime delivery_end) {
  return {partition,        record.key.to_owned(),   record.value.to_owned(),
          record.timestamp, Headers(record.headers), std::move(done),
          delivery_end};
}

RecordRef EmbeddedProducer::Held::ref() const {
  return {key ? NullableBytes(*key) : NullableBytes(),
          value ? NullableBytes(*value) : NullableBytes(), timestamp, headers.view()};
}

bool EmbeddedProducer::Open::accepts_records() {
  is_known_open = is_known_open || batch.log()->settings().placement.is_open(name.partition);
  return is_known_open;
}

void EmbeddedProducer::Topic::follow(const TopicDescription& description) {
  partitions.resize(static_cast<std::size_t>(description.partitions));
  layout = weir::internal::KeyLayout::of(description);
}

bool EmbeddedProducer::hold_refused(Open& open, SharedBytes refused) {
  const KeyPlacement placement = open.batch.log()->settings().placement;
  const weir::internal::KeyLayout sealed{placement.sealed, placement.hash};
  const PartitionId here = open.name.partition;
  const auto is_misplaced = [&](const RecordView& record) {
    return sealed.partitions > 0 && weir::internal::is_hashed(sealed.hash, record.key) &&
           sealed.place(record.key.view()) != here;
  };
  const Result<UnwrittenBatch> batch = UnwrittenBatch::decode(std::move(refused));
  if (!batch.ok() || std::ranges::none_of(batch->records, is_misplaced)) {
    return false;
  }
  std::vector<Held> records;
  auto awaited = open.awaited.begin();
  std::int32_t index = 0;
  for (const RecordView& record : batch->records) {
    const bool is_pinned = record.key.is_null() || std::ranges::binary_search(open.pinned, index);
    const bool is_awaited = awaited != open.awaited.end() && awaited->index == index;
    Held held = Held::of({record.key, record.value, record.timestamp, record.headers},
                         is_pinned ? std::optional(here) : std::nullopt,
                         is_awaited ? std::move((awaited++)->done) : Callback(), open.delivery_end);
    buffered_ += held.bytes();
    if (is_pinned && is_misplaced(record)) {
      fail_held(std::move(held), open.name.topic,
                weir::internal::misplaced_key_error(open.name, sealed, record.key.view()));
    } else {
      records.push_back(std::move(held));
    }
    ++index;
  }
  open.awaited.clear();
  open.pinned.clear();
  std::deque<Held>& waiting = open.topic->held;
  waiting.insert(waiting.begin(), std::make_move_iterator(records.begin()),
                 std::make_move_iterator(records.end()));
  notifier_->notify();
  return true;
}

void EmbeddedProducer::fail_held(Held record, const std::string& topic, const Error& why) {
  Sealed& lost = sealed_.emplace_back();
  lost.name = {topic, record.partition.value_or(PartitionId(0))};
  lost.number = next_number_++;
  lost.bytes = record.bytes();
  lost.failure = why;
  if (record.done) {
    lost.awaited.push_back({.done = std::move(record.done)});
  }
  unanswered_.insert(lost.number);
  transaction_failure_ = why;
  progress_.notify_all();
}

bool EmbeddedProducer::holds_records() const {
  return std::ranges::any_of(topics_, [](const auto& topic) { return !topic.second.held.empty(); });
}

void EmbeddedProducer::release_held(MonotonicTime now) {
  if (!holds_records()) {
    return;
  }
  refresh_topics();
  for (auto& [name, topic] : topics_) {
    if (topic.held.empty()) {
      continue;
    }
    release_held(topic, name, now);
    // So flush() need only wait until nothing is held.
    for (const std::unique_ptr<Open>& open : topic.partitions) {
      if (open && !open->batch.empty()) {
        seal(*open);
      }
    }
  }
  charge_.set(buffered_);
  progress_.notify_all();
}

void EmbeddedProducer::release_held(Topic& topic, const std::string& name, MonotonicTime now) {
  while (!topic.held.empty()) {
    const Held& next = topic.held.front();
    const Result<Open*> to =
        open(topic, name, next.partition ? *next.partition : topic.layout.place(*next.key));
    const bool is_open = to.ok() && (*to)->accepts_records();
    if (to.ok() && !is_open && now < next.delivery_end) {
      break;
    }
    Held record = std::move(topic.held.front());
    topic.held.pop_front();
    if (!is_open) {
      fail_held(std::move(record), name, why_not_open(to.status(), name));
      continue;
    }
    const std::size_t later = topic.held.size();
    if (append(record.ref(), record.partition ? Choice::kCaller : Choice::kKey, **to, record.done,
               Linger::kAsSet)) {
      buffered_ -= record.bytes();
    } else {
      topic.held.insert(topic.held.end() - static_cast<std::ptrdiff_t>(later), std::move(record));
    }
    if (topic.held.size() != later) {
      break;  // refused: the topic has grown again
    }
  }
}

void EmbeddedProducer::write_all() {
  seal_due(system_clock().monotonic(), true);
  while (holds_records()) {  // bounded by delivery.timeout.ms
    progress_.wait(mutex_);
  }
}

}  // namespace weir::log
