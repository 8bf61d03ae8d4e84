#pragma once

#include <weir/main.h>

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace weir::test::graphs {

// Creates, writes and reads the topics of a log, which it borrows.
class Topics {
 public:
  explicit Topics(Backend& log) : log_(log) {}

  Status create(const std::string& topic, std::int32_t partitions);
  // The record is stored by the next flush(), in the partition of its key.
  Status send(const std::string& topic, const std::string& key, const std::string& value,
              Timestamp time);
  Status flush();
  // The committed records of a topic with one partition.
  Result<std::vector<FileRun::Output>> read(const std::string& topic);

 private:
  Backend& log_;
  std::unique_ptr<RecordSink> sink_;
  std::map<std::string, SinkTopicInfo> opened_;
};

}  // namespace weir::test::graphs
