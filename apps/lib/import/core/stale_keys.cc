#include "apps/lib/import/core/stale_keys.h"

#include <weir/runtime/crc32c.h>
#include <weir/runtime/internal/partition_scanner.h>

namespace weir::importing {
namespace {

constexpr std::size_t kStaleKeyOverhead = 88;
constexpr std::size_t kRecordsPerProgress = 1024;

}  // namespace

// A key that a growth has moved has its later records in the later partition.
Status StaleKeys::find(Backend& log, const std::string& topic, std::span<const Offset> before,
                       std::span<const Offset> ends, const std::function<void()>& on_progress) {
  using Scanner = internal::PartitionScanner;
  Scanner scanner(log, Scanner::Isolation::kSettled,
                  {.stall_max = std::chrono::seconds(90), .time_max = Duration::max()});
  std::size_t count = 0;
  for (std::size_t i = 0; i < ends.size(); ++i) {
    const Offset limit = i < before.size() ? before[i] : Offset(0);
    Offset next(0);
    WEIR_TRY(scanner.scan({topic, PartitionId(static_cast<std::int32_t>(i))}, next, ends[i],
                          [&](const RecordView& record) {
                            if (on_progress && ++count % kRecordsPerProgress == 0) {
                              on_progress();
                            }
                            if (!record.key.is_null()) {
                              note(record.key.view(),
                                   record.offset < limit && !record.value.is_null());
                            }
                            return true;
                          }));
  }
  return {};
}

void StaleKeys::note(ByteView key, bool is_stale) {
  if (const std::uint32_t hash = crc32c(key); hash < first_ || hash > last_) {
    return;
  }
  if (!is_stale) {
    bytes_ -= keys_.erase(std::string(key)) * (key.size() + kStaleKeyOverhead);
  } else if (keys_.emplace(key).second) {
    bytes_ += key.size() + kStaleKeyOverhead;
  }
  while (bytes_ > bytes_max_ && last_ > first_) {
    last_ -= ((last_ - first_) / 4) + 1;
    std::erase_if(keys_, [this](const std::string& kept) {
      const bool is_outside = crc32c(kept) > last_;
      bytes_ -= is_outside ? kept.size() + kStaleKeyOverhead : 0;
      return is_outside;
    });
  }
}

}  // namespace weir::importing
