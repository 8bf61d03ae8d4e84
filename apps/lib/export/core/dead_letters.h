#pragma once

#include "apps/lib/export/core/redriven_record.h"

#include <weir/export/export.h>
#include <weir/runtime/backend.h>

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace weir::exporting {

// Keeps rejected records until just before the destination's commit, and then writes them to a
// topic with the headers of a pipeline's dead letters. They are repeated only if the process ends,
// or the log fails, between the two.
class DeadLetters {
 public:
  DeadLetters(Backend& log, const ExportDestination& destination, const ExportOptions& options);

  // Returns the record that add() was given, or nullopt if `letter` lacks its headers.
  static std::optional<RedrivenRecord> restore(const RecordView& letter);

  const std::string& topic() const { return topic_; }
  void add(PartitionId partition, const RecordView& record, const Error& reason,
           std::int64_t redrives);
  // The caller commits when this is true.
  bool is_full() const;
  // Durable when ok. Creates the topic if necessary.
  Status flush();
  // Drops what was not flushed, because those records are read again.
  void discard();
  void on_committed() { sent_.clear(); }

 private:
  using Source = std::pair<PartitionId, Offset>;
  struct Letter {
    Source source;
    std::optional<std::string> key;
    std::optional<std::string> value;
    Timestamp timestamp = kNoTimestamp;
    Headers headers;
  };

  Status create_topic();
  Status send_all();

  Backend& log_;
  std::string source_topic_;
  std::string topic_;
  std::string group_;
  bool accepts_redrives_;
  std::unique_ptr<RecordSink> sink_;
  std::vector<Letter> waiting_;
  std::size_t waiting_bytes_ = 0;
  std::set<Source> sent_;  // since the last commit that is known to have succeeded
};

}  // namespace weir::exporting
