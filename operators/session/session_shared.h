#pragma once

#include "operators/session/output_queue.h"
#include "operators/session/session_host.h"
#include "operators/session/session_partition.h"
#include "operators/session/session_topics.h"
#include "operators/task/serde_outages.h"

#include <weir/runtime/internal/session_poll_interval.h>
#include <weir/runtime/lease.h>

#include <array>
#include <atomic>
#include <memory>
#include <vector>

namespace weir::internal {

// How long a record waits after a serde outage.
inline constexpr Duration kSessionSerdeBackoff = std::chrono::seconds(1);

// The settings of the processor's group member. By default, its partitions move as soon after a
// crash as the tasks of a pipeline.
inline GroupOptions member_options_of(const SessionProcessorOptions& options) {
  GroupOptions defaults;
  defaults.session_timeout = kDefaultSessionTimeout;
  return options.member.value_or(defaults);
}

// Counters of all workers. Threading: thread-safe.
struct SessionCounters {
  std::atomic<std::uint64_t> attempts{0};
  std::atomic<std::uint64_t> handled{0};
  std::atomic<std::uint64_t> failures{0};
  std::array<std::atomic<std::uint64_t>, kErrorsMax> failures_by_code{};  // by Errc
  std::atomic<std::uint64_t> retries{0};
  std::atomic<std::uint64_t> dead_letters{0};
  std::atomic<std::uint64_t> letter_failures{0};
  std::atomic<std::uint64_t> outputs{0};
  std::atomic<std::uint64_t> skipped_applied{0};
};

// What the threads of a processor share; outlives them.
// Threading: each member is thread-safe or constant once the processor is open.
struct SessionShared {
  SessionShared(Admin& admin, const Clock& time) : clock(time), topics(admin, time) {}

  // Null if no call can wait for the partition's records. A redriven record is no longer awaited.
  SessionCalls* calls_of(const SessionPartition& partition) const {
    return partition.redrive.has_value() ? nullptr : host.calls;
  }

  const Clock& clock;
  Lease lease{clock};  // renewed by the engine
  SessionProcessorOptions options;
  SerdeEnvironment serdes;
  mutable SerdeOutages serde_outages;
  mutable std::atomic<bool> has_warned_of_context_keys{false};
  mutable std::atomic<bool> has_warned_of_replay{false};
  SessionHandlers handlers;
  SessionHost host;
  SessionTopics topics;
  std::vector<SinkTopicInfo> outputs;         // options.outputs in `topics`
  std::unique_ptr<OutputQueue> output_queue;  // null if outputs are transactional
  SessionPartitions partitions;
  SessionCounters counters;
  std::atomic<bool> is_closing{false};
  std::atomic<bool> has_replayed{false};  // PendingEffects::add_step() has been called
};

}  // namespace weir::internal
