#include "apps/lib/main/topic_receiver.h"

#include <weir/runtime/internal/host_owned.h>
#include <weir/runtime/internal/pause.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <exception>
#include <optional>
#include <utility>

namespace weir::main_program {
namespace {

constexpr Duration kReceiverPoll = std::chrono::seconds(1);
constexpr Duration kReceiverRetryPause = std::chrono::milliseconds(100);
// A slow callback keeps its partitions. This is the most that librdkafka accepts.
constexpr Duration kReceiverPollIntervalMax = std::chrono::hours(24);

thread_local const Mutex* t_receiver_turn = nullptr;

}  // namespace

std::string receiver_group(const std::string& application_id, const std::string& topic) {
  return application_id + "-receive-" + topic;
}

Result<std::unique_ptr<TopicReceiver>> TopicReceiver::open(Backend& log, const AppOptions& app,
                                                           const std::string& topic, Parts parts) {
  WEIR_TRY(log.admin().describe_topic(topic).status());
  log::ConsumerOptions options;
  options.group_id = receiver_group(app.application_id, topic);
  options.auto_offset_reset = "earliest";
  options.auto_commit_interval = std::chrono::milliseconds(app.commit_interval_ms);
  options.isolation_level = log::IsolationLevel::kReadCommitted;
  options.instance_id = app.group_instance_id;
  options.session_timeout = std::chrono::milliseconds(app.session_timeout_ms);
  options.max_poll_interval = kReceiverPollIntervalMax;
  std::unique_ptr<TopicReceiver> receiver(
      new TopicReceiver(log, topic, options.group_id, std::move(parts)));
  receiver->retry_time_max_ = std::chrono::milliseconds(app.task_timeout_ms);
  if (receiver->parts_.can_resume) {
    internal::Gaps gaps(app.auto_offset_reset.empty() || app.auto_offset_reset == "none"
                            ? app.accepted_changes
                            : "loss:" + topic);
    WEIR_TRY(receiver->note_
                 .emplace(log, internal::ReceiverNote::Names{app.application_id, options.group_id,
                                                             topic})
                 .resume(gaps));
    WEIR_TRY(gaps.status());
  }
  WEIR_TRY_ASSIGN(receiver->consumer_, log::Consumer::open(log, std::move(options)));
  WEIR_TRY(receiver->consumer_->subscribe(std::vector<std::string>{topic}));
  receiver->thread_ = std::thread(&TopicReceiver::run, receiver.get());
  return receiver;
}

bool TopicReceiver::is_calling(const Mutex& turn) {
  return t_receiver_turn == &turn;
}

Result<std::map<TopicPartition, Offset>> TopicReceiver::ends() const {
  WEIR_TRY_ASSIGN(const TopicDescription topic, log_.admin().describe_topic(topic_));
  std::vector<TopicPartition> partitions;
  partitions.reserve(static_cast<std::size_t>(topic.partitions));
  for (std::int32_t i = 0; i < topic.partitions; ++i) {
    partitions.push_back({topic_, PartitionId(i)});
  }
  WEIR_TRY_ASSIGN(const auto offsets, log_.admin().list_partition_offsets(partitions));
  // Not the last stable offset: another thread's open transaction may precede committed results.
  std::map<TopicPartition, Offset> ends;
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    if (offsets[i].high_watermark > offsets[i].log_start) {
      ends.emplace(partitions[i], offsets[i].high_watermark);
    }
  }
  return ends;
}

Result<bool> TopicReceiver::has_reached(const std::map<TopicPartition, Offset>& ends) {
  WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> commits, log_.admin().group_offsets(group_));
  const bool has_all = std::ranges::all_of(ends, [&commits](const auto& end) {
    const auto found = std::ranges::find(commits, end.first, &PartitionOffset::first);
    return found != commits.end() && found->second.offset >= end.second;
  });
  if (!has_all) {
    wants_commit_ = true;
    consumer_->wakeup();
  }
  return has_all;
}

void TopicReceiver::stop() {
  if (thread_.joinable()) {
    is_stopping_ = true;
    consumer_->wakeup();
    thread_.join();
  }
}

void TopicReceiver::run() {
  const internal::UserCodeScope scope;
  t_receiver_turn = parts_.turn;
  const Clock& clock = system_clock();
  std::optional<MonotonicTime> failing_since;
  Status done;
  while (done.ok() && !is_stopping_) {
    done = step();
    if (done.ok() || !is_retriable(done.error().code())) {
      failing_since.reset();
      continue;
    }
    failing_since = failing_since.value_or(clock.monotonic());
    if (clock.monotonic() - *failing_since < retry_time_max_) {
      done = Status();
      internal::pause_for(kReceiverRetryPause);
    }
  }
  if (done.ok()) {
    done = consumer_->close();
  } else {
    consumer_->close().ignore("the first error is reported");
  }
  if (note_.has_value() && (done.ok() || !is_retriable(done.error().code()))) {
    note_->save().ignore("a start without offsets is then refused, or is the first");
  }
  if (!done.ok()) {
    parts_.on_failure(std::move(done).error().with_context("receive topic " + topic_));
  }
}

Status TopicReceiver::step() {
  const bool commits = wants_commit_.exchange(false);
  WEIR_TRY_ASSIGN(const log::ConsumerRecords records,
                  consumer_->poll(commits ? Duration::zero() : kReceiverPoll));
  WEIR_TRY(deliver(records));
  if (commits) {
    consumer_->commit().ignore("the automatic commits repeat it");
  }
  has_delivered_ = has_delivered_ || !records.empty();
  if (const MonotonicTime now = system_clock().monotonic();
      has_delivered_ && note_.has_value() && now >= next_note_) {
    next_note_ = now + kReceiverPoll;
    note_->note_run().ignore("it is tried again");
  }
  return {};
}

// The consumer commits its positions, so they return to the first record that was not delivered.
Status TopicReceiver::deliver(const log::ConsumerRecords& records) {
  if (records.empty()) {
    return {};
  }
  const MutexLock lock(*parts_.turn);
  Status delivered;
  std::map<TopicPartition, Offset> rest;
  for (const auto& [partition, record] : records) {
    const bool is_due = rest.empty() && !is_stopping_;
    if (is_due) {
      delivered = deliver_one(partition, record);
    }
    if (!is_due || !delivered.ok()) {
      rest.try_emplace(partition, record.offset);
    }
  }
  static_cast<void>(std::fflush(stdout));  // what a callback has printed must precede the commit
  for (const auto& [partition, offset] : rest) {
    WEIR_TRY(consumer_->seek(partition, offset));
  }
  return delivered;
}

Status TopicReceiver::deliver_one(const TopicPartition& partition, const RecordView& record) {
  const auto threw = [&](const char* cause) {
    return Error(
        Errc::kHandlerThrew,
        fmt::format("the callback threw at {} offset {}, where the next start continues: {}",
                    partition.to_string(), record.offset.value(), cause));
  };
  try {
    return parts_.deliver(partition, record);
  } catch (const std::exception& thrown) {
    return threw(thrown.what());
  } catch (...) {
    return threw("an exception that is not a std::exception");
  }
}

}  // namespace weir::main_program
