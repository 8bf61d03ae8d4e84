#include "log/storage/partition/partition_folder.h"

#include "log/format/record/text_fields.h"

#include <string>
#include <system_error>

namespace weir::log {

std::optional<TopicPartition> parse_partition_folder(std::string_view folder) {
  const std::size_t dash = folder.rfind('-');
  if (dash == std::string_view::npos || dash == 0 || dash + 1 == folder.size()) {
    return std::nullopt;
  }
  std::int32_t partition = 0;
  if (!parse_natural(folder.substr(dash + 1), &partition)) {
    return std::nullopt;
  }
  return TopicPartition{std::string(folder.substr(0, dash)), PartitionId(partition)};
}

}  // namespace weir::log
