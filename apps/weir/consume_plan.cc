#include "apps/weir/consume_plan.h"

#include "apps/lib/cli/topic_reader.h"
#include "apps/lib/input/iso_time.h"
#include "apps/lib/report/offset_moves.h"

#include <weir/runtime/internal/growth_source.h>
#include <weir/runtime/internal/pause.h>
#include <weir/runtime/internal/topic_growth.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <ranges>

namespace weir::cli {
namespace {

// A pipeline commits at least every two seconds, unless its interval was changed.
constexpr Duration kTransactionWaitMax = std::chrono::seconds(3);

// The offsets in [from, to) at which the source's only partition has a record.
Result<std::vector<Offset>> record_offsets(RecordSource& source, Offset from, Offset to) {
  WEIR_TRY(source.seek(0, from));
  std::vector<Offset> offsets;
  while (source.position(0) < to) {
    WEIR_TRY_ASSIGN(const std::vector<RecordBlock> blocks, poll_before(source, 0, to));
    for (const RecordBlock& block : blocks) {
      WEIR_TRY(block.status);
      for (const RecordView& record : block.records) {
        if (record.offset < to) {
          offsets.push_back(record.offset);
        }
      }
    }
  }
  return offsets;
}

// Transaction markers, aborted records and compaction leave gaps, so the last `count` records are
// found by reading backwards in growing windows.
Result<Offset> start_of_last(RecordSource& source, Offset log_start, Offset end,
                             std::uint64_t count) {
  constexpr std::uint64_t kWindowMax = 1U << 20U;
  std::uint64_t window = std::min(count, kWindowMax);
  while (count > 0 && end > log_start) {
    const Offset from =
        std::max(log_start, Offset(end.value() - static_cast<std::int64_t>(window)));
    WEIR_TRY_ASSIGN(const std::vector<Offset> found, record_offsets(source, from, end));
    if (found.size() >= count) {
      return found[found.size() - count];
    }
    count -= found.size();
    end = from;
    window = std::min(window * 2, kWindowMax);
  }
  return end;
}

// Most transactions end soon, and then everything that was written before the command is readable.
Result<Offset> committed_end(Admin& admin, const TopicPartition& partition, PartitionOffsets at,
                             MonotonicTime deadline) {
  const Offset end = at.high_watermark;
  while (at.last_stable < end && system_clock().monotonic() < deadline) {
    internal::pause_for(std::chrono::milliseconds(20));
    WEIR_TRY_ASSIGN(at, admin.offsets(partition));
  }
  if (at.last_stable < end) {
    WEIR_WARN(
        "{} has an open transaction at offset {}, so reading ends there; --follow waits for it, "
        "and --isolation-level read_uncommitted shows it",
        partition.to_string(), at.last_stable.value());
  }
  return std::min(at.last_stable, end);
}

Result<ConsumePlan::Range> plan_range(Backend& backend, const TopicPartition& partition,
                                      const ConsumeOptions& options, log::IsolationLevel isolation,
                                      MonotonicTime deadline) {
  const bool read_committed = isolation == log::IsolationLevel::kReadCommitted;
  WEIR_TRY_ASSIGN(const PartitionOffsets at, backend.admin().offsets(partition));
  ConsumePlan::Range range{std::nullopt, read_committed ? at.last_stable : at.high_watermark};
  if (read_committed && !options.follow) {
    WEIR_TRY_ASSIGN(range.end, committed_end(backend.admin(), partition, at, deadline));
  }
  if (options.offset) {
    range.start = Offset(*options.offset);
    WEIR_TRY(report::check_offset_in_log(partition, at, *range.start));
  } else if (options.time) {
    WEIR_TRY_ASSIGN(const Timestamp time, parse_time(*options.time));
    WEIR_TRY_ASSIGN(const auto found, backend.admin().offset_for_time(partition, time));
    range.start = found.value_or(range.end);
    range.skips_records = range.start > at.log_start;
  } else if (options.last) {
    WEIR_TRY_ASSIGN(const auto source, backend.make_source({.read_committed = read_committed}));
    WEIR_TRY(source->assign({partition}));
    WEIR_TRY_ASSIGN(range.start, start_of_last(*source, at.log_start, range.end, *options.last));
  }
  return range;
}

Status start_uncommitted_at_end(Admin& admin, const std::string& group, ConsumePlan& plan) {
  log::ConsumerOffsets committed;
  if (!group.empty()) {
    WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> offsets, admin.group_offsets(group));
    committed.insert(offsets.begin(), offsets.end());
  }
  for (auto& [partition, range] : plan.ranges) {
    if (!range.start && !committed.contains(partition)) {
      range.start = range.end;
      plan.initial_commit[partition] = {range.end, kNoLeaderEpoch, {}};
    }
  }
  return {};
}

// The consumer holds an added partition until its ancestors have been read up to their cuts.
Status fit_ends_to_cuts(Backend& backend, log::IsolationLevel isolation, ConsumePlan& plan) {
  WEIR_TRY_ASSIGN(const internal::GrownTopic grown,
                  internal::describe_growth(backend, plan.topic.name));
  if (grown.growth.steps.empty() && !grown.abandoned) {
    return {};  // saves a remote log another consumer
  }
  std::vector<Offset> starts;
  std::vector<Offset> ends;
  for (const auto& [partition, range] : plan.ranges) {
    starts.push_back(range.start.value_or(Offset(0)));
    ends.push_back(range.end);
  }
  const bool read_committed = isolation == log::IsolationLevel::kReadCommitted;
  const auto at_end = [&ends](PartitionId parent) {
    return ends[static_cast<std::size_t>(parent.value())];
  };
  WEIR_TRY_ASSIGN(const auto source,
                  internal::GrowthSource::open(
                      backend, plan.topic.name, starts,
                      {.source = {.read_committed = read_committed}, .finished = at_end}));
  WEIR_TRY(source->fit_ends(ends));
  for (auto& [partition, range] : plan.ranges) {
    range.end = ends[static_cast<std::size_t>(partition.partition.value())];
  }
  return {};
}

}  // namespace

Result<log::ConsumerOptions> consumer_options_of(const ConsumeOptions& options) {
  const std::array starts = {options.from_beginning, options.latest, options.last.has_value(),
                             options.offset.has_value(), options.time.has_value()};
  if (std::ranges::count(starts, true) > 1) {
    return Error(Errc::kInvalidArgument,
                 "more than one start position was given; choose one of --from-beginning, "
                 "--latest, --last, --offset and --time");
  }
  if (options.offset && *options.offset < 0) {
    return Error(
        Errc::kInvalidArgument,
        fmt::format(
            "--offset {} is negative; offsets count from 0 (use --last N for the last N records)",
            *options.offset));
  }
  WEIR_TRY_ASSIGN(auto settings, parse_pairs(options.config));
  if (options.from_beginning || !settings.contains("auto.offset.reset")) {
    settings["auto.offset.reset"] = "earliest";
  }
  if (!options.group.empty()) {
    settings["group.id"] = options.group;
  }
  if (options.isolation_level) {
    settings["isolation.level"] = *options.isolation_level;
  }
  settings.try_emplace("isolation.level", "read_committed");
  settings.try_emplace("client.id", "weir-consume");
  // A pager may block the output for any length of time.
  settings.try_emplace("max.poll.interval.ms", std::to_string(INT32_MAX));
  return log::ConsumerOptions::parse(settings);
}

Result<ConsumePlan> plan_consume(Backend& backend, const ConsumeOptions& options,
                                 const log::ConsumerOptions& settings) {
  ConsumePlan plan;
  WEIR_TRY_ASSIGN(plan.topic, backend.admin().describe_topic(options.topic));
  std::vector<std::int32_t> only;
  if (options.partition) {
    only.push_back(*options.partition);
  } else if (options.offset && plan.topic.partitions > 1) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("--offset needs --partition: topic {} has {} partitions",
                             options.topic, plan.topic.partitions));
  }
  WEIR_TRY_ASSIGN(const auto partitions,
                  report::partitions_of(backend.admin(), options.topic, only));
  const MonotonicTime deadline = system_clock().monotonic() + kTransactionWaitMax;
  for (const TopicPartition& partition : partitions) {
    const auto range = plan_range(backend, partition, options, settings.isolation_level, deadline);
    if (range.ok()) {
      plan.ranges.emplace(partition, *range);
    } else if (plan.failure.ok()) {
      plan.failure = range.status();
    }
  }
  if (plan.ranges.empty()) {
    WEIR_TRY(plan.failure);
  }
  const auto ranges = std::views::values(plan.ranges);
  if (options.time && std::ranges::none_of(ranges, &ConsumePlan::Range::skips_records) &&
      std::ranges::any_of(ranges, [](const auto& range) { return range.start < range.end; })) {
    WEIR_WARN(
        "--time skips no record of topic {}; it compares their timestamps, which after --load are "
        "the time of loading; to select by event time, run the program with --replay --from-time",
        options.topic);
  }
  if (options.latest || settings.auto_offset_reset == "latest") {
    WEIR_TRY(start_uncommitted_at_end(backend.admin(), settings.group_id, plan));
  }
  if (!options.follow && plan.ranges.size() > 1 && plan.failure.ok()) {
    WEIR_TRY(fit_ends_to_cuts(backend, settings.isolation_level, plan));
  }
  return plan;
}

}  // namespace weir::cli
