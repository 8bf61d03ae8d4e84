#pragma once

#include "log/client/common/record_router.h"

#include <weir/runtime/internal/keyed_sink.h>

#include <memory_resource>

namespace weir::log {

// Records of any partitions that are sent to a sink and then flushed together.
struct WriteRound {
  struct Entry {
    RecordRouter::Route route;
    RecordRef record;
    Producer::Callback done;
    SinkTopic handle = 0;
    Offset offset = kNoOffset;
    std::optional<Status> outcome = {};
  };

  // Copies the record.
  void add(const RecordRouter::Route& route, const RecordRef& record, Producer::Callback done);
  // Gives this outcome to every record that has none.
  void fail(const Status& status);

  std::pmr::monotonic_buffer_resource storage;
  std::vector<Entry> entries;
  std::size_t bytes = 0;
  MonotonicTime opened_at{};
  RecordRouter::Delays delays;  // from the start of the write; only a remote backend reports them
};

// Writes rounds to a sink and determines the outcome of each record. Keys are placed only now,
// because their topic may have grown while they were queued.
// Threading: confined to one thread at a time.
class RoundWriter {
 public:
  // `gives_up` is asked regularly while a remote backend is unavailable.
  RoundWriter(Backend& backend, const ProducerOptions& options, std::function<bool()> gives_up)
      : backend_(backend), options_(options), gives_up_(std::move(gives_up)) {}

  Status open();
  // Requires: open() succeeded.
  RecordSink& sink() { return *sink_; }
  void close() { sink_.reset(); }
  void write(WriteRound& round);

 private:
  struct Topic {
    SinkTopicInfo plain;                              // no partitions: not opened
    std::optional<weir::internal::KeyedTopic> keyed;  // only if the sink reports its moves
    std::optional<weir::internal::KeyLayout> layout;  // for the current round
    std::int32_t routed_among = 0;
  };

  bool may_retry(const Status& status, MonotonicTime deadline) const;
  Result<weir::internal::KeyLayout> find_layout(Topic& topic, const std::string& name);
  // Chooses the entry's handle, and the partition of its key.
  Status prepare(Topic& topic, WriteRound::Entry& entry);
  WriteRound::Entry* find_in_flight(std::uint64_t sequence);
  Status send(WriteRound::Entry& entry, MonotonicTime deadline);
  void on_delivery(const DeliveryReport& report);
  void derive_offsets(const std::vector<FlushedPartition>& flushed);

  Backend& backend_;
  const ProducerOptions& options_;
  const std::function<bool()> gives_up_;
  std::unordered_map<const std::string*, Topic> topics_;
  bool reports_moves_ = false;
  std::vector<WriteRound::Entry*> in_flight_;
  std::uint64_t first_sequence_ = 0;  // of in_flight_
  RecordRouter::Delays delays_;
  MonotonicTime started_at_{};
  RecordRouter::Route last_delivered_;
  std::unique_ptr<RecordSink> sink_;
};

}  // namespace weir::log
