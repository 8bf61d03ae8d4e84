#include "runtime/base/growth_inference.h"

#include <algorithm>

namespace weir::internal {
namespace {

constexpr int kChildSampleRecords = 256;

}  // namespace

void CutInference::Scan::take(const RecordView& record, PartitionId parent,
                              const Question& question) {
  for (auto entry = cuts.begin(); entry != cuts.end();) {
    const PartitionId place = is_hashed(entry->first, record.key)
                                  ? place_key(entry->first, record.key.view(), question.stage.to)
                                  : parent;
    if (place != parent) {
      entry->second = record.offset.next();
    }
    const bool fits = (place.value() - parent.value()) % question.families == 0;
    entry = fits ? std::next(entry) : cuts.erase(entry);
  }
}

// The parents alone prove little: in a single family, every hash fits them.
Result<std::set<KeyHash>> CutInference::hashes_of(const Question& question,
                                                  PartitionScanner& scanner) {
  std::vector<std::int32_t> counts;  // those that producers can have used
  for (std::int32_t count = question.stage.from; count <= question.partitions;
       count += question.stage.from) {
    if (count > question.partition.value() && question.partitions % count == 0) {
      counts.push_back(count);
    }
  }
  std::set<KeyHash> hashes{KeyHash::kMurmur2, KeyHash::kCrc32};
  int sampled = 0;
  const auto take = [&](const RecordView& record) {
    std::erase_if(hashes, [&](KeyHash hash) {
      return is_hashed(hash, record.key) && std::ranges::none_of(counts, [&](std::int32_t count) {
               return place_key(hash, record.key.view(), count) == question.partition;
             });
    });
    return ++sampled < kChildSampleRecords;
  };
  const TopicPartition child{topic_, question.partition};
  WEIR_TRY_ASSIGN(PartitionOffsets at, log_.admin().offsets(child));
  WEIR_TRY(scanner.scan(child, at.log_start, at.high_watermark, take));
  return hashes;
}

Result<std::vector<GrowthCut>> CutInference::infer(const Question& question,
                                                   const GrowthGate::Finished& finished) {
  std::vector<TopicPartition> parents;
  for (std::int32_t parent = question.ancestor.value() % question.stage.from;
       parent < question.ancestor.value(); parent += question.stage.from) {
    parents.push_back({topic_, PartitionId(parent)});
  }
  WEIR_TRY_ASSIGN(const auto offsets, log_.admin().list_partition_offsets(parents));
  // A record of an open transaction may yet be committed.
  PartitionScanner scanner(log_, PartitionScanner::Isolation::kUncommitted);
  std::optional<std::set<KeyHash>> hashes;
  std::vector<GrowthCut> cuts;
  for (std::size_t i = 0; i < parents.size(); ++i) {
    const PartitionId parent = parents[i].partition;
    const Offset end = offsets[i].high_watermark;
    const Offset start = std::max(finished(parent), offsets[i].log_start);
    cuts.push_back({parent, end});
    if (start >= end) {
      continue;
    }
    if (!hashes) {
      WEIR_TRY_ASSIGN(hashes, hashes_of(question, scanner));
    }
    Scan& scan = scans_[{question.stage.to, parent}];
    const auto latest_cut = [&] {
      Offset latest = kNoOffset;
      for (const auto& [hash, cut] : scan.cuts) {
        latest = hashes->contains(hash) ? std::max({latest, cut, start}) : latest;
      }
      return latest;
    };
    scan.next = std::max(scan.next, start);
    if (latest_cut() != kNoOffset) {
      WEIR_TRY(scanner.scan(parents[i], scan.next, end, [&](const RecordView& record) {
        scan.take(record, parent, question);
        return !scan.cuts.empty();
      }));
    }
    if (const Offset cut = latest_cut(); cut != kNoOffset) {
      cuts.back().offset = cut;
    }
  }
  return cuts;
}

}  // namespace weir::internal
