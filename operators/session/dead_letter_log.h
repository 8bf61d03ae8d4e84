#pragma once

#include <weir/runtime/clock.h>
#include <weir/runtime/lanes.h>

#include <cstdint>
#include <optional>
#include <string>

namespace weir::internal {

// Logs dead-letter records: the first at once, then one line per kInterval with their count, the
// last of them and the last error.
//
// Threading: confined to the writer's thread.
class DeadLetterLog {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(10);

  // `clock` outlives it.
  explicit DeadLetterLog(const Clock& clock) : clock_(clock) {}
  ~DeadLetterLog() { write(); }
  DeadLetterLog(const DeadLetterLog&) = delete;
  DeadLetterLog& operator=(const DeadLetterLog&) = delete;

  void add(const DeadLetter& letter, const TopicPartition& source, const std::string& topic);
  void write_if_due();
  // nullopt: everything is logged.
  std::optional<MonotonicTime> next_due() const {
    return count_ > 0 ? std::optional(quiet_until_) : std::nullopt;
  }

 private:
  void write();

  const Clock& clock_;
  MonotonicTime quiet_until_ = MonotonicTime::min();
  std::uint64_t count_ = 0;  // not logged yet
  std::string last_;
  std::string error_;
};

}  // namespace weir::internal
