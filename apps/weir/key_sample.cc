#include "apps/weir/key_sample.h"

#include <weir/runtime/internal/partition_scanner.h>

#include <fmt/core.h>

#include <algorithm>

namespace weir::cli {
namespace {

constexpr std::int64_t kSampledRecords = 200;
constexpr std::size_t kSampledPartitions = 32;

}  // namespace

Result<KeySample> sample_keys(Backend& log, const std::string& topic,
                              const weir::internal::GrownTopic& grown) {
  using weir::internal::KeyHash;
  using weir::internal::PartitionScanner;
  std::vector<TopicPartition> partitions;
  partitions.reserve(static_cast<std::size_t>(grown.partitions));
  for (std::int32_t i = 0; i < grown.partitions; ++i) {
    partitions.push_back({topic, PartitionId(i)});
  }
  WEIR_TRY_ASSIGN(const auto offsets, log.admin().list_partition_offsets(partitions));
  const std::vector<Offset> cuts =
      grown.growth.steps.empty() ? std::vector<Offset>() : grown.growth.steps.back().cuts;
  PartitionScanner scanner(log, PartitionScanner::Isolation::kUncommitted);
  KeySample sample;
  std::size_t sampled = 0;
  for (std::size_t i = 0; i < partitions.size() && sampled < kSampledPartitions; ++i) {
    const Offset end = offsets[i].high_watermark;
    Offset next = std::max(
        {offsets[i].log_start, end.plus(-kSampledRecords), i < cuts.size() ? cuts[i] : Offset(0)});
    sampled += next < end ? 1U : 0U;
    WEIR_TRY(scanner.scan(partitions[i], next, end, [&](const RecordView& record) {
      sample.keys += record.key.is_null() ? 0U : 1U;
      for (const KeyHash hash : {KeyHash::kMurmur2, KeyHash::kCrc32}) {
        if (sample.fits(hash) && is_hashed(hash, record.key) &&
            place_key(hash, record.key.view(), grown.partitions) != partitions[i].partition) {
          sample.misfits[hash] =
              fmt::format("offset {} of {}", record.offset.value(), partitions[i].to_string());
        }
      }
      return true;
    }));
  }
  return sample;
}

}  // namespace weir::cli
