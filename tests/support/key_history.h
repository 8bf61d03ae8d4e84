#pragma once

#include <weir/runtime/backend.h>
#include <weir/runtime/internal/topic_growth.h>

#include <gtest/gtest.h>

#include <map>
#include <string>
#include <utility>
#include <vector>

namespace weir::testing {

// A model of a keyed topic: it numbers the records, and knows the order of each key.
class KeyHistory {
 public:
  using Values = std::map<std::string, std::vector<std::string>>;
  static constexpr int kKeys = 24;

  // The key and the value of the next record. The keys take turns.
  std::pair<std::string, std::string> next() {
    std::pair record("k" + std::to_string(count_ % kKeys), std::to_string(count_));
    ++count_;
    values_[record.first].push_back(record.second);
    return record;
  }
  const Values& values() const { return values_; }

  // A key's partitions, read in ascending order, must have its records once each and in order. The
  // last must be the one that the key has now.
  void expect_in(Backend& log, const std::string& topic,
                 weir::internal::KeyHash hash = weir::internal::KeyHash::kMurmur2) const {
    Values found;
    std::map<std::string, PartitionId> last;
    const std::int32_t count = log.admin().describe_topic(topic).value().partitions;
    read(log, topic, [&](PartitionId partition, const RecordView& record) {
      found[std::string(record.key.view())].emplace_back(record.value.view());
      last[std::string(record.key.view())] = partition;
    });
    EXPECT_EQ(found, values_);
    for (const auto& [key, partition] : last) {
      EXPECT_EQ(partition, weir::internal::place_key(hash, key, count)) << key;
    }
  }

  // Visits the committed records, partition by partition.
  template <class Visit>
  static void read(Backend& log, const std::string& topic, const Visit& visit) {
    std::vector<TopicPartition> partitions;
    std::vector<Offset> ends;
    const std::int32_t count = log.admin().describe_topic(topic).value().partitions;
    for (PartitionId partition(0); partition.value() < count; partition = partition.next()) {
      partitions.push_back({topic, partition});
      ends.push_back(log.admin().offsets(partitions.back()).value().high_watermark);
    }
    const auto source = log.make_source({.read_committed = true}).value();
    ASSERT_TRUE(source->assign(partitions).ok());
    for (std::uint32_t i = 0; i < partitions.size(); ++i) {
      ASSERT_TRUE(source->seek(i, Offset(0)).ok());
    }
    std::vector<std::vector<RecordBlock>> blocks(partitions.size());
    for (std::uint32_t i = 0, polls = 0; i < partitions.size(); ++i) {
      while (source->position(i) < ends[i]) {
        ASSERT_LT(++polls, 6000U) << partitions[i].to_string();
        std::vector<RecordBlock> polled = source->poll(std::chrono::milliseconds(10)).value();
        for (RecordBlock& block : polled) {
          blocks[block.assignment].push_back(std::move(block));
        }
      }
      for (const RecordBlock& block : blocks[i]) {
        for (const RecordView& record : block.records) {
          visit(partitions[i].partition, record);
        }
      }
    }
  }

 private:
  int count_ = 0;
  Values values_;
};

}  // namespace weir::testing
