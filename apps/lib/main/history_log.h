#pragma once

#include "apps/lib/main/transient_topics.h"

#include <weir/runtime/backend.h>
#include <weir/runtime/internal/topic_growth.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace weir::main_program {

// A read-only view of some topics of another log. It has their committed records as of open(), or a
// range of those in each partition. Only its sources reach the other log.
//
// Threading: thread-safe, but one thread calls skip_to(), hide() and limit().
class HistoryLog final : public Backend {
 public:
  // Whether a partition may lack its newest records, as in a bucket.
  enum class Extent : std::uint8_t { kComplete, kPartial };
  using EndOf = std::function<Offset(const TopicPartition&)>;
  using HiddenRecords = std::map<TopicPartition, std::set<Offset>>;

  // `stored` outlives the result. Errors: its own, such as kUnknownTopic.
  static Result<std::unique_ptr<HistoryLog>> open(Backend& stored,
                                                  const std::vector<std::string>& topics,
                                                  Extent extent);

  // As of open().
  const std::map<TopicPartition, PartitionOffsets>& stored_offsets() const {
    return stored_offsets_;
  }
  // Hides the earlier records from the next limit() on. Requires: no source exists.
  void skip_to(const TopicPartition& partition, Offset start) { starts_[partition] = start; }
  // Leaves a record out. Requires: no source exists.
  void hide(const TopicPartition& partition, Offset offset) { hidden_[partition].insert(offset); }
  // Sets all ends at once; without a function, they are as high as possible. Once a source exists,
  // they may only rise. Returns the partitions that a growth added and that stay empty, because
  // earlier records of their keys lie beyond the ends.
  std::vector<TopicPartition> limit(const EndOf& end_of = {});

  TransientTopics& admin() override { return topics_; }
  Result<std::unique_ptr<RecordSource>> make_source(const SourceOptions& options) override;
  Result<std::unique_ptr<RecordSink>> make_sink(const SinkOptions& options) override;
  Result<std::unique_ptr<Group>> make_group(const std::string& group_id) override;

 private:
  HistoryLog(Backend& stored, Extent extent) : stored_(stored), extent_(extent) {}
  Status add_topic(const std::string& name);
  bool precedes_cut(const TopicPartition& child, const OffsetRanges& ranges) const;

  Backend& stored_;
  const Extent extent_;
  TransientTopics topics_;
  std::map<TopicPartition, PartitionOffsets> stored_offsets_;
  std::map<TopicPartition, Offset> starts_;
  HiddenRecords hidden_;
  std::map<std::string, internal::TopicGrowth> growths_;
};

// Visits the committed records of a partition from `from` or its start to its last stable offset.
Status scan_partition(Backend& log, const TopicPartition& partition,
                      const std::function<Status(const RecordView&)>& visit,
                      Offset from = Offset(0));

}  // namespace weir::main_program
