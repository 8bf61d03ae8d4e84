#pragma once

#include "apps/lib/import/core/fenced_writer.h"
#include "apps/weir/mirror_position.h"

#include <memory>

namespace weir::cli {

// Writes copied records and the position after them in one transaction.
// Threading: confined to its owner. Ownership: the log outlives it.
class MirrorWriter {
 public:
  // Fences any earlier writer of `topic` and `key` and resolves its transaction, so the position
  // that is loaded afterwards is final. Creates the position topic if necessary.
  static Result<std::unique_ptr<MirrorWriter>> open(Backend& log, const std::string& topic,
                                                    const std::string& key,
                                                    Compression compression);

  // Required before the first write() and after the topic has grown.
  Status refresh_topic();
  // If the topic rejects the record, the records before it can still be committed.
  Status write(PartitionId partition, const RecordView& record);
  // After a failure the outcome may be unknown: every later commit fails, and only a new writer
  // can continue.
  Status commit(const MirrorPosition& position) { return writer_->commit(position.encode()); }

 private:
  MirrorWriter(std::string topic, std::unique_ptr<importing::FencedWriter> writer)
      : topic_(std::move(topic)), writer_(std::move(writer)) {}

  const std::string topic_;
  const std::unique_ptr<importing::FencedWriter> writer_;
  SinkTopicInfo records_;
};

}  // namespace weir::cli
