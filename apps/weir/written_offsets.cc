#include "apps/weir/written_offsets.h"

#include <fmt/format.h>

#include <algorithm>

namespace weir::cli {

std::vector<Offset> WrittenOffsets::ends_of(Admin& admin, const std::string& topic) {
  std::vector<Offset> ends;
  const Result<TopicDescription> description = admin.describe_topic(topic);
  for (std::int32_t i = 0; description.ok() && i < description->partitions; ++i) {
    const Result<PartitionOffsets> offsets = admin.offsets({topic, PartitionId(i)});
    if (!offsets.ok()) {
      break;
    }
    ends.push_back(offsets->log_end);
  }
  return ends;
}

void WrittenOffsets::add(PartitionId partition, Offset offset) {
  const MutexLock lock(mutex_);
  auto& [first, last] = ranges_.try_emplace(partition, offset, offset).first->second;
  first = std::min(first, offset);
  last = std::max(last, offset);
}

void WrittenOffsets::add_growth(const std::vector<Offset>& before,
                                const std::vector<Offset>& after) {
  for (std::size_t i = 0; i < std::min(before.size(), after.size()); ++i) {
    if (const PartitionId partition(static_cast<std::int32_t>(i)); before[i] < after[i]) {
      add(partition, before[i]);
      add(partition, Offset(after[i].value() - 1));
    }
  }
}

std::string WrittenOffsets::text() const {
  const MutexLock lock(mutex_);
  std::string text;
  for (const auto& [partition, range] : ranges_) {
    text += fmt::format(", {}{} to {} of partition {}", text.empty() ? "at offsets " : "",
                        range.first.value(), range.second.value(), partition.value());
  }
  return text;
}

}  // namespace weir::cli
