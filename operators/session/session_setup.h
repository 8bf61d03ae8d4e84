#pragma once

#include "operators/session/session_host.h"

#include <weir/operators/session.h>

#include <cstdint>
#include <string>
#include <vector>

// What a session processor validates and creates before it reads.

namespace weir::internal {

// Errors: kInvalidConfig.
Status check_processor_options(const SessionProcessorOptions& given);
struct SessionInput {
  TopicDescription topic;
  std::int32_t families = 0;
};
// Creates missing dead-letter topics and changelogs, and checks that the state fits the inputs.
Result<std::vector<SessionInput>> prepare_session_topics(Backend& backend,
                                                         const SessionProcessorOptions& options,
                                                         const SessionHost& host);
// The part of it that each assignment repeats, because the input may have grown.
Status prepare_lane_maps(Backend& backend, const SessionProcessorOptions& options,
                         const std::string& input);

}  // namespace weir::internal
