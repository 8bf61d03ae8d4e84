#pragma once

#include "log/server/broker/async_reply.h"

#include <weir/runtime/thread_annotations.h>

#include <map>
#include <string>

namespace weir::log::broker {

// The requests that describe topics and their partitions. Threading: thread-safe.
class MetadataHandler {
 public:
  MetadataHandler(const BrokerOptions& options, Mode& mode) : options_(options), mode_(mode) {}

  void metadata(const protocol::MetadataRequest& request, Call& call) const;
  protocol::DescribeTopicPartitionsResponse describe_partitions(
      const protocol::DescribeTopicPartitionsRequest& request, Call& call) const;

 private:
  void note_missing(const std::string& topic) const;

  const BrokerOptions& options_;
  Mode& mode_;
  mutable Mutex mutex_;
  mutable std::map<std::string, int> missing_ WEIR_GUARDED_BY(mutex_);  // requests by topic
};

}  // namespace weir::log::broker
