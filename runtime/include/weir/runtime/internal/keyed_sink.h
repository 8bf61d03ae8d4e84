#pragma once

#include <weir/runtime/backend.h>
#include <weir/runtime/internal/topic_growth.h>
#include <weir/runtime/murmur2.h>

#include <cstdint>
#include <functional>
#include <string>

/// @file
/// Internal: writes records by key to a topic that may grow (ADR 0046).

/// @cond INTERNAL
namespace weir::internal {

// How the keys of a topic are divided among its partitions.
struct KeyLayout {
  std::int32_t partitions = 0;
  KeyHash hash = KeyHash::kMurmur2;

  static KeyLayout of(const TopicDescription& topic);

  PartitionId place(ByteView key) const {
    return hash == KeyHash::kMurmur2 ? partition_for_key(key, partitions)
                                     : place_key(hash, key, partitions);
  }
  // A record without a key stays in `chosen`.
  PartitionId place(const NullableBytes& key, PartitionId chosen) const {
    return key.is_null() ? chosen : place(key.view());
  }

  friend bool operator==(const KeyLayout&, const KeyLayout&) = default;
};

// For a record whose writer chose `chosen` although the topic keeps its key elsewhere.
Error misplaced_key_error(const TopicPartition& chosen, const KeyLayout& layout, ByteView key);

// The part of a RecordSink that follows the growth of topics. Writers use it through KeyedTopic.
//
// A keyed handle stays valid when its topic grows. The writer calls layout() before each batch and
// places the keys accordingly. The sink keeps each key's order: it writes the records of the old
// layout first, waits while a new partition is closed, and moves the records that a sealed parent
// refuses. A remote transaction cannot move records; it fails with kInvalidTxnState, and must be
// aborted and repeated.
class KeyedSink {
 public:
  // Receives DeliveryReport::sequence and the partition to which the sink moved that record.
  using MoveListener = std::function<void(std::uint64_t, PartitionId)>;

  virtual ~KeyedSink() = default;

  // Like RecordSink::open_topic(), but never with a cached partition count.
  virtual Result<SinkTopicInfo> open_keyed(const std::string& name) = 0;
  // Less than a second old while the log responds. It blocks only after a growth, or for one request
  // after a pause. Errors: those of RecordSink::send().
  virtual Result<KeyLayout> layout(SinkTopic topic) = 0;
  // Returns false if the sink does not report individual records.
  virtual bool report_moves(const MoveListener& /*listener*/) { return false; }
};

// A topic that is written by key. If the sink is not a KeyedSink, its layout never changes.
// Threading: as the sink, which it borrows.
class KeyedTopic {
 public:
  static Result<KeyedTopic> open(RecordSink& sink, const std::string& name);
  // Requires: `info` is that of a KeyedTopic of this sink.
  KeyedTopic(RecordSink& sink, const SinkTopicInfo& info);

  const SinkTopicInfo& info() const { return info_; }
  Result<KeyLayout> layout() const {
    return sink_ != nullptr ? sink_->layout(info_.handle) : KeyLayout{info_.partitions};
  }

 private:
  KeyedSink* sink_;
  SinkTopicInfo info_;
};

}  // namespace weir::internal
/// @endcond
