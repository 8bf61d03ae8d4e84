#pragma once

#include "tests/event_time/graphs/results.h"

#include <weir/runtime/backend.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace weir::test::graphs {

// Creates, writes and reads the topics of a log, which it borrows.
class Topics {
 public:
  explicit Topics(Backend& log) : log_(log) {}

  Status create(const std::string& topic, std::int32_t partitions);
  // The record is stored by the next flush(), in the partition of its key. For a topic that grows,
  // `partitions` is the count that the producer knows.
  Status send(const std::string& topic, const std::string& key,
              const std::optional<std::string>& value, Timestamp time,
              std::optional<std::int32_t> partitions = {});
  Status flush();
  // The committed records of a topic with one partition.
  Result<std::vector<Written>> read(const std::string& topic);

 private:
  Backend& log_;
  std::unique_ptr<RecordSink> sink_;
  std::map<std::string, SinkTopicInfo> opened_;
};

// The inputs and outputs of a graph on a log. It borrows both.
class GraphTopics {
 public:
  GraphTopics(const Graph& graph, Backend& log) : graph_(graph), topics_(log) {}

  // The outputs have one partition.
  Status create(std::int32_t partitions, const Style& style = {});
  // Creates kLateTopic, and creates and fills kGlobalTopic.
  Status create_side_topics();
  // Stores the inputs from `begin` to before `end`. With kOneByOne, an application that runs meanwhile
  // sees them in this order.
  enum class Storing { kTogether, kOneByOne };
  Status store(std::size_t begin, std::size_t end, Storing storing = Storing::kTogether);
  // As in Topics.
  Status send(const Input& input, std::optional<std::int32_t> partitions = {});
  Status flush() { return topics_.flush(); }
  // Everything that was committed so far.
  Result<Results> results(const Style& style = {});

 private:
  const Graph& graph_;
  Topics topics_;
};

}  // namespace weir::test::graphs
