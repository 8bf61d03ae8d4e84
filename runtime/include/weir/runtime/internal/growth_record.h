#pragma once

#include <weir/runtime/internal/history.h>
#include <weir/runtime/internal/topic_growth.h>

#include <optional>
#include <string>
#include <vector>

/// @file
/// Internal: a topic's growth on a log that cannot store it in the topic's settings
/// (docs/internals/formats/growth_record.md).

/// @cond INTERNAL
namespace weir::internal {

// Compacted, with one partition. The key is the name of a topic.
inline constexpr const char* kGrowthTopic = "__weir_growth";

struct GrowthRecord {
  Uuid topic_id;  // zero if the log has no ids
  KeyHash hash = KeyHash::kMurmur2;
  // After this time, a step that is still in progress is abandoned.
  Timestamp held_until = 0;
  TopicGrowth growth;
  // By parent of the last step: its end before that step. Without a topic id, these tell the topic
  // from a later one with the same name.
  std::vector<ReadPosition> marks;

  std::string encode() const;
  // Errors: kCorrupt.
  static Result<GrowthRecord> decode(const std::string& text);
};

// Creates kGrowthTopic if it is missing. Errors: the log's.
Status write_growth_record(Backend& log, const std::string& topic, const GrowthRecord& record);

// Follows the growth of one topic. It reads each record of kGrowthTopic only once.
//
// Threading: confined to one thread. It borrows the log.
class GrowthReader {
 public:
  GrowthReader(Backend& log, std::string topic) : log_(log), topic_(std::move(topic)) {}

  // As describe_growth().
  Result<GrownTopic> describe();
  // nullopt if there is none, it belongs to a deleted topic, or the ACLs hide it.
  Result<std::optional<GrowthRecord>> record(const TopicDescription& topic);

 private:
  Status catch_up();
  Result<bool> is_about(const GrowthRecord& record, const TopicDescription& topic);

  Backend& log_;
  std::string topic_;
  Offset next_{0};
  std::string latest_;               // empty: no record
  std::optional<bool> marks_match_;  // nullopt: not compared yet
};

}  // namespace weir::internal
/// @endcond
