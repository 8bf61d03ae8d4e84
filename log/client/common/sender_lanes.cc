#include "log/client/common/sender_lanes.h"

#include <weir/runtime/assert.h>

#include <utility>

namespace weir::log {

namespace {

// What a record costs beside its bytes; more than its share of a batch.
constexpr std::size_t kRecordOverhead = 128;

NullableBytes view_of(const std::optional<std::string>& bytes) {
  return bytes.has_value() ? NullableBytes(*bytes) : NullableBytes();
}

}  // namespace

std::size_t OutgoingRecord::bytes() const {
  return kRecordOverhead + topic.size() + key.size() + (value.has_value() ? value->size() : 0) +
         headers.view().encoded().size();
}

void SenderLanes::add(OutgoingRecord record, MonotonicTime now) {
  record.deadline = now + delivery_timeout_;
  const auto [found, is_new] = lanes_.try_emplace(record.key);
  Lane& lane = found->second;
  lane.session = &found->first;
  lane.records.push_back(std::move(record));
  if (is_new) {
    ready_.push_back(&lane);
  }
}

SenderLanes::Lane* SenderLanes::next(MonotonicTime now) {
  while (!waiting_.empty() && waiting_.begin()->first <= now) {
    ready_.push_back(waiting_.begin()->second);
    waiting_.erase(waiting_.begin());
  }
  if (ready_.empty()) {
    return nullptr;
  }
  Lane* lane = ready_.front();
  ready_.pop_front();
  lane->is_busy = true;
  return lane;
}

std::optional<MonotonicTime> SenderLanes::next_due() const {
  return waiting_.empty() ? std::nullopt : std::optional(waiting_.begin()->first);
}

std::vector<ProducerRecord> SenderLanes::head(const Lane& lane, std::size_t count_max) {
  std::vector<ProducerRecord> records;
  for (const OutgoingRecord& record : lane.records) {
    if (records.size() == count_max || record.topic != lane.records.front().topic) {
      break;
    }
    records.push_back({.topic = record.topic,
                       .partition = {},
                       .key = ByteView(record.key),
                       .value = view_of(record.value),
                       .timestamp = record.timestamp,
                       .headers = record.headers.view()});
  }
  return records;
}

void SenderLanes::took(Lane& lane, std::size_t count, MonotonicTime now) {
  lane.taken = count;
  if (lane.answered == count) {
    end_batch(lane, now);
  }
}

std::optional<OutgoingRecord> SenderLanes::answer(Lane& lane, const Status& status,
                                                  MonotonicTime now) const {
  WEIR_ASSERT(lane.kept < lane.records.size());
  const auto at = lane.records.begin() + static_cast<std::ptrdiff_t>(lane.kept);
  // Behind one that stays it stays, too, or its callback would overtake the other's.
  const bool may_stay = lane.kept > 0 || (!is_closed_ && now < at->deadline);
  if (!status.ok() && is_shortage(status.error().code()) && may_stay) {
    ++lane.kept;
    return std::nullopt;
  }
  OutgoingRecord finished = std::move(*at);
  lane.records.erase(at);
  return finished;
}

bool SenderLanes::answered(Lane& lane, MonotonicTime now) {
  const bool is_last = ++lane.answered == lane.taken;
  if (is_last) {
    end_batch(lane, now);
  }
  return is_last;
}

void SenderLanes::end_batch(Lane& lane, MonotonicTime now) {
  const bool was_refused = lane.kept != 0;
  lane.taken = lane.answered = lane.kept = 0;
  lane.is_busy = false;
  lane.failures = was_refused ? lane.failures + 1 : 0;
  if (lane.records.empty()) {
    lanes_.erase(lanes_.find(*lane.session));
  } else if (was_refused && !is_closed_) {
    waiting_.emplace(now + policy_.backoff(lane.failures, rng_), &lane);
  } else {
    ready_.push_back(&lane);
  }
}

void SenderLanes::close() {
  is_closed_ = true;
  for (const auto& [due, lane] : waiting_) {
    ready_.push_back(lane);
  }
  waiting_.clear();
}

std::deque<OutgoingRecord> SenderLanes::give_up(Lane& lane) {
  std::deque<OutgoingRecord> records = std::move(lane.records);
  lanes_.erase(lanes_.find(*lane.session));
  return records;
}

}  // namespace weir::log
