#pragma once

#include <weir/runtime/clock.h>
#include <weir/runtime/result.h>

#include <map>
#include <string>
#include <utility>
#include <vector>

namespace weir::importing {

// What needs attention while the import continues. It outlives an attempt.
//
// Threading: confined to the import's thread. Bounds: one of each kind for each topic.
class SourceProblems {
 public:
  // From bad to harmless. Up to kGone, the topic is stalled.
  enum class Kind : std::uint8_t {
    kRefused,
    kUnreadable,
    kGap,
    kGone,
    kWithheld,
    kLacksChildren,
    kStandby,
    kDelayed,
    kIgnoredChange,
    kLooseKey,
    kLacksValues
  };

  // A failure that may pass by itself stalls a topic when it has lasted for `patience`.
  explicit SourceProblems(Duration patience) : patience_(patience) {}

  // Logs it unless it is known. The topic is empty for a problem of the server.
  void set(Kind kind, const std::string& topic, const Error& error);
  void set(Kind kind, const std::string& topic, const std::string& text) {
    set(kind, topic, Error(Errc::kInvalidConfig, text));
  }
  void clear(Kind kind, const std::string& topic) { known_.erase({kind, topic}); }
  // Clears all other kinds.
  void keep_only(Kind kind, const std::string& topic);
  // Clears those of this kind that were last set before `time`.
  void expire(Kind kind, MonotonicTime time);

  // A table is retried after a pause that grows with its failures, and with the time that they waste.
  void on_read_failure(const std::string& topic, const Error& error, Duration wasted);
  void on_read_success(const std::string& topic);
  bool may_read(const std::string& topic, MonotonicTime now) const;
  bool is_unreadable(const std::string& topic) const {
    return known_.contains({Kind::kUnreadable, topic});
  }

  // These serve the functions of ImportSource.
  std::vector<std::string> stalled_topics() const;
  std::vector<std::string> texts() const;
  Status check_complete() const;

 private:
  struct Known {
    Error error;
    MonotonicTime set_at;
  };
  struct Retry {
    int failures = 0;
    MonotonicTime since{};
    MonotonicTime due{};
  };

  const Duration patience_;
  std::map<std::pair<Kind, std::string>, Known> known_;
  std::map<std::string, Retry> retries_;
};

}  // namespace weir::importing
