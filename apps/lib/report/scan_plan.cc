#include "apps/lib/report/scan_plan.h"

#include <weir/runtime/endian.h>

#include <fmt/format.h>

#include <algorithm>
#include <map>

namespace weir::report {
namespace {

class ScanPlanner {
 public:
  ScanPlanner(const ScanEnvironment& environment, RecordSource& source, ScanPlan& plan)
      : environment_(environment), source_(source), plan_(plan), cursor_(plan.cursor) {}

  Status run() {
    WEIR_TRY(load_offsets());
    const auto id = load_be<std::uint64_t>(
        reinterpret_cast<const char*>(plan_.topic.id.bytes.data()) + sizeof(std::uint64_t));
    WEIR_TRY_ASSIGN(const bool is_recreated, id != 0 && cursor_.topic_id != 0
                                                 ? Result<bool>(id != cursor_.topic_id)
                                                 : looks_recreated());
    if (is_recreated) {
      start_over();
    }
    cursor_.topic_id = id != 0 ? id : cursor_.topic_id;
    WEIR_TRY(select_partitions());
    for (auto& [partition, position] : cursor_.positions) {
      if (const Status added = add({plan_.topic.name, PartitionId(partition)}, position);
          !added.ok()) {
        plan_.notices.push_back(
            unreadable_notice({plan_.topic.name, PartitionId(partition)}, added.error()));
      }
    }
    if (!is_backward() && cursor_.start.kind == ScanStart::Kind::kLatest) {
      cursor_.start = {ScanStart::Kind::kTailTime, plan_.began_at};
    }
    return cursor_.anchor ? Status() : choose_anchor();
  }

 private:
  bool is_backward() const { return cursor_.order == ScanOrder::kNewestFirst; }

  Status load_offsets() {
    std::vector<TopicPartition> names;
    for (std::int32_t i = 0; i < plan_.topic.partitions; ++i) {
      if (cursor_.has_all_partitions || cursor_.positions.contains(i)) {
        names.push_back({plan_.topic.name, PartitionId(i)});
      }
    }
    if (names.size() > kScanPartitionsMax) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("a scan of topic {} would cover {} partitions; select at most {}",
                               plan_.topic.name, names.size(), kScanPartitionsMax));
    }
    std::vector<Result<PartitionOffsets>> found = environment_.offsets_of(names);
    for (std::size_t i = 0; i < names.size(); ++i) {
      offsets_.emplace(names[i].partition.value(), std::move(found[i]));
    }
    return {};
  }

  const PartitionOffsets* known_offsets(std::int32_t partition) const {
    const auto found = offsets_.find(partition);
    return found != offsets_.end() && found->second.ok() ? &*found->second : nullptr;
  }

  Result<std::optional<ScanAnchor>> first_record(const OffsetRange& range) {
    WEIR_TRY_ASSIGN(
        MergedReader reader,
        MergedReader::open(source_, {range}, {.is_cancelled = environment_.is_cancelled}));
    WEIR_TRY_ASSIGN(const auto item, reader.next(MonotonicTime::max()));
    return item ? std::optional(ScanAnchor::of(range.partition.partition.value(), item->record))
                : std::nullopt;
  }

  // Without topic ids, the anchor decides. If it is gone, a cursor outside the log does.
  Result<bool> looks_recreated() {
    const std::optional<ScanAnchor>& anchor = cursor_.anchor;
    const PartitionOffsets* const at = anchor ? known_offsets(anchor->partition) : nullptr;
    if (at != nullptr && anchor->offset >= at->log_start && anchor->offset < end_of(*at)) {
      WEIR_TRY_ASSIGN(const auto now,
                      first_record({{plan_.topic.name, PartitionId(anchor->partition)},
                                    anchor->offset,
                                    anchor->offset.next()}));
      if (now) {
        return now->checksum != anchor->checksum;
      }
    }
    return std::ranges::any_of(cursor_.positions, [this](const auto& entry) {
      const PartitionOffsets* const offsets = known_offsets(entry.first);
      return offsets != nullptr ? entry.second > offsets->log_end
                                : entry.second != kNoOffset && !offsets_.contains(entry.first);
    });
  }

  void start_over() {
    plan_.notices.push_back(
        {"recreated", std::nullopt,
         fmt::format("Topic {} was deleted and created again, or has lost its latest records. "
                     "Reading starts over.",
                     plan_.topic.name)});
    cursor_.start = {is_backward() ? ScanStart::Kind::kLatest : ScanStart::Kind::kEarliest};
    cursor_.anchor.reset();
    cursor_.topic_id = 0;
    for (auto& [partition, position] : cursor_.positions) {
      position = kNoOffset;
    }
    if (cursor_.has_all_partitions) {
      cursor_.positions.clear();
    }
  }

  // All records of a partition that was added are newer than the cursor.
  Status select_partitions() {
    const Offset initial = cursor_.positions.empty() ? kNoOffset : Offset(0);
    for (const auto& [partition, offsets] : offsets_) {
      cursor_.positions.try_emplace(partition, initial);
    }
    const std::int32_t last = cursor_.positions.empty() ? 0 : cursor_.positions.rbegin()->first;
    if (!offsets_.contains(last)) {
      return Error(Errc::kUnknownTopic,
                   fmt::format("topic {} has partitions 0 to {}, not {}", plan_.topic.name,
                               plan_.topic.partitions - 1, last));
    }
    return {};
  }

  Offset end_of(const PartitionOffsets& at) const {
    return std::max(at.log_start, cursor_.read_committed ? at.last_stable : at.high_watermark);
  }

  Result<Offset> resolve_start(const TopicPartition& name, const PartitionOffsets& at) {
    const ScanStart::Kind kind = cursor_.start.kind;
    if (kind == ScanStart::Kind::kEarliest || kind == ScanStart::Kind::kLatest) {
      return kind == ScanStart::Kind::kEarliest ? at.log_start : end_of(at);
    }
    const std::int64_t bound = cursor_.start.value + (is_backward() ? 1 : 0);
    if (kind == ScanStart::Kind::kOffset) {
      return std::clamp(Offset(bound), at.log_start, end_of(at));
    }
    if (environment_.is_stopping()) {
      return Error(Errc::kClosed, "the program is stopping");
    }
    WEIR_TRY_ASSIGN(const auto found, environment_.log.admin().offset_for_time(name, bound));
    if (kind == ScanStart::Kind::kTailTime) {
      add_notice("resumed", name,
                 "is available again. It is read from the time when the tail began, so a record "
                 "with an older timestamp may be missing");
    }
    return std::clamp(found.value_or(end_of(at)), at.log_start, end_of(at));
  }

  void add_notice(std::string kind, const TopicPartition& name, std::string_view predicate) {
    plan_.notices.push_back({std::move(kind), name.partition.value(),
                             fmt::format("Partition {} {}.", name.to_string(), predicate)});
  }

  Status add(const TopicPartition& name, Offset& position) {
    WEIR_TRY_ASSIGN(const PartitionOffsets at, offsets_.at(name.partition.value()));
    if (position == kNoOffset) {
      WEIR_TRY_ASSIGN(position, resolve_start(name, at));
    }
    if (position < at.log_start) {
      if (!is_backward()) {
        add_notice("retention", name,
                   fmt::format("lost the offsets {} to {} to retention or deletion before they "
                               "were read",
                               position.value(), at.log_start.value() - 1));
      } else if (position > Offset(0)) {
        add_notice("retention", name,
                   fmt::format("lost the offsets below {} to retention or deletion before they "
                               "were read",
                               position.value()));
      }
      position = at.log_start;
    } else if (position > at.log_end) {
      add_notice("truncated", name,
                 fmt::format("was truncated from offset {} or later to {}, so records that were "
                             "shown may no longer exist",
                             position.value(), at.log_end.value()));
      position = end_of(at);
    }
    plan_.partitions.push_back({is_backward() ? OffsetRange{name, at.log_start, position}
                                              : OffsetRange{name, position, end_of(at)},
                                at.log_start, end_of(at)});
    return {};
  }

  // A scan that has something to read takes its anchor from that.
  Status choose_anchor() {
    constexpr std::int64_t kOffsetsTried = 16;
    const auto& all = plan_.partitions;
    const auto filled = std::ranges::find_if(
        all, [](const ScanPlan::Partition& one) { return one.end > one.log_start; });
    if (filled != all.end() && std::ranges::all_of(all, [](const ScanPlan::Partition& one) {
          return one.range.from >= one.range.to;
        })) {
      const Offset from = std::max(filled->log_start, filled->end.plus(-kOffsetsTried));
      WEIR_TRY_ASSIGN(cursor_.anchor, first_record({filled->range.partition, from, filled->end}));
    }
    return {};
  }

  const ScanEnvironment& environment_;
  RecordSource& source_;
  ScanPlan& plan_;
  ScanCursor& cursor_;
  std::map<std::int32_t, Result<PartitionOffsets>> offsets_;
};

}  // namespace

ScanNotice unreadable_notice(const TopicPartition& partition, const Error& error) {
  if (error.code() == Errc::kOffsetOutOfRange) {
    return {
        "retention", partition.partition.value(),
        fmt::format("Partition {} lost records while it was being read.", partition.to_string())};
  }
  // That error can name other topics, which the reader may not be allowed to know.
  const std::string cause =
      error.code() == Errc::kUnknownTopic ? "the topic was deleted" : error.message();
  return {error.code() == Errc::kCorrupt ? "damaged" : "unavailable", partition.partition.value(),
          fmt::format("Partition {} cannot be read: {}.", partition.to_string(), cause)};
}

Result<ScanPlan> plan_scan(const ScanEnvironment& environment, RecordSource& source,
                           TopicDescription topic, ScanCursor cursor) {
  ScanPlan plan{
      .topic = std::move(topic), .cursor = std::move(cursor), .began_at = system_clock().now()};
  WEIR_TRY(ScanPlanner(environment, source, plan).run());
  return plan;
}

}  // namespace weir::report
