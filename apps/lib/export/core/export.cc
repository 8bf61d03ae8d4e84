#include "apps/lib/export/core/cuts.h"
#include "apps/lib/export/core/delivery.h"
#include "apps/lib/export/core/outage.h"
#include "apps/lib/export/core/position_check.h"
#include "apps/lib/export/core/position_publisher.h"
#include "apps/lib/export/core/redrive_reader.h"

#include <weir/export/export.h>
#include <weir/runtime/internal/growth_source.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir {
namespace exporting {
namespace {

constexpr Duration kPollWait = std::chrono::milliseconds(100);
// How often a running export looks for new partitions, a recreated topic and removed tombstones.
// A quarter of the time since the last record, within these limits.
constexpr Duration kTopicCheckIntervalMin = std::chrono::seconds(1);
constexpr Duration kTopicCheckIntervalMax = std::chrono::seconds(5);
constexpr std::size_t kPollBytesMax = 4U << 20U;

// Reads the topic, and starts again from the destination's position after each outage.
class ExportRun {
 public:
  ExportRun(Backend& log, ExportDestination& destination, const ExportOptions& options, Cuts* cuts,
            Timestamp* reported)
      : log_(log),
        destination_(destination),
        options_(options),
        cuts_(cuts),
        check_(log, destination, options),
        delivery_(log, destination, options, progress_),
        redrives_(log, destination, options, delivery_),
        publisher_(log, destination, options, reported) {}

  Result<ExportProgress> run() {
    Result<ExportProgress> outcome = attempt_until_done();
    publisher_.set_outcome(outcome.status());
    return outcome;
  }

 private:
  Result<ExportProgress> attempt_until_done() {
    while (!options_.stop.stop_requested()) {
      const Status status = attempt();
      // The next run continues behind a wait that the stop has ended.
      if (status.ok() ||
          (options_.stop.stop_requested() && status.error().code() == Errc::kClosed)) {
        break;
      }
      if (!is_retriable(status.error().code())) {
        return status.error();
      }
      WEIR_TRY(pause(status.error()));
    }
    return progress_;
  }

  Status attempt() {
    if (!ends_topic_id_) {
      // A misspelled topic leaves no trace in the destination.
      WEIR_TRY(log_.admin().describe_topic(options_.topic).status());
    }
    WEIR_TRY_ASSIGN(const std::optional<ExportPosition> stored, delivery_.open());
    if (stored) {
      publisher_.move_to(*stored);
    }
    check_.distrust();
    WEIR_TRY_ASSIGN(ExportPosition start, check_.resolve(stored ? stored : fresh_start_));
    if (stored) {
      WEIR_TRY(check_.warn_of_old_tombstones(start));
    }
    WEIR_TRY_ASSIGN(start.types, delivery_.choose_types());
    fresh_start_ = stored ? std::nullopt : std::optional(start);
    if (fresh_start_) {
      publisher_.move_to(start);
    }
    move_to(std::move(start));
    if (!stored) {
      WEIR_TRY(redrives_.pass_all());
    }
    const Status read = read_topic();
    // Whatever ended the reading, the records before it are kept, unless they are part of a step.
    const Status committed = delivery_.commit();
    progress_.is_complete = read.ok() && committed.ok() && has_ended();
    report_progress();
    return committed.ok() ? read : committed;
  }

  Status pause(const Error& error) {
    if (!outage_.has_begun()) {
      committed_at_pause_ = progress_.exported + progress_.rejected;
    }
    WEIR_TRY_ASSIGN(const Duration wait, outage_.next_wait(error, "export"));
    WEIR_WARN("export of {} to {} is paused, retrying in {} ms: {}", options_.topic,
              destination_.name(), wait / std::chrono::milliseconds(1), error.message());
    progress_.is_paused = true;
    publisher_.pause(error);
    report_progress();
    wait_unless_stopped(wait, options_.stop);
    return {};
  }

  // An outage is over once records are committed, or once there is nothing to commit.
  void report_progress() {
    if (progress_.is_paused && (progress_.is_complete || is_idle_ ||
                                progress_.exported + progress_.rejected > committed_at_pause_)) {
      WEIR_WARN("export of {} to {} has resumed", options_.topic, destination_.name());
      progress_.is_paused = false;
      outage_.end();
      publisher_.resume();
    }
    if (delivery_.stored()) {
      publisher_.move_to(*delivery_.stored());
    }
    is_idle_ = false;
    if (options_.on_progress) {
      options_.on_progress(progress_);
    }
  }

  void move_to(ExportPosition position) {
    const std::optional<Uuid> known = std::exchange(ends_topic_id_, position.topic_id);
    if (known != position.topic_id || position.history != delivery_.position().history) {
      note_ends();
      if (known && cuts_ != nullptr && options_.follow) {  // the cut has offsets of other records
        ends_.emplace();
        cuts_->publish(ends_);
      }
    }
    delivery_.move_to(std::move(position));
  }

  void note_ends() {
    if (options_.follow || cuts_ != nullptr) {
      return;
    }
    std::vector<Offset>& ends = ends_.emplace();
    for (std::size_t i = 0; i < check_.offsets().size(); ++i) {
      const PartitionOffsets& offsets = check_.offsets()[i];
      ends.push_back(offsets.last_stable);
      if (offsets.last_stable < offsets.high_watermark) {
        WEIR_WARN("{} has an open transaction at offset {}; this export ends there",
                  check_.partitions()[i].to_string(), offsets.last_stable.value());
      }
    }
  }

  // A partition that was added after the ends were noted is left for the next cut or export.
  Offset end_of(std::size_t partition) const {
    if (!ends_) {
      return Offset(INT64_MAX);
    }
    return partition < ends_->size() ? (*ends_)[partition] : Offset(0);
  }

  bool has_reached_end() const {
    const std::vector<ExportPosition::Partition>& partitions = delivery_.position().partitions;
    for (std::size_t i = 0; i < partitions.size(); ++i) {
      if (partitions[i].next < end_of(i)) {
        return false;
      }
    }
    return cuts_ == nullptr || !ends_ || partitions.size() >= ends_->size();
  }

  bool has_ended() const { return !options_.follow && has_reached_end(); }

  // Commits are deferred from the first record of a step to its last.
  Status commit_at_cut() {
    if (cuts_ == nullptr) {
      return {};
    }
    delivery_.defer_commits(ends_ && !has_reached_end());
    return ends_ ? delivery_.commit() : Status();
  }

  Status take_latest_cut() {
    if (Cut cut = cuts_->latest(); cut != ends_) {
      ends_ = std::move(cut);
      next_step_ = system_clock().monotonic() +
                   std::min<Duration>(destination_.commit_interval(), std::chrono::years(1));
    }
    return commit_at_cut();
  }

  // Returns the next blocks, or waits for the next step.
  Result<std::vector<RecordBlock>> poll() {
    std::vector<RecordBlock> blocks;
    if (cuts_ != nullptr && !delivery_.defers_commits()) {
      const Duration early = next_step_ - system_clock().monotonic();
      if (ends_ && early > Duration::zero()) {
        wait_unless_stopped(std::min(early, kPollWait), options_.stop);
        return blocks;
      }
      cuts_->await_other(ends_, ends_ ? kPollWait : Duration::zero());
      WEIR_TRY(take_latest_cut());
    }
    if (has_reached_end()) {
      return blocks;
    }
    for (RecordBlock& block : std::exchange(ahead_, {})) {
      const std::uint32_t partition = block.assignment;
      const bool is_due = delivery_.position().partitions[partition].next < end_of(partition);
      if (is_due) {
        source_->resume(partition);
      }
      (is_due ? blocks : ahead_).push_back(std::move(block));
    }
    if (!blocks.empty()) {
      return blocks;
    }
    return source_->poll(kPollWait);
  }

  Status open_source() {
    ahead_.clear();
    delivery_.set_growth(check_.growth());
    const ExportPosition& position = delivery_.position();
    std::vector<Offset> starts(position.partitions.size());
    std::ranges::transform(position.partitions, starts.begin(), &ExportPosition::Partition::next);
    const auto delivered = [this](PartitionId partition) {
      return delivery_.position().partitions[static_cast<std::size_t>(partition.value())].next;
    };
    WEIR_TRY_ASSIGN(source_,
                    internal::GrowthSource::open(
                        log_, options_.topic, starts,
                        {.source = {.poll_bytes_max = kPollBytesMax, .read_committed = true},
                         .known_partitions = position.grown_from,
                         .finished = delivered,
                         .warns_of_split_keys = !destination_.applies_tombstones()}));
    if (options_.follow || !ends_) {
      return {};
    }
    ends_->resize(starts.size(), Offset(0));
    const Cut wanted = ends_;
    WEIR_TRY(source_->fit_ends(*ends_));
    return cuts_ == nullptr || ends_ == wanted
               ? Status()
               : Error(Errc::kUnavailable, fmt::format("topic {} is growing", options_.topic));
  }

  void forget_passed_growth() {
    if (delivery_.position().grown_from > 0 && !source_->holds_partitions()) {
      ExportPosition position = delivery_.position();
      position.grown_from = 0;
      delivery_.move_to(std::move(position));
    }
  }

  Status read_topic() {
    if (cuts_ != nullptr) {
      ends_ = cuts_->latest();
    }
    WEIR_TRY(open_source());
    WEIR_TRY(redrives_.start(check_.growth()));
    WEIR_TRY(commit_at_cut());
    MonotonicTime checked_at = system_clock().monotonic();
    MonotonicTime active_at = checked_at;
    while (!options_.stop.stop_requested() && !has_ended()) {
      WEIR_TRY_ASSIGN(std::vector<RecordBlock> blocks, poll());
      WEIR_TRY_ASSIGN(const bool is_doubtful, needs_check(blocks));
      if (is_doubtful) {
        // The check fails, or accepts the horizon or the history and reads again.
        WEIR_TRY(check_topic({}));
        WEIR_TRY(open_source());
        continue;
      }
      const Status failure = trim(blocks);
      WEIR_TRY(delivery_.deliver(blocks));
      forget_passed_growth();
      WEIR_TRY(commit_at_cut());
      const MonotonicTime now = system_clock().monotonic();
      active_at = blocks.empty() ? active_at : now;
      if (!failure.ok() ||
          now - checked_at >= std::clamp<Duration>((now - active_at) / 4, kTopicCheckIntervalMin,
                                                   kTopicCheckIntervalMax)) {
        WEIR_TRY(check_topic(failure));
        WEIR_TRY(check_progress(now - active_at));
        checked_at = system_clock().monotonic();
      }
      WEIR_TRY(delivery_.commit_if_due());
      report_progress();
    }
    return {};
  }

  // Redriven records have commits of their own, so they wait for the end of a step. A step cannot
  // end if its topic has grown since the cut, so a later cut replaces that one.
  Status check_progress(Duration idle) {
    if (!delivery_.defers_commits()) {
      return redrives_.catch_up_if_due(check_.growth());
    }
    return options_.follow && idle >= kTopicCheckIntervalMin ? take_latest_cut() : Status();
  }

  Result<bool> needs_check(std::span<const RecordBlock> blocks) {
    if (blocks.empty()) {
      return false;
    }
    WEIR_TRY_ASSIGN(const bool has_new_history, check_.has_new_history(delivery_.position()));
    return has_new_history ? true : check_.may_lack_tombstones(delivery_.position(), blocks);
  }

  // Sets the records behind the end aside. Removes all blocks from the first failed one, whose error
  // it returns.
  Status trim(std::vector<RecordBlock>& blocks) {
    for (auto block = blocks.begin(); block != blocks.end(); ++block) {
      Status status = block->status;
      const Uuid& id = delivery_.position().topic_id;
      if (status.ok() && !block->topic_id.is_zero() && !id.is_zero() && block->topic_id != id) {
        status = Error(Errc::kUnknownTopic, fmt::format("topic {} was recreated", options_.topic));
      }
      if (!status.ok()) {
        blocks.erase(block, blocks.end());
        return status;
      }
      const Offset end = end_of(block->assignment);
      if (options_.follow ? block->next_offset > end : block->next_offset >= end) {
        if (options_.follow) {
          std::erase_if(ahead_.emplace_back(*block).records,
                        [end](const RecordView& one) { return one.offset < end; });
        }
        std::erase_if(block->records, [end](const RecordView& one) { return one.offset >= end; });
        block->next_offset = end;
        source_->pause(block->assignment);
      }
    }
    return {};
  }

  // The check explains a failed fetch better than the fetch's own error, and may repair it.
  Status check_topic(const Status& failure) {
    const ExportPosition before = delivery_.position();
    WEIR_TRY_ASSIGN(ExportPosition now, check_.resolve(before));
    if (now == before) {
      is_idle_ = failure.ok() && delivery_.is_committed();
      return failure;
    }
    WEIR_TRY(delivery_.commit());
    move_to(std::move(now));
    WEIR_TRY(commit_at_cut());
    return open_source();
  }

  Backend& log_;
  ExportDestination& destination_;
  const ExportOptions& options_;
  Cuts* const cuts_;  // null unless it runs in steps
  ExportProgress progress_;
  PositionCheck check_;
  Delivery delivery_;
  RedriveReader redrives_;
  PositionPublisher publisher_;
  std::unique_ptr<internal::GrowthSource> source_;
  // Reveals a loss while the destination has no position yet.
  std::optional<ExportPosition> fresh_start_;
  std::optional<Uuid> ends_topic_id_;
  Cut ends_;
  std::vector<RecordBlock> ahead_;  // behind the ends; their partitions are paused
  MonotonicTime next_step_{};

  Outage outage_{options_.outage_max, options_.follow, options_.retry_backoff_max};
  std::uint64_t committed_at_pause_ = 0;
  bool is_idle_ = false;
};

Status check_export_options(const ExportOptions& options) {
  const std::vector<std::string> formats = export_formats();
  for (const std::string& format : {options.key_format, options.value_format}) {
    if (std::ranges::find(formats, format) == formats.end()) {
      return Error(
          Errc::kInvalidConfig,
          fmt::format(
              "'{}' is not a key or value format; see docs/reference/export.md for the list",
              format));
    }
  }
  if (!options.topic.empty() && options.dead_letter_topic == options.topic) {
    return Error(
        Errc::kInvalidConfig,
        fmt::format("topic {} cannot be its own dead-letter topic; choose another", options.topic));
  }
  return {};
}

}  // namespace

Result<ExportProgress> run_export_in_steps(Backend& log, ExportDestination& destination,
                                           const ExportOptions& options, Cuts* cuts,
                                           Timestamp* reported) {
  WEIR_TRY(check_export_options(options));
  return ExportRun(log, destination, options, cuts, reported).run();
}

}  // namespace exporting

Result<ExportProgress> run_export(Backend& log, ExportDestination& destination,
                                  const ExportOptions& options) {
  return exporting::run_export_in_steps(log, destination, options, nullptr);
}

}  // namespace weir
