#pragma once

#include <weir/runtime/backend.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace weir::importing {

// The key of a compacted topic under which a job stores its position.
struct PositionPlace {
  std::string topic;
  std::string key;

  std::string amendment_key() const { return key + "/amendment"; }
};

struct StoredPosition {
  std::string text;
  Timestamp written_at = 0;
  std::string amendment = {};  // the last one after it; empty if there is none
};

enum class OpenTransactions : std::uint8_t { kAwait, kIgnore };

// The last committed position. It is final only after FencedWriter::open() and with kAwait.
Result<std::optional<StoredPosition>> load_position(Backend& log, const PositionPlace& place,
                                                    OpenTransactions open);

// Writes records and the position after them in one transaction. After a failure the outcome may be
// unknown: every later call fails, and only a new writer can continue.
//
// Threading: confined to its owner. Ownership: the log outlives it.
class FencedWriter {
 public:
  // Fences any earlier writer with the same transactional id, and resolves its transaction. Creates
  // the position's topic if necessary.
  static Result<std::unique_ptr<FencedWriter>> open(Backend& log, PositionPlace place,
                                                    const SinkOptions& options);
  // Aborts an open transaction.
  ~FencedWriter();
  FencedWriter(const FencedWriter&) = delete;
  FencedWriter& operator=(const FencedWriter&) = delete;

  // For opening topics and flushing.
  RecordSink& sink() { return *sink_; }
  // If the topic rejects the record, the records before it can still be committed.
  Status write(SinkTopic topic, PartitionId partition, const RecordRef& record);
  // Errors: kFenced; kTimedOut if the outcome is unknown; those of the log.
  Status commit(std::string_view position) { return commit_as(place_.key, position); }
  // The same with a text that tells how the position differs from that of the last commit().
  Status amend(std::string_view amendment) { return commit_as(place_.amendment_key(), amendment); }

 private:
  explicit FencedWriter(PositionPlace place) : place_(std::move(place)) {}
  Status send(SinkTopic topic, PartitionId partition, const RecordRef& record);
  Status commit_as(std::string_view key, std::string_view text);
  Status try_commit(std::string_view key, std::string_view text);

  const PositionPlace place_;
  std::unique_ptr<RecordSink> sink_;
  SinkTopicInfo positions_;
  bool in_transaction_ = false;
  Status failure_;
};

}  // namespace weir::importing
