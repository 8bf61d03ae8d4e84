#pragma once

#include "runtime/base/growth_stages.h"

#include <weir/runtime/internal/growth_gate.h>
#include <weir/runtime/internal/partition_scanner.h>

#include <map>
#include <set>
#include <string>
#include <vector>

namespace weir::internal {

// Infers the cuts of a growth that was not ordered, from the keys in the old partitions.
//
// Threading: confined to one thread. It borrows the log.
// Bounds:    one entry for each stage and parent. No record of a parent is read twice.
class CutInference {
 public:
  struct Question {
    PartitionId partition;  // it has a record
    PartitionId ancestor;   // the partition that had its keys right after the stage; often itself
    GrowthStage stage;
    std::int32_t families = 0;  // the oldest count from which the topic has grown by multiples
    std::int32_t partitions = 0;
  };

  CutInference(Backend& log, std::string topic) : log_(log), topic_(std::move(topic)) {}

  // Returns a cut in each partition of the ancestor's family that is lower than the ancestor. It
  // lies after the last record whose key now belongs elsewhere, or at the end if no hash fits.
  Result<std::vector<GrowthCut>> infer(const Question& question,
                                       const GrowthGate::Finished& finished);

 private:
  struct Scan {
    Offset next{0};
    // For each hash that fits all keys so far.
    std::map<KeyHash, Offset> cuts = {{KeyHash::kMurmur2, Offset(0)}, {KeyHash::kCrc32, Offset(0)}};

    void take(const RecordView& record, PartitionId parent, const Question& question);
  };

  Result<std::set<KeyHash>> hashes_of(const Question& question, PartitionScanner& scanner);

  Backend& log_;
  std::string topic_;
  std::map<std::pair<std::int32_t, PartitionId>, Scan> scans_;  // by the stage's `to`, and parent
};

}  // namespace weir::internal
