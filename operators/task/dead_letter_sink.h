#pragma once

#include <weir/operators/internal/flow.h>
#include <weir/operators/internal/sink_buffer.h>
#include <weir/runtime/backend.h>

#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace weir::internal {

// Why a record goes to the dead-letter topic.
struct LetterCause {
  std::string_view exception;  // its type, an error code or the reason
  std::string_view message;
  std::string_view reason = {};  // of a record that an operator has set aside
  bool stops_task = false;
};

// Writes the input records that a task cannot use to the application's dead-letter topic, through
// the same sink as its results.
//
// Errors:    the task fails if the topic cannot be created or refuses a record.
// Threading: confined to the task, which it borrows like the sinks.
class DeadLetterSink {
 public:
  struct Options {
    std::string topic;
    RecordSink* sink = nullptr;
    // Takes the letter of a record that stops the task, whose transaction is aborted. Null: `sink`.
    RecordSink* fatal_sink = nullptr;
    // Empty if the user has named the topic. Otherwise it is called before the first letter, and a
    // record that stops the task gets none, because it stays in the input.
    std::function<Status()> create_topic = {};
    std::size_t records_max = SinkBuffer::kRecordsMax;
  };

  DeadLetterSink(Options options, TaskContext& task) : options_(std::move(options)), task_(task) {}

  const std::string& topic() const { return options_.topic; }
  // Errors: the sink's, such as kUnknownTopic.
  Status open();
  // An input record is set aside once, however many operators or windows cannot use it.
  void write(const LetterCause& cause, const Flow& flow);
  // A redriven record has the offset that it had before.
  void begin_run() { last_.record = nullptr; }
  void flush();
  bool has_written() const { return letters_ != nullptr && letters_->sent() > 0; }
  bool owns(const SinkBuffer& buffer) const {
    return &buffer == letters_.get() || &buffer == fatal_letters_.get();
  }

 private:
  // The record that was set aside last in this run.
  struct Last {
    const RecordView* record = nullptr;
    Offset offset = kNoOffset;
    Timestamp timestamp = kNoTimestamp;
    std::string key = {};
    std::string value = {};
  };

  Result<std::unique_ptr<SinkBuffer>> open_buffer(RecordSink& sink) const;
  bool create_and_open();
  bool repeats_last(const Flow& flow);
  Headers headers_of(const LetterCause& cause, const Flow& flow) const;

  Options options_;
  TaskContext& task_;
  // Not shared with an output of the same topic: a letter can arise while that one is written.
  std::unique_ptr<SinkBuffer> letters_;
  std::unique_ptr<SinkBuffer> fatal_letters_;  // null without Options::fatal_sink
  Last last_;
};

}  // namespace weir::internal
