#pragma once

#include <weir/log/embedded_log.h>
#include <weir/log/producer.h>
#include <weir/runtime/clock.h>

#include <chrono>
#include <memory>

namespace weir::log {

struct SenderOptions {
  // Those of the producer below. buffer.memory bounds what the sender holds, delivery.timeout.ms
  // how long a record is tried again. Only with acks=all, idempotence and the default partitioner.
  ProducerOptions producer;
  Duration retry_backoff = std::chrono::milliseconds(100);  // doubles with each failure in a row
  Duration retry_backoff_max = std::chrono::seconds(1);
};

// Writes the records of sessions: asynchronously, and those of a session in the order of the sends
// whatever fails on the way. The record's key is its session, and chooses the partition as Java
// does.
//
// A producer answers a refused batch (a full disk) with an error and takes the next one, so that
// who sends again behind it has turned two records round. Here the records of a session that wait
// for their turn wait behind the one that was refused, which is tried again in place; other
// sessions go on, those of the same partition too.
//
// Order:     of a session, in its partition: no inversion, no record twice, none left out but those
//            whose callback got an error. A topic that grows moves sessions to other partitions.
// Threading: thread-safe; close() and the destructor are called by one thread. The records of a
//            session that several threads send have the order in which their send() returned.
//            Callbacks run on threads of the sender, each exactly once, those of a session one
//            after the other in its order. They may send(), which then does not wait for room;
//            flush() and close() refuse to be called by them.
// Bounds:    buffer.memory; a full buffer blocks send() up to max.block.ms, then kTimedOut. One
// batch
//            of a session is on its way at a time, with up to batch.size bytes of its records.
class Sender {
 public:
  // `log` outlives the sender. Errors: kInvalidConfig; those of Producer::open().
  static Result<std::unique_ptr<Sender>> open(EmbeddedLog& log, SenderOptions options = {});
  // The same on any backend.
  static Result<std::unique_ptr<Sender>> open(Backend& backend, SenderOptions options = {});
  // close() without a deadline.
  ~Sender();

  // Copies the record. `done` runs once the record is acknowledged, or lost with an error: what the
  // log refused it for (kUnknownTopic, kRecordTooLarge, ...), kNoSpace or kExhausted (for longer
  // than delivery.timeout.ms), kTimedOut (appended, but not acknowledged: the outcome is unknown),
  // kClosed. Errors, then the record was not taken and `done` does not run: kInvalidArgument (no
  // key, or a partition of its own), kInvalidTimestamp, kTimedOut (no room), kClosed.
  Status send(const ProducerRecord& record, Producer::Callback done = {});
  // The same with a future, which always gets its answer.
  Result<Producer::Future> send_future(const ProducerRecord& record);
  // send() for a Topic<K, V>, as in Producer.
  template <TypedTopic T>
  Status send(const T& topic, const typename T::Key& key, const typename T::Value& value,
              const SendOptions& options = {}, Producer::Callback done = {}) {
    RecordEncoder encoder(serdes_);
    WEIR_TRY_ASSIGN(const ProducerRecord record, encoder.encode(topic, &key, value, options));
    return send(record, std::move(done));
  }
  // Waits until everything sent before is answered; nothing lingers meanwhile. Errors: the first of
  // a lost record since the last flush().
  Status flush();
  // No send() from now on; waits until everything is answered. At the deadline what was not written
  // fails with kClosed. Idempotent. Errors: as flush().
  Status close(Duration timeout = Duration::max());

 private:
  class Impl;
  Sender(std::unique_ptr<Impl> impl, std::shared_ptr<const SerdeEnvironment> serdes);
  weir::internal::ClientSerdes serdes_;
  std::unique_ptr<Impl> impl_;
};

}  // namespace weir::log
