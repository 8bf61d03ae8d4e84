#pragma once

#include "apps/weir/commands.h"

#include <weir/log/consumer.h>

#include <map>
#include <optional>

namespace weir::cli {

// What `weir consume` reads, resolved from its options and the state of the topic.
struct ConsumePlan {
  struct Range {
    std::optional<Offset> start;  // nullopt: the committed offset, else auto.offset.reset
    Offset end;                   // when the command started
    bool skips_records = false;   // because of --time
  };
  TopicDescription topic;
  std::map<TopicPartition, Range> ranges;
  // Start offsets of a group that is new to a partition and starts at its end. They are committed
  // immediately, so that the next run sees what was produced in between.
  log::ConsumerOffsets initial_commit;
  Status failure;  // of the first partition that cannot be opened; those have no range
};

// Flags take precedence over --config. Errors: kInvalidArgument, kInvalidConfig.
Result<log::ConsumerOptions> consumer_options_of(const ConsumeOptions& options);

// Errors: kUnknownTopic, kInvalidArgument, kOffsetOutOfRange; `failure` if no partition is left.
Result<ConsumePlan> plan_consume(Backend& backend, const ConsumeOptions& options,
                                 const log::ConsumerOptions& settings);

}  // namespace weir::cli
