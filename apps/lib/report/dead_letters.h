#pragma once

#include "apps/lib/report/bounded_backend.h"
#include "apps/lib/report/field_decoder.h"
#include "apps/lib/report/json.h"

#include <weir/operators/dead_letters.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace weir::report {

// The topic in which redrives store their progress.
inline std::string redriven_topic(const std::string& topic) {
  return topic + ".redriven";
}

// "chat-1/17"; empty if the headers name no source.
std::string source_text(const StoredDeadLetter& letter);
// "pending", "redriven" or "discarded".
std::string_view dead_letter_state(const StoredDeadLetter& letter);

Json dead_letter_json(const StoredDeadLetter& letter);
Json redrive_result_json(const RedriveOptions& options, const RedriveResult& result);
Json discard_result_json(const DiscardOptions& options, const DiscardResult& result);
// What a discard has left in quarantine, as clauses.
std::vector<std::string> discard_obstacles(const DiscardResult& result);

struct DeadLetterCounts {
  std::uint64_t pending = 0;
  std::uint64_t redriven = 0;
  std::uint64_t discarded = 0;

  void add(const StoredDeadLetter& letter);
};
// Adds "total", "pending", "redriven" and "discarded" to an object.
void add_counts_json(Json& object, const DeadLetterCounts& counts);
// Adds "complete" and "error".
void add_completeness_json(Json& object, const Status& failure);

struct DeadLetterQuery {
  std::string topic;
  // These select the listed records. The counts always cover the whole topic.
  DeadLetterFilter filter = {};
  std::optional<std::string> state = {};
  std::pair<std::int32_t, Offset> first = {};  // partition and offset
  std::size_t letters_max = 100;
};

// Counts a dead-letter topic by reason and error, and lists a page of its records. If reading fails
// or runs out of time, the result is partial and says so. `registry` may be null.
// Errors: kUnknownTopic. Bounds: 20 reasons and 20 error classes of each; others count as "other".
// Of each reason it counts 1,000 distinct messages, and lists the 20 most pressing.
Result<Json> dead_letter_topic_json(BoundedBackend& log, SchemaRegistry* registry,
                                    const DeadLetterQuery& query);

// Runs or previews a redrive. One that runs out of time has stored its progress.
// Errors: as redrive_dead_letters().
Result<Json> run_redrive(BoundedBackend& log, const RedriveOptions& options);
// Runs or previews a discard. Errors: as discard_dead_letters(), and those of the time limit.
Result<Json> run_discard(BoundedBackend& log, const RedriveOptions& options);

}  // namespace weir::report
