#pragma once

#include <weir/runtime/backend.h>
#include <weir/runtime/internal/growth_source.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace weir::cli {

// Polls until there are blocks or the position of `assignment` reaches `end`. An empty poll of a
// remote log does not mean that the partition has ended. Errors: kTimedOut after 90 seconds, which
// is longer than an abandoned transaction blocks readers by default.
Result<std::vector<RecordBlock>> poll_before(RecordSource& source, std::uint32_t assignment,
                                             Offset end);

// Reads the committed records of a topic from its start, each key's in order, also from partitions
// that are added later. Threading: confined to its owner.
class TopicReader {
 public:
  // `log` outlives the reader. Errors: kUnknownTopic.
  static Result<std::unique_ptr<TopicReader>> open(Backend& log, const std::string& topic);

  using Take = std::function<Status(const RecordView&)>;
  // Gives what is there, without waiting. True when there was something. An error of `take` gets
  // partition and offset in front.
  Result<bool> update(const Take& take);
  // Reads up to the end as of now. With the high watermark as `end`, waits for open transactions.
  Status update_to_end(const Take& take,
                       Offset PartitionOffsets::* end = &PartitionOffsets::last_stable);

 private:
  TopicReader(Backend& log, std::string topic) : log_(log), topic_(std::move(topic)) {}
  Status add_partitions();
  Status deliver(const std::vector<RecordBlock>& blocks, const Take& take) const;

  Backend& log_;
  const std::string topic_;
  std::vector<TopicPartition> partitions_;
  std::unique_ptr<internal::GrowthSource> source_;
  std::int32_t known_partitions_ = 0;
  MonotonicTime next_check_{};
};

}  // namespace weir::cli
