#include "log/storage/partition/watermarks.h"

#include "log/storage/partition/former_watermarks.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>

namespace weir::log {
namespace {

constexpr std::string_view kMagic = "WEIRWM01";
constexpr std::size_t kHeaderBytes = 64;
constexpr std::size_t kSlots = 16'384;
constexpr std::size_t kFileBytes = kHeaderBytes + kSlots * sizeof(WatermarkSlot);
constexpr std::uint32_t kFree = 0;
constexpr std::uint32_t kUsed = 1;
constexpr std::uint32_t kReleased = 2;  // keeps the chain of used slots unbroken for readers

bool names(const WatermarkSlot& slot, const Uuid& topic_id, PartitionId partition) {
  return slot.partition == partition.value() &&
         std::memcmp(slot.topic_id, topic_id.bytes.data(), topic_id.bytes.size()) == 0;
}

}  // namespace

FormerWatermarks read_former_watermarks(FileSystem& files, const std::string& path) {
  FormerWatermarks former;
  const auto mapping = files.map(path, kFileBytes, /*writable=*/false);
  if (!mapping.ok() || std::memcmp((*mapping)->data(), kMagic.data(), kMagic.size()) != 0) {
    return former;
  }
  const auto* const slots = reinterpret_cast<WatermarkSlot*>((*mapping)->data() + kHeaderBytes);
  for (std::size_t i = 0; i < kSlots && slots[i].state != kFree; ++i) {
    if (slots[i].state == kUsed) {
      Uuid id;
      std::ranges::copy(slots[i].topic_id, id.bytes.begin());
      former[{id, PartitionId(slots[i].partition)}] = Offset(slots[i].high_watermark.load());
    }
  }
  return former;
}

std::atomic<std::uint64_t>& Watermarks::generation_field() const {
  return *reinterpret_cast<std::atomic<std::uint64_t>*>(mapping_->data() + kMagic.size());
}

WatermarkSlot* Watermarks::slots() const {
  return reinterpret_cast<WatermarkSlot*>(mapping_->data() + kHeaderBytes);
}

Result<std::unique_ptr<Watermarks>> Watermarks::create(FileSystem& files, const std::string& path) {
  // The old file is used again, so that readers need not look for a new one and a full disk does
  // not keep the holder from starting.
  WEIR_TRY_ASSIGN(std::unique_ptr<SharedMapping> mapping,
                  files.map(path, kFileBytes, /*writable=*/true));
  std::unique_ptr<Watermarks> watermarks(new Watermarks(std::move(mapping)));
  watermarks->generation_field().fetch_add(1, std::memory_order_acq_rel);
  for (std::size_t i = 0; i < kSlots; ++i) {
    watermarks->slots()[i].state.store(kFree, std::memory_order_release);
  }
  std::memcpy(watermarks->mapping_->data(), kMagic.data(), kMagic.size());
  return watermarks;
}

Result<std::unique_ptr<Watermarks>> Watermarks::open(FileSystem& files, const std::string& path) {
  WEIR_TRY_ASSIGN(std::unique_ptr<SharedMapping> mapping,
                  files.map(path, kFileBytes, /*writable=*/false));
  if (std::memcmp(mapping->data(), kMagic.data(), kMagic.size()) != 0) {
    return Error(Errc::kCorrupt, fmt::format("{} does not start with {}", path, kMagic));
  }
  return std::unique_ptr<Watermarks>(new Watermarks(std::move(mapping)));
}

WatermarkSlot* Watermarks::claim(const Uuid& topic_id, PartitionId partition) {
  const MutexLock lock(mutex_);
  WatermarkSlot* slot = nullptr;
  if (!released_.empty()) {
    slot = released_.back();
    released_.pop_back();
  } else if (used_ < kSlots) {
    slot = &slots()[used_++];
    slot->state.store(kReleased, std::memory_order_release);
  } else {
    return nullptr;
  }
  std::memcpy(slot->topic_id, topic_id.bytes.data(), topic_id.bytes.size());
  slot->partition = partition.value();
  return slot;
}

void Watermarks::activate(WatermarkSlot* slot) {
  if (slot != nullptr) {
    slot->state.store(kUsed, std::memory_order_release);
  }
}

void Watermarks::release(WatermarkSlot* slot) {
  if (slot == nullptr) {
    return;
  }
  slot->state.store(kReleased, std::memory_order_release);
  const MutexLock lock(mutex_);
  released_.push_back(slot);
}

std::size_t Watermarks::likely_slot(const Uuid& topic_id, PartitionId partition) const {
  const MutexLock lock(mutex_);
  if (const std::uint64_t current = generation(); current != indexed_generation_) {
    index_.clear();
    indexed_ = 0;
    indexed_generation_ = current;
  }
  for (; indexed_ < kSlots; ++indexed_) {
    const WatermarkSlot& slot = slots()[indexed_];
    const std::uint32_t state = slot.state.load(std::memory_order_acquire);
    if (state == kFree) {
      break;
    }
    if (state == kUsed) {
      Uuid id;
      std::memcpy(id.bytes.data(), slot.topic_id, id.bytes.size());
      index_.emplace(std::pair(id, PartitionId(slot.partition)), indexed_);
    }
  }
  const auto found = index_.find({topic_id, partition});
  return found == index_.end() ? 0 : found->second;
}

std::optional<Watermarks::Published> Watermarks::find(const Uuid& topic_id,
                                                      PartitionId partition) const {
  // Slots are reused, so the index only says where to start.
  const std::size_t likely = likely_slot(topic_id, partition);
  const WatermarkSlot& first = slots()[likely];
  const bool is_there =
      first.state.load(std::memory_order_acquire) == kUsed && names(first, topic_id, partition);
  for (std::size_t i = is_there ? likely : 0; i < kSlots; ++i) {
    const WatermarkSlot& slot = slots()[i];
    const std::uint32_t state = slot.state.load(std::memory_order_acquire);
    if (state == kFree) {
      return std::nullopt;
    }
    if (state == kUsed && names(slot, topic_id, partition)) {
      const Offset start(slot.log_start.load(std::memory_order_acquire));
      const Offset high(slot.high_watermark.load(std::memory_order_acquire));
      // It may have moved beyond since.
      const Offset stable(slot.last_stable.load(std::memory_order_acquire));
      return Published{start, high, std::min(stable, high)};
    }
  }
  return std::nullopt;
}

}  // namespace weir::log
