#include "apps/weir/mirror_tombstones.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

namespace weir::cli {
namespace {

constexpr std::int64_t kDeleteRetentionDefaultMs = 86'400'000;
// A running mirror is routinely this far behind, and transaction markers leave gaps as well.
constexpr std::int64_t kOrdinaryLagMs = 60'000;

std::size_t slot_of(PartitionId partition) {
  return static_cast<std::size_t>(partition.value());
}

}  // namespace

TombstoneGuard::TombstoneGuard(Admin& admin, std::string topic,
                               std::vector<MirrorPosition::Tombstones>& saved)
    : admin_(admin),
      topic_(std::move(topic)),
      saved_(saved),
      opened_at_(system_clock().now()),
      advanced_at_(opened_at_) {}

Result<std::unique_ptr<TombstoneGuard>> TombstoneGuard::open(
    Admin& admin, const TopicDescription& topic, std::vector<MirrorPosition::Tombstones>& saved) {
  std::unique_ptr<TombstoneGuard> guard(new TombstoneGuard(admin, topic.name, saved));
  const auto settings = admin.topic_settings(topic.name);
  if (!settings.ok() && settings.error().code() == Errc::kUnauthorized) {
    return guard;
  }
  WEIR_TRY(settings.status());
  TopicConfig config;
  for (const TopicSetting& setting : *settings) {
    config.emplace(setting.name, setting.value);
  }
  guard->update_settings(config);
  return guard;
}

void TombstoneGuard::update_settings(const TopicConfig& config) {
  if (const auto policy = config.find("cleanup.policy"); policy != config.end()) {
    compacts_ = compacts_.value_or(false) || policy->second.find("compact") != std::string::npos;
  }
  if (const auto retention = config.find("delete.retention.ms"); retention != config.end()) {
    const std::string& text = retention->second;
    std::int64_t value = kDeleteRetentionDefaultMs;
    std::from_chars(text.data(), text.data() + text.size(), value);
    retention_ms_ = std::min(retention_ms_.value_or(value), value);
  }
}

Status TombstoneGuard::add_partition(Offset end, Timestamp now) {
  const PartitionId partition(static_cast<std::int32_t>(saved_.size()));
  WEIR_TRY_ASSIGN(const auto horizon, admin_.tombstone_horizon({topic_, partition}));
  saved_.push_back({horizon.value_or(Offset(0)), end, now});
  return {};
}

void TombstoneGuard::add_later_partition() {
  const Timestamp caught_up_at =
      std::ranges::min(saved_, {}, &MirrorPosition::Tombstones::caught_up_at).caught_up_at;
  saved_.push_back({.caught_up_at = caught_up_at});
}

// The cleaner raises the horizon before it removes anything, so the horizon covers the fetch.
Result<std::optional<TombstoneGuard::Finding>> TombstoneGuard::check(PartitionId partition,
                                                                     Offset gap) const {
  WEIR_TRY_ASSIGN(const auto horizon, admin_.tombstone_horizon({topic_, partition}));
  if (horizon) {
    return check_horizon(partition, gap, *horizon);
  }
  return check_age(partition, gap);
}

Result<std::optional<TombstoneGuard::Finding>> TombstoneGuard::check_horizon(PartitionId partition,
                                                                             Offset gap,
                                                                             Offset horizon) const {
  const MirrorPosition::Tombstones& saved = saved_[slot_of(partition)];
  if (horizon <= std::max(gap, saved.known_horizon)) {
    return std::optional<Finding>();
  }
  // A tombstone that is older than the copy may have lost its key's values before the copy began.
  if (horizon <= saved.first_end) {
    return check_age(partition, gap);
  }
  const TopicPartition name{topic_, partition};
  WEIR_TRY_ASSIGN(const PartitionOffsets offsets, admin_.offsets(name));
  if (horizon <= offsets.log_start) {  // raised by retention
    return std::optional<Finding>();
  }
  return std::optional(
      Finding{fmt::format("compaction removed tombstones from offsets {} to {} of {} before they "
                          "were copied, so the copy may keep deleted keys",
                          gap.value(), horizon.value() - 1, name.to_string())});
}

// A tombstone stays for delete.retention.ms after the pass that removes its key's older values.
std::optional<TombstoneGuard::Finding> TombstoneGuard::check_age(PartitionId partition,
                                                                 Offset gap) const {
  const Timestamp caught_up_at = saved_[slot_of(partition)].caught_up_at;
  const std::int64_t behind_ms = system_clock().now() - caught_up_at;
  const std::int64_t retention_ms = retention_ms_.value_or(kDeleteRetentionDefaultMs);
  if (!may_compact() || behind_ms < retention_ms) {
    return std::nullopt;
  }
  const bool is_ordinary = caught_up_at >= opened_at_ && behind_ms < kOrdinaryLagMs;
  return Finding{
      fmt::format("{} has a gap at offset {}, and the mirror was last up to date {} ms ago while "
                  "delete.retention.ms is {}{}: compaction may have removed tombstones before they "
                  "were copied, so the copy may keep deleted keys",
                  TopicPartition{topic_, partition}.to_string(), gap.value(), behind_ms,
                  retention_ms_ ? "" : "presumably ", retention_ms),
      compacts_.has_value() && !is_ordinary};
}

Status TombstoneGuard::accept(PartitionId partition) {
  MirrorPosition::Tombstones& saved = saved_[slot_of(partition)];
  WEIR_TRY_ASSIGN(const auto horizon, admin_.tombstone_horizon({topic_, partition}));
  saved.known_horizon = horizon.value_or(saved.known_horizon);
  saved.caught_up_at = system_clock().now();
  return {};
}

void TombstoneGuard::note_ends(const std::vector<Offset>& ends, Timestamp time) {
  unreached_.resize(ends.size());
  for (std::size_t i = 0; i < ends.size(); ++i) {
    if (!unreached_[i] || unreached_[i]->offset == ends[i]) {
      unreached_[i] = End{ends[i], time};
    }
  }
}

void TombstoneGuard::advance(const std::vector<MirrorPosition::Partition>& positions) {
  advanced_at_ = system_clock().now();
  for (std::size_t i = 0; i < std::min(positions.size(), unreached_.size()); ++i) {
    Timestamp& caught_up_at = saved_[i].caught_up_at;
    std::optional<End>& end = unreached_[i];
    if (!may_compact()) {
      caught_up_at = advanced_at_;
    } else if (end && positions[i].next >= end->offset) {
      caught_up_at = std::max(caught_up_at, end->time);
      end.reset();
    }
  }
}

bool TombstoneGuard::needs_commit() const {
  return may_compact() && system_clock().now() - advanced_at_ >=
                              retention_ms_.value_or(kDeleteRetentionDefaultMs) / 10;
}

}  // namespace weir::cli
