#include <weir/runtime/clock.h>
#include <weir/runtime/crc32c.h>
#include <weir/runtime/internal/history.h>
#include <weir/runtime/internal/warn_once.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

namespace weir::internal {
namespace {

constexpr auto kRereadPoll = std::chrono::milliseconds(100);
constexpr auto kRereadWaitMax = std::chrono::seconds(90);

// Expects the last record at its offset, and no other between it and the position.
struct Reread {
  TopicPartition partition;
  ReadPosition position;
  Offset from;
  Continuity found = Continuity::kUnknown;
  bool is_done = false;

  Status take(const RecordBlock& block) {
    if (!block.status.ok()) {
      // The reader does not need this record, so its loss is no reason to fail.
      const Errc code = block.status.error().code();
      is_done = code == Errc::kOffsetOutOfRange || code == Errc::kCorrupt;
      return is_done ? Status() : block.status;
    }
    for (const RecordView& record : block.records) {
      if (record.offset >= position.next) {
        break;
      }
      if (record.offset != position.last || record_checksum(record) != position.last_checksum) {
        found = Continuity::kDiverged;
        is_done = true;
        break;
      }
      found = Continuity::kSame;
    }
    return {};
  }
};

Status reread_all(Backend& log, std::vector<Reread>& all) {
  std::vector<TopicPartition> partitions(all.size());
  std::ranges::transform(all, partitions.begin(), &Reread::partition);
  WEIR_TRY_ASSIGN(const auto source,
                  log.make_source({.partition_bytes_max = 64U << 10U, .read_committed = true}));
  WEIR_TRY(source->assign(std::move(partitions)));
  for (std::uint32_t i = 0; i < all.size(); ++i) {
    WEIR_TRY(source->seek(i, all[i].from));
  }
  MonotonicTime last_arrival = system_clock().monotonic();
  for (auto open = all.begin(); open != all.end();
       open = std::ranges::find(all, false, &Reread::is_done)) {
    if (system_clock().monotonic() - last_arrival > kRereadWaitMax) {
      return Error(
          Errc::kTimedOut,
          fmt::format("no records arrived for {} seconds at offset {} of {}; check that "
                      "the log is available and that no transaction is left open",
                      kRereadWaitMax.count(), open->from.value(), open->partition.to_string()));
    }
    WEIR_TRY_ASSIGN(const std::vector<RecordBlock> blocks, source->poll(kRereadPoll));
    for (const RecordBlock& block : blocks) {
      last_arrival = system_clock().monotonic();
      if (!all[block.assignment].is_done) {
        WEIR_TRY(all[block.assignment].take(block));
      }
    }
    for (std::uint32_t i = 0; i < all.size(); ++i) {
      if (all[i].is_done || source->position(i) >= all[i].position.next) {
        all[i].is_done = true;
        source->pause(i);
      }
    }
  }
  return {};
}

}  // namespace

Result<std::optional<HistoryId>> history_of(Admin& admin, const std::string& topic) {
  const Result<std::vector<TopicSetting>> settings = admin.topic_settings(topic);
  if (!settings.ok() && settings.error().code() == Errc::kUnauthorized) {
    static weir::internal::WarnOnce warning;
    if (warning.is_due()) {
      WEIR_WARN(
          "without the DescribeConfigs permission, a restore or an unclean election can go "
          "unnoticed; grant it topic={}",
          topic);
    }
    return std::optional<HistoryId>();
  }
  WEIR_TRY(settings.status());
  HistoryId id = kFirstHistory;
  if (const auto found = std::ranges::find(*settings, "weir.restored.ms", &TopicSetting::name);
      found != settings->end()) {
    std::from_chars(found->value.data(), found->value.data() + found->value.size(), id);
  }
  return std::optional(id);
}

std::uint32_t record_checksum(const RecordView& record) {
  const std::uint32_t crc = crc32c(std::to_string(record.timestamp));
  return crc32c_extend(crc32c_extend(crc, record.key.view_or_empty()),
                       record.value.view_or_empty());
}

Result<std::vector<Continuity>> compare_with_log(Backend& log, const std::string& topic,
                                                 std::span<const ReadPosition> positions) {
  std::vector<TopicPartition> partitions;
  partitions.reserve(positions.size());
  for (std::int32_t i = 0; i < std::ssize(positions); ++i) {
    partitions.push_back({topic, PartitionId(i)});
  }
  WEIR_TRY_ASSIGN(const auto offsets, log.admin().list_partition_offsets(partitions));
  std::vector<Continuity> found(positions.size(), Continuity::kUnknown);
  std::vector<Reread> rereads;
  for (std::size_t i = 0; i < positions.size(); ++i) {
    const ReadPosition& at = positions[i];
    if (at.next > std::max(offsets[i].log_end, offsets[i].high_watermark)) {
      found[i] = Continuity::kDiverged;
    } else if (at.next == Offset(0) || at.last >= at.next) {
      found[i] = Continuity::kSame;  // nothing was read, or the user has moved the position back
    } else if (at.last != kNoOffset && at.next > offsets[i].log_start) {
      rereads.push_back({partitions[i], at, std::max(at.last, offsets[i].log_start)});
    }
  }
  if (!rereads.empty()) {
    WEIR_TRY(reread_all(log, rereads));
  }
  for (const Reread& one : rereads) {
    found[static_cast<std::size_t>(one.partition.partition.value())] = one.found;
  }
  return found;
}

}  // namespace weir::internal
