#pragma once

#include "log/client/kafka/handles.h"

#include <deque>

namespace weir::log::kafka {

// Fetched records of one partition that poll() has not returned yet. They are copied into blocks,
// because a librdkafka message costs several hundred bytes and pins its whole fetch response.
// Threading: confined to its source.
class PartitionBuffer {
 public:
  // Discards everything and continues at `offset`.
  void reset(Offset offset);
  void append(const rd_kafka_message_t& message);
  // Moves past transaction markers, aborted records and compacted offsets.
  void skip_to(Offset offset);
  // Queues an error after the buffered records. The partition is idle until reset().
  void fail(Error error);
  // Requires: !empty().
  RecordBlock take();

  bool empty() const { return blocks_.empty(); }
  bool has_failed() const { return has_failed_; }
  std::size_t bytes() const { return bytes_; }
  // The offset after the blocks that were taken, and after those that are buffered.
  Offset position() const { return position_; }
  Offset fetch_offset() const { return fetch_offset_; }

 private:
  struct Block {
    RecordBlock block;
    SharedBytes storage;
    std::size_t bytes = 0;  // payloads and record views
  };

  Block& block_with_room(std::size_t payload);

  std::deque<Block> blocks_;
  Headers headers_;  // scratch space
  std::size_t bytes_ = 0;
  Offset position_ = kNoOffset;
  Offset fetch_offset_ = kNoOffset;
  bool has_failed_ = false;
};

}  // namespace weir::log::kafka
