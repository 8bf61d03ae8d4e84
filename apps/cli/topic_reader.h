#pragma once

#include <weir/runtime/backend.h>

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

// Reads a topic from its start, all partitions, without what is not committed. Threading: confined
// to its owner.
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
  explicit TopicReader(Backend& log) : log_(log) {}
  Status deliver(const std::vector<RecordBlock>& blocks, const Take& take) const;

  Backend& log_;
  std::vector<TopicPartition> partitions_;
  std::unique_ptr<RecordSource> source_;
};

}  // namespace weir::cli
