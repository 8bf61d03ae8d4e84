#pragma once

#include <weir/operators/internal/buffer_share.h>
#include <weir/operators/internal/flow.h>
#include <weir/runtime/backend.h>
#include <weir/runtime/record.h>

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace weir::internal {

class Exchange;
class Stamper;

// Where a record's bytes stand in SinkBuffer::bytes(): begin() was called before the key was
// appended, key_end and the nulls are the caller's.
struct SinkMark {
  std::size_t begin = 0;
  std::size_t key_end = 0;
  bool key_is_null = false;
  bool value_is_null = false;
  std::int32_t partition = -1;  // negative: chosen by key
  bool key_has_context_serde = false;
  bool value_has_context_serde = false;
  const NodeSite* writer = nullptr;  // is charged if the log refuses the record
  WrittenObject object = {};
};

// Records of one task on their way to one topic: serialised into one growing arena, handed to the
// RecordSink as spans of one partition, never record by record.
//
// Partition: masked murmur2 of the key's bytes (Kafka's default); records without a key stay on one
//            partition from flush to flush and then move on.
// Order:     records of one partition keep the order of add(), whichever node added them.
// Bounds:    flushed when a partition has `records_max` records, the arena has `kBytesMax` bytes,
//            or it has reached its part of the memory budget.
// Errors:    a record that the log refuses for what it is follows the production policy if it was
//            sent alone, as those of `kAloneBytes` and more are under kContinue or with dead
//            letters; else the task fails, as it does when a dead letter is refused.
// Threading: confined to the task.
class SinkBuffer {
 public:
  static constexpr std::size_t kRecordsMax = 256;
  static constexpr std::size_t kBytesMax = 256U << 10U;
  static constexpr std::size_t kAloneBytes = 1U << 10U;

  // Borrows all. `topic` is for messages; `records_max` at most kRecordsMax.
  SinkBuffer(RecordSink& sink, std::string topic, SinkTopicInfo info, TaskContext& task,
             std::size_t records_max = kRecordsMax);

  // The topic is ordered: each record gets a stamp. Borrows `stamper`.
  void set_stamper(Stamper& stamper) { stamper_ = &stamper; }
  Stamper* stamper() const { return stamper_; }  // null unless the topic is ordered

  // Records go there instead of the topic, until it refuses one. Borrows `exchange`, which may be
  // null. Requires: the buffer is flushed.
  void set_exchange(Exchange* exchange) { exchange_ = exchange; }

  // A record whose time has a fraction of a millisecond gets a header with it.
  void set_carries_fractions(bool carries) { carries_fractions_ = carries; }

  // Serdes get no context for this topic.
  void set_internal() { is_internal_ = true; }
  // For a key or value of type T with these headers; null if its serde takes none.
  template <class T>
  SerdeContext* context(RecordSide side, HeadersView headers) {
    return is_internal_ ? nullptr
                        : with_headers(contexts_.of<T>(topic_, side), headers, &headers_.added());
  }
  // Forgets the bytes and headers of a record that is not added.
  void discard(const SinkMark& mark) {
    bytes_.resize(mark.begin);
    headers_.added().clear();
  }

  // The arena: append the key, then the value, then call add().
  std::string& bytes() { return bytes_; }
  // The record of `flow`: its timestamp, and its headers without stale schema ids.
  void add(const SinkMark& mark, const Flow& flow) {
    const bool has_headers = !flow.record.headers.empty() || !headers_.added().view().empty();
    add(mark, flow.record.timestamp, has_headers ? result_headers(mark, flow) : HeadersView(),
        flow);
  }
  // With headers of its own; `flow` is what an error is about.
  void add(const SinkMark& mark, Timestamp timestamp, HeadersView headers, const Flow& flow);
  // Adds a copy of the record to each partition. `mark` is relative to `record`.
  void add_to_all(ByteView record, const SinkMark& mark, const Flow& flow);
  // Hands everything to the sink. An error makes the task fail.
  void flush();
  // Forgets what was not handed over.
  void clear();
  std::uint64_t sent() const { return sent_; }

 private:
  struct Entry {
    std::size_t begin;
    std::size_t key_size;
    std::size_t value_size;
    std::size_t headers_size;
    Timestamp timestamp;
    std::uint32_t header_count;
    std::uint32_t partition;
    bool key_is_null;
    bool value_is_null;
  };
  HeadersView result_headers(const SinkMark& mark, const Flow& flow);
  std::uint32_t choose_partition(const SinkMark& mark);
  bool count(const SinkMark& mark, Timestamp timestamp, HeadersView headers);
  void await_readers_if_full();
  bool pass(const SinkMark& mark, const Entry& entry);
  RecordRef record_of(const Entry& entry) const;
  void send(std::uint32_t partition, std::span<const RecordRef> records, const Flow* flow);
  void flush(const Flow* flow);

  RecordSink& sink_;
  std::string topic_;
  SinkTopicInfo info_;
  TaskContext& task_;
  SerdeContexts contexts_;
  OutputHeaders headers_;
  bool is_internal_ = false;
  bool carries_fractions_ = false;
  Stamper* stamper_ = nullptr;
  Exchange* exchange_ = nullptr;
  std::size_t records_max_;
  std::string bytes_;
  std::vector<Entry> entries_;
  BufferShare share_{SIZE_MAX};
  std::vector<std::uint32_t> counts_;  // by partition
  std::vector<RecordRef> refs_;
  std::vector<std::uint32_t> starts_;
  std::uint32_t keyless_partition_ = 0;
  std::uint64_t sent_ = 0;
  std::string_view writer_;  // of a record that is sent alone
};

// Buffers of topics that are chosen record by record, opened when they are first written to.
//
// Bounds:    kTopicsMax topics; a record for one more is rejected.
// Threading: confined to the task.
class DynamicSinks {
 public:
  static constexpr std::size_t kTopicsMax = 1000;

  DynamicSinks(RecordSink& sink, TaskContext& task, std::size_t records_max)
      : sink_(sink), task_(task), records_max_(records_max) {}

  // Null when the topic does not exist (the record was rejected: production) or the log does not
  // answer (the task failed and is made again).
  SinkBuffer* find_or_open(const std::string& chosen, const Flow& flow, std::string_view writer);
  void flush();

 private:
  RecordSink& sink_;
  TaskContext& task_;
  std::size_t records_max_;
  std::map<std::string, std::unique_ptr<SinkBuffer>, std::less<>> buffers_;
};

}  // namespace weir::internal
