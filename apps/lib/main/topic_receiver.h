#pragma once

#include <weir/log/consumer.h>
#include <weir/operators/app.h>
#include <weir/operators/internal/gaps.h>
#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>

namespace weir::main_program {

// The consumer group that keeps the position of a topic's callback.
std::string receiver_group(const std::string& application_id, const std::string& topic);

// Passes the committed records of one topic to a function, on a thread of its own. The group's offset
// never passes a record for which the function has not succeeded.
//
// Threading: thread-safe, but only one thread may call stop().
class TopicReceiver {
 public:
  struct Parts {
    std::function<Status(const TopicPartition&, const RecordView&)> deliver;
    std::function<void(Error)> on_failure;  // called at most once; the delivery has then ended
    // Held during `deliver`, so that the callbacks of all topics run one at a time.
    Mutex* turn = nullptr;
    bool can_resume = true;  // false for a log in memory
  };

  // `log` and `parts.turn` outlive the result.
  // Errors: kUnknownTopic; kOffsetOutOfRange if records were deleted before it got them; those of
  // ReceiverNote::resume() and of the consumer.
  static Result<std::unique_ptr<TopicReceiver>> open(Backend& log, const AppOptions& app,
                                                     const std::string& topic, Parts parts);
  ~TopicReceiver() { stop(); }
  TopicReceiver(const TopicReceiver&) = delete;
  TopicReceiver& operator=(const TopicReceiver&) = delete;

  // Whether the calling thread is that of a receiver with this `turn`.
  static bool is_calling(const Mutex& turn);

  // The current end of each partition that has records.
  Result<std::map<TopicPartition, Offset>> ends() const;
  // Whether the group has committed these offsets. If not, this member commits soon.
  Result<bool> has_reached(const std::map<TopicPartition, Offset>& ends);
  // Waits for a running `deliver`, commits and leaves the group.
  void stop();

 private:
  TopicReceiver(Backend& log, std::string topic, std::string group, Parts parts)
      : log_(log), topic_(std::move(topic)), group_(std::move(group)), parts_(std::move(parts)) {}

  void run();
  Status step();
  Status deliver(const log::ConsumerRecords& records);
  Status deliver_one(const TopicPartition& partition, const RecordView& record);

  Backend& log_;
  const std::string topic_;
  const std::string group_;
  const Parts parts_;
  Duration retry_time_max_{};
  std::unique_ptr<log::Consumer> consumer_;
  std::optional<internal::ReceiverNote> note_;
  bool has_delivered_ = false;
  MonotonicTime next_note_{};
  std::atomic<bool> is_stopping_{false};
  std::atomic<bool> wants_commit_{false};
  std::thread thread_;
};

}  // namespace weir::main_program
