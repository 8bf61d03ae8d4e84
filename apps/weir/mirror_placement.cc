#include "apps/weir/mirror_placement.h"

#include <weir/runtime/murmur2.h>

#include <fmt/format.h>

namespace weir::cli {
namespace {

bool asks_for_keys(const MirrorOptions& options) {
  return options.partition_by == "key" || !options.key_delimiter.empty();
}

bool hashes_keys(const MirrorPosition& position) {
  return position.key_partitions > 0 && !position.uses_modulo && !position.grows_with_source;
}

}  // namespace

void choose_placement(const MirrorOptions& options, std::int32_t source_partitions,
                      std::int32_t target_partitions, MirrorPosition& position) {
  const bool keeps_numbers = source_partitions == target_partitions && !asks_for_keys(options);
  position.key_partitions = keeps_numbers ? 0 : target_partitions;
  position.uses_modulo = !keeps_numbers && options.partition_by == "partition";
  position.key_delimiter = options.key_delimiter;
}

Status check_placement(const MirrorOptions& options, const MirrorPosition& position) {
  if ((options.partition_by.empty() && options.key_delimiter.empty()) ||
      (asks_for_keys(options) == hashes_keys(position) &&
       options.key_delimiter == position.key_delimiter)) {
    return {};
  }
  return Error(Errc::kInvalidArgument,
               fmt::format("the copy began with {}, and another rule would split keys over "
                           "partitions; keep that rule, or delete the target topic to start over",
                           position.key_delimiter.empty()
                               ? fmt::format("--partition-by {}",
                                             hashes_keys(position) ? "key" : "partition")
                               : fmt::format("--key-delimiter '{}'", position.key_delimiter)));
}

PartitionId target_partition(const MirrorPosition& position, PartitionId from, NullableBytes key) {
  if (position.key_partitions == 0) {
    return from;
  }
  if (!internal::is_hashed(position.key_hash.value_or(internal::KeyHash::kMurmur2), key)) {
    return PartitionId(from.value() % position.key_partitions);
  }
  if (position.key_hash) {
    return internal::place_key(*position.key_hash, key.view(), position.key_partitions);
  }
  if (position.uses_modulo) {
    const std::int32_t family =
        position.families > 0 ? from.value() % position.families : from.value();
    return PartitionId(family % position.key_partitions);
  }
  const std::string& delimiter = position.key_delimiter;
  const ByteView whole = key.view();
  return partition_for_key(delimiter.empty() ? whole : whole.substr(0, whole.find(delimiter)),
                           position.key_partitions);
}

}  // namespace weir::cli
