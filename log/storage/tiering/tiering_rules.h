#pragma once

#include <weir/runtime/backend.h>

#include <string>

// Kafka's rules for the topic settings of tiered storage (LogConfig). Pure.

namespace weir::log {

// Both configs include the inherited defaults; `before` is empty for a new topic. Settings that
// cannot be parsed are not judged. Errors: kInvalidConfig with all problems.
Status check_tiering_change(const std::string& topic, const TopicConfig& before,
                            const TopicConfig& after);

// For a process without a bucket. Errors: kInvalidConfig if `set` enables tiered storage.
Status check_needs_no_bucket(const std::string& topic, const TopicConfig& set);

}  // namespace weir::log
