#pragma once

#include <weir/log/producer.h>

#include <string>
#include <utility>

namespace weir::cli {

// The value of one key in a compacted topic.
// Threading: confined to its owner. Ownership: the log and the producer outlive it.
class SavedValue {
 public:
  // Creates the topic if it is missing.
  static Result<SavedValue> open(Backend& log, log::Producer& producer, std::string topic,
                                 std::string key);

  // Reads the last value from the topic.
  Status load();
  // Returns when it is durable. An unchanged value is not written.
  Status save(std::string value);

  const std::string& topic() const { return topic_; }
  // Empty if none was loaded or saved.
  const std::string& value() const { return value_; }

 private:
  SavedValue(Backend& log, log::Producer& producer, std::string topic, std::string key)
      : log_(&log), producer_(&producer), topic_(std::move(topic)), key_(std::move(key)) {}

  Backend* log_;
  log::Producer* producer_;
  std::string topic_;
  std::string key_;
  std::string value_;
};

}  // namespace weir::cli
