#pragma once

#include "operators/commit/committer.h"
#include "operators/session/departed_producers.h"
#include "operators/session/session_shared.h"

#include <map>
#include <memory>
#include <string>
#include <vector>

namespace weir::internal {

// The transactional producer of a session processor: its id, its replacement and its topics.
//
// Ids:       the configured one under exactly-once. Otherwise "<group>/process/<process id>" on a
//            remote log, so that a restart aborts what the previous run left open, or else
//            "<group>/member/<member id>". The group's generation fences previous owners.
// Threading: confined to the polling thread.
class SessionProducer {
 public:
  // The arguments outlive it.
  SessionProducer(Backend& log, Group& group, SessionShared& shared);

  // Call before joining the group. Fences the previous run.
  Status start();
  // Call in each generation. Creates the producer if there is none or it may have been fenced.
  // Returns false if there was nothing to do, because the generation is still the same.
  Result<bool> follow_generation();
  // Call before partitions start. Aborts the transactions that departed members left open instead of
  // waiting for their timeout.
  void fence_departed();
  // Destroys a producer that may be fenced; the next follow_generation() replaces it.
  void discard() { committer_.reset(); }

  // Such a producer is never replaced, because that would fence its successor.
  bool has_configured_id() const;
  bool is_open() const { return committer_ != nullptr; }
  // The remaining functions require is_open().
  Committer& committer() { return *committer_; }
  Status send(const OutputRecord& output);
  // The committer's handle for a topic. A topic that has grown is reopened.
  Result<SinkTopic> handle(const TopicPartition& partition);

 private:
  Status open(const std::string& transactional_id);
  Result<SinkTopic> handle(SinkTopic topic, PartitionId partition);
  // Returns the number of members; 0 if the log does not tell.
  std::size_t observe_members();
  Status fence_listed();
  // The configured id, or the default of version 0.1.
  std::string exactly_once_id() const;

  Backend& log_;
  Group& group_;
  SessionTopics& topics_;
  const SessionProcessorOptions& options_;
  std::string plans_owner_;
  std::string stable_id_;  // empty: the id follows the member id
  std::string open_id_;
  GroupMetadata followed_;  // by the last follow_generation()
  DepartedProducers departed_;
  std::unique_ptr<Committer> committer_;
  std::vector<SinkTopicInfo> handles_;       // by handle of topics_; no partitions: not opened yet
  std::map<SinkTopic, KeyedTopic> outputs_;  // by handle of topics_
};

}  // namespace weir::internal
