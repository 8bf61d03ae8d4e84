#include "log/client/kafka/kafka_source.h"

#include <fmt/format.h>

namespace weir::log::kafka {

Result<KafkaSource::Assigned> KafkaSource::add(const TopicPartition& partition) {
  const bool is_committed = options_.read_committed ||
                            std::ranges::count(options_.read_committed_topics, partition.topic) > 0;
  const IsolationLevel isolation =
      is_committed ? IsolationLevel::kReadCommitted : IsolationLevel::kReadUncommitted;
  const auto on_data = [this] {
    const MutexLock lock(mutex_);
    has_data_ = true;
    signal_.notify_one();
  };
  for (std::size_t i = 0;; ++i) {
    if (i == fetchers_.size()) {
      WEIR_TRY_ASSIGN(auto created, Fetcher::create(context_, options_, isolation, on_data));
      fetchers_.push_back(std::move(created));
    }
    if (fetchers_[i]->isolation() == isolation) {
      WEIR_TRY_ASSIGN(Feed * feed, fetchers_[i]->add(partition));
      if (feed != nullptr) {
        return Assigned{fetchers_[i].get(), feed};
      }
    }
  }
}

Status KafkaSource::assign(std::vector<TopicPartition> partitions) {
  assigned_.clear();
  next_ = 0;
  for (const auto& fetcher : fetchers_) {
    fetcher->clear();
  }
  for (const TopicPartition& partition : partitions) {
    WEIR_TRY_ASSIGN(const Assigned added, add(partition));
    assigned_.push_back(added);
  }
  return {};
}

Status KafkaSource::seek(std::uint32_t assignment, Offset offset) {
  if (assignment >= assigned_.size() || offset < Offset(0)) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("cannot seek to offset {} of assignment {}: offsets start at 0, and "
                             "{} partitions are assigned",
                             offset.value(), assignment, assigned_.size()));
  }
  Fetcher::seek(*assigned_[assignment].feed, offset);
  assigned_[assignment].at_end = false;
  return {};
}

Offset KafkaSource::position(std::uint32_t assignment) const {
  return assignment < assigned_.size() ? assigned_[assignment].feed->buffer.position() : kNoOffset;
}

void KafkaSource::pause(std::uint32_t assignment) {
  if (assignment < assigned_.size()) {
    assigned_[assignment].is_paused = true;
  }
}

void KafkaSource::resume(std::uint32_t assignment) {
  if (assignment < assigned_.size()) {
    assigned_[assignment].is_paused = false;
  }
}

bool KafkaSource::at_end(std::uint32_t assignment) const {
  return assignment < assigned_.size() && assigned_[assignment].at_end;
}

// While buffered records can be returned, the rest stays in librdkafka's queue and throttles it.
Status KafkaSource::collect() {
  bool has_buffered = false;
  for (const Assigned& assigned : assigned_) {
    if (!assigned.is_paused) {
      assigned.fetcher->start_if_needed(*assigned.feed);
      has_buffered = has_buffered || !assigned.feed->buffer.empty();
    }
  }
  if (!has_buffered) {
    for (const auto& fetcher : fetchers_) {
      WEIR_TRY(fetcher->collect());
    }
  }
  return {};
}

std::vector<RecordBlock> KafkaSource::take_blocks() {
  std::vector<RecordBlock> blocks;
  std::size_t bytes = 0;
  for (std::size_t idle = 0;
       idle < assigned_.size() && (blocks.empty() || bytes < options_.poll_bytes_max);
       next_ = (next_ + 1) % assigned_.size()) {
    Feed& feed = *assigned_[next_].feed;
    if (assigned_[next_].is_paused || feed.buffer.empty()) {
      ++idle;
      continue;
    }
    idle = 0;
    const std::size_t before = feed.buffer.bytes();
    RecordBlock& block = blocks.emplace_back(feed.buffer.take());
    bytes += before - feed.buffer.bytes();
    block.assignment = static_cast<std::uint32_t>(next_);
    block.high_watermark =
        std::max(feed.high_watermark, block.status.ok() ? feed.buffer.fetch_offset() : kNoOffset);
    // librdkafka does not expose the last stable offset of a fetch.
    block.last_stable_offset = feed.reached_end ? feed.buffer.fetch_offset() : block.high_watermark;
  }
  for (const auto& fetcher : fetchers_) {
    fetcher->update_charge();  // the caller accounts for the blocks
  }
  return blocks;
}

bool KafkaSource::update_ends() {
  bool has_new_end = false;
  for (Assigned& assigned : assigned_) {
    if (!assigned.is_paused) {
      const bool is_at_end = assigned.feed->reached_end && assigned.feed->buffer.empty();
      has_new_end = has_new_end || (is_at_end && !assigned.at_end);
      assigned.at_end = is_at_end;
      const Feed& feed = *assigned.feed;
      if (is_at_end && feed.buffer.position() < feed.high_watermark &&
          std::ranges::count(options_.read_committed_topics, feed.name.topic) == 0) {
        waits_.observe(assigned.wait, feed.name, feed.buffer.position(),
                       system_clock().monotonic());
      }
    }
  }
  return has_new_end;
}

Result<std::vector<RecordBlock>> KafkaSource::poll(Duration timeout) {
  constexpr Duration kLongestWait = std::chrono::milliseconds(250);  // between checks of the topics
  const Deadline deadline(timeout);
  for (;;) {
    if (CancellableWaits::is_cancelled()) {
      return Error(Errc::kClosed, "the program is stopping");
    }
    WEIR_TRY(collect());
    std::vector<RecordBlock> blocks = take_blocks();
    const bool is_done = update_ends() || !blocks.empty() || deadline.expired();
    const bool must_wait = !is_done && std::ranges::none_of(fetchers_, &Fetcher::has_queued);
    if (!wait(must_wait ? std::min(deadline.left(), kLongestWait) : Duration::zero()) || is_done) {
      return blocks;
    }
  }
}

bool KafkaSource::wait(Duration timeout) {
  const MutexLock lock(mutex_);
  if (!has_data_ && !is_woken_ && timeout > Duration::zero()) {
    signal_.wait_for(mutex_, timeout);
  }
  has_data_ = false;
  return !std::exchange(is_woken_, false);
}

void KafkaSource::wakeup() {
  const MutexLock lock(mutex_);
  is_woken_ = true;
  signal_.notify_one();
}

}  // namespace weir::log::kafka
