#pragma once

#include <weir/operators/session.h>

// What a session processor validates and creates before it reads.

namespace weir::internal {

// Errors: kInvalidConfig.
Status check_processor_options(const SessionProcessorOptions& given);
// Creates missing dead-letter topics and changelogs, and checks that the state fits the input.
Status prepare_session_topics(Backend& backend, const SessionProcessorOptions& options);
// The part of it that each assignment repeats, because the input may have grown.
Status prepare_state_topics(Backend& backend, const SessionProcessorOptions& options,
                            const TopicDescription& input);

}  // namespace weir::internal
