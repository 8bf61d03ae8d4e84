#include "apps/lib/main/topic_trimmer.h"

#include "apps/lib/main/topic_receiver.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>
#include <vector>

namespace weir::main_program {
namespace {

constexpr Duration kTrimInterval = std::chrono::milliseconds(100);

}  // namespace

TopicTrimmer::TopicTrimmer(Admin& admin, const App& app, const internal::UserTopics& topics,
                           std::set<std::string> received)
    : admin_(admin), app_(app), received_(std::move(received)), trimmed_(received_) {
  for (const auto& [name, topic] : topics.outputs) {
    trimmed_.insert(name);
  }
  for (const auto& [name, topic] : topics.inputs) {
    inputs_.insert(name);
    if (topic.is_global) {
      trimmed_.erase(name);
    } else {
      trimmed_.insert(name);
    }
  }
  thread_ = std::thread([this] {
    while (wait()) {
      for (const std::string& topic : trimmed_) {
        trim(topic).ignore("the topics of a log in memory are never deleted");
      }
    }
  });
}

TopicTrimmer::~TopicTrimmer() {
  {
    const MutexLock lock(mutex_);
    is_stopping_ = true;
  }
  stopped_.notify_one();
  thread_.join();
}

bool TopicTrimmer::wait() {
  const MutexLock lock(mutex_);
  if (!is_stopping_) {
    stopped_.wait_for(mutex_, kTrimInterval);
  }
  return !is_stopping_;
}

Status TopicTrimmer::trim(const std::string& topic) {
  std::vector<std::map<TopicPartition, Offset>> readers;
  if (inputs_.contains(topic)) {
    readers.push_back(app_.committed_offsets());
  }
  if (received_.contains(topic)) {
    WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> commits,
                    admin_.group_offsets(receiver_group(app_.options().application_id, topic)));
    std::map<TopicPartition, Offset>& offsets = readers.emplace_back();
    for (const auto& [partition, commit] : commits) {
      offsets[partition] = commit.offset;
    }
  }
  WEIR_TRY_ASSIGN(const TopicDescription found, admin_.describe_topic(topic));
  for (std::int32_t i = 0; i < found.partitions; ++i) {
    const TopicPartition partition{topic, PartitionId(i)};
    WEIR_TRY_ASSIGN(const PartitionOffsets offsets, admin_.offsets(partition));
    Offset before = offsets.high_watermark;
    for (const std::map<TopicPartition, Offset>& reader : readers) {
      before = std::min(before, reader.contains(partition) ? reader.at(partition) : Offset(0));
    }
    WEIR_TRY(admin_.delete_records(partition, before));
  }
  return {};
}

}  // namespace weir::main_program
