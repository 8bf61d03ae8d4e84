#pragma once

#include "log/client/kafka/topic_catalog.h"

#include <weir/runtime/timestamp_bounds.h>

namespace weir::log::kafka {

// What a topic accepts. A broker rejects a whole batch for one bad record, so each is checked first.
class RecordLimits {
 public:
  explicit RecordLimits(const TopicInfo& topic);

  std::size_t batch_bytes_max() const { return batch_bytes_max_; }
  // Errors: kInvalidRecord, kRecordTooLarge.
  Status check_content(const RecordRef& record, const Compression& compression) const;
  // Errors: kInvalidTimestamp.
  Status check_timestamp(Timestamp time);

 private:
  std::string topic_;
  std::size_t batch_bytes_max_ = INT32_MAX;
  bool needs_key_ = false;
  TimestampBounds bounds_;
  Timestamp last_now_ = kNoTimestamp;
};

}  // namespace weir::log::kafka
