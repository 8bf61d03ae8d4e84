#include "runtime/lane/running_records.h"

#include <weir/runtime/logger.h>
#include <weir/runtime/rng.h>
#include <weir/runtime/session_hash.h>

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <string_view>
#include <utility>

namespace weir::internal {

namespace {

constexpr std::string_view kMagic = "WEIRRUN";
constexpr char kVersion = '1';
constexpr std::size_t kHeadBytes = 64;
constexpr std::size_t kCountAt = 8;
constexpr std::size_t kIdAt = 16;
constexpr std::size_t kFileBytesMax = 256U << 20U;

bool is_later(const RunningSlot& a, const RunningSlot& b) {
  return a.started > b.started;
}

// What a former process left occupied, the latest first.
Result<std::vector<RunningSlot>> read_slots(std::string_view bytes) {
  if (bytes.size() < kHeadBytes || !bytes.starts_with(kMagic)) {
    return Error(Errc::kCorrupt, "its header is invalid");
  }
  if (bytes[kMagic.size()] != kVersion) {
    return Error(Errc::kUnsupported,
                 fmt::format("its version byte is {}, expected {}",
                             static_cast<int>(bytes[kMagic.size()]), static_cast<int>(kVersion)));
  }
  std::uint64_t count = 0;
  std::memcpy(&count, bytes.data() + kCountAt, sizeof(count));
  if ((bytes.size() - kHeadBytes) / sizeof(RunningSlot) != count) {
    return Error(Errc::kCorrupt,
                 fmt::format("a size of {} bytes does not match {} slots", bytes.size(), count));
  }
  std::vector<RunningSlot> occupied;
  for (std::uint64_t i = 0; i < count; ++i) {
    RunningSlot slot;
    std::memcpy(&slot, bytes.data() + kHeadBytes + i * sizeof(slot), sizeof(slot));
    if (slot.offset > static_cast<std::uint64_t>(INT64_MAX)) {
      return Error(Errc::kCorrupt, fmt::format("slot {} has an invalid offset", i));
    }
    if (slot.offset != 0) {
      occupied.push_back(slot);
    }
  }
  std::sort(occupied.begin(), occupied.end(), is_later);
  return occupied;
}

// A hint that is lost costs a crash more; it is no reason not to start.
std::vector<RunningSlot> read_suspects(FileSystem& files, const std::string& path,
                                       std::uint32_t& id) {
  if (!path_exists(files, path)) {
    return {};
  }
  const Result<std::string> bytes = read_file(files, path, kFileBytesMax);
  Result<std::vector<RunningSlot>> slots =
      bytes.ok() ? read_slots(*bytes) : Result<std::vector<RunningSlot>>(bytes.error());
  if (!slots.ok()) {
    WEIR_WARN(
        "{} is not a valid list of running records and is replaced; the last crash cannot be "
        "attributed to a record ({})",
        path, slots.error().message());
    return {};
  }
  std::memcpy(&id, bytes->data() + kIdAt, sizeof(id));
  slots->resize(std::min(slots->size(), RunningRecords::kSuspectsMax));
  return std::move(slots).value();
}

std::string empty_file(std::size_t slots, const std::vector<RunningSlot>& suspects,
                       std::uint32_t id) {
  std::string bytes(kHeadBytes + slots * sizeof(RunningSlot), '\0');
  std::memcpy(bytes.data(), kMagic.data(), kMagic.size());
  bytes[kMagic.size()] = kVersion;
  const std::uint64_t count = slots;
  std::memcpy(bytes.data() + kCountAt, &count, sizeof(count));
  std::memcpy(bytes.data() + kIdAt, &id, sizeof(id));
  if (!suspects.empty()) {
    const std::size_t size = suspects.size() * sizeof(RunningSlot);
    std::memcpy(bytes.data() + bytes.size() - size, suspects.data(), size);
  }
  return bytes;
}

std::uint64_t wall_of(const Clock& clock) {
  return static_cast<std::uint64_t>(clock.now()) * 1'000'000 -
         static_cast<std::uint64_t>(clock.monotonic().count());
}

}  // namespace

std::uint64_t RunningRecords::partition_id(const TopicPartition& partition, const Uuid& topic) {
  return session_hash(partition.to_string() + " " + topic.to_string());
}

RunningSlot* RunningRecords::slots() const {
  return reinterpret_cast<RunningSlot*>(mapping_->data() + kHeadBytes);
}

Result<std::unique_ptr<RunningRecords>> RunningRecords::open(FileSystem& files,
                                                             const std::string& path,
                                                             const Clock& clock,
                                                             std::uint32_t slot_count) {
  WEIR_TRY(files.create_directories(parent_path(path)));
  WEIR_TRY_ASSIGN(std::unique_ptr<FileLock> lock, files.lock(path + ".lock", "a session engine"));
  std::uint32_t id = 0;
  const std::vector<RunningSlot> suspects = read_suspects(files, path, id);
  id = id != 0 ? id : static_cast<std::uint32_t>(entropy_seed() % UINT32_MAX) + 1;
  const std::string bytes = empty_file(slot_count + suspects.size(), suspects, id);
  // In one step: a process that ends here must not lose who is suspected.
  WEIR_TRY(replace_file_unsynced(files, path, ByteView(bytes)));
  WEIR_TRY_ASSIGN(std::unique_ptr<SharedMapping> mapping,
                  files.map(path, bytes.size(), /*writable=*/true));
  std::unique_ptr<RunningRecords> records(
      new RunningRecords(std::move(lock), std::move(mapping), slot_count, wall_of(clock)));
  records->id_ = id;
  for (std::size_t i = 0; i < suspects.size(); ++i) {
    const RunningSlot& slot = suspects[i];
    const std::uint64_t crashes = std::min<std::uint64_t>((slot.started & 0xffU) + 1, 255);
    records->suspects_[slot.partition].push_back(
        {.offset = Offset(static_cast<std::int64_t>(slot.offset) - 1),
         .crashes = static_cast<std::uint8_t>(crashes),
         .at = slot_count + i});
  }
  return records;
}

RunningRecords::~RunningRecords() {
  for (std::size_t i = 0; i < running_slots_; ++i) {
    slots()[i].offset = 0;
  }
}

std::map<Offset, std::uint8_t> RunningRecords::suspects(std::uint64_t partition, Offset log_end) {
  if (log_end != kNoOffset) {
    forget(partition, [&](const Suspect& suspect) { return suspect.offset >= log_end; });
  }
  std::map<Offset, std::uint8_t> found;
  if (const auto suspects = suspects_.find(partition); suspects != suspects_.end()) {
    for (const Suspect& suspect : suspects->second) {
      std::uint8_t& crashes = found[suspect.offset];
      crashes = std::max(crashes, suspect.crashes);
    }
  }
  return found;
}

void RunningRecords::forget_suspects(std::uint64_t partition, Offset committed,
                                     const std::map<Offset, std::uint8_t>& named) {
  forget(partition, [&](const Suspect& suspect) {
    return suspect.offset < committed || named.contains(suspect.offset);
  });
}

template <class IsSettled>
void RunningRecords::forget(std::uint64_t partition, IsSettled is_settled) {
  const auto suspects = suspects_.find(partition);
  if (suspects == suspects_.end()) {
    return;
  }
  std::erase_if(suspects->second, [&](const Suspect& suspect) {
    const bool is_forgotten = is_settled(suspect);
    if (is_forgotten) {
      slots()[suspect.at].offset = 0;
    }
    return is_forgotten;
  });
  if (suspects->second.empty()) {
    suspects_.erase(suspects);
  }
}

}  // namespace weir::internal
