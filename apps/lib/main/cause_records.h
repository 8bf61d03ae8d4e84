#pragma once

#include "apps/lib/main/key_history.h"
#include "apps/lib/main/plain_records.h"

#include <weir/runtime/backend.h>

#include <functional>
#include <map>
#include <memory>
#include <string>

namespace weir::main_program {

// Reads the input records that a KeyHistory names. It is fastest if their offsets mostly rise.
//
// Bounds:    one fetch for each input partition.
// Threading: confined to its owner, which keeps the references alive.
class CauseRecords {
 public:
  // Returns "FILE:LINE". Without it, a record is named by its position.
  using Origin = std::function<std::string(const RecordView&)>;

  CauseRecords(Backend& log, const internal::UserTopics& topics, SerdeEnvironment serdes,
               Origin origin)
      : log_(log), topics_(topics), serdes_(std::move(serdes)), origin_(std::move(origin)) {}

  // Errors: the log's.
  Result<CauseRecord> find(const RecordPlace& place);

 private:
  struct Input {
    std::unique_ptr<RecordSource> source;
    std::unique_ptr<PlainRecords> plain;
    RecordBlock block = {};
  };

  Result<Input*> open(const TopicPartition& partition);

  Backend& log_;
  const internal::UserTopics& topics_;
  const SerdeEnvironment serdes_;
  const Origin origin_;
  std::map<TopicPartition, Input> inputs_;
};

}  // namespace weir::main_program
