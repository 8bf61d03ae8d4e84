#include "runtime/lane/dispatcher.h"

#include <weir/runtime/assert.h>

#include <algorithm>
#include <bit>
#include <iterator>
#include <utility>

// What the dispatcher commits, what it reads back, and which gaps it lets go of.

namespace weir::internal {

namespace {

constexpr std::size_t kAttemptBytes = 5;  // an offset delta below 2^28 and a count
constexpr Duration kDemandPause = std::chrono::milliseconds(50);
constexpr int kGapGuardFactor = 10;
constexpr int kBlockedChecksPerTimeout = 10;

// True when `hash` was not in `table` (open addressing, a power of two; 0 is no entry).
bool insert_hash(std::vector<std::uint64_t>& table, std::uint64_t hash) {
  const std::size_t mask = table.size() - 1;
  for (std::size_t i = hash & mask;; i = (i + 1) & mask) {
    if (table[i] == hash + 1) {
      return false;
    }
    if (table[i] == 0) {
      table[i] = hash + 1;
      return true;
    }
  }
}

// Those with the highest counts: they are the next to be given up.
std::map<Offset, std::uint8_t> most_crashes(const std::map<Offset, std::uint8_t>& all,
                                            std::size_t count_max) {
  if (all.size() <= count_max) {
    return all;
  }
  std::vector<std::pair<Offset, std::uint8_t>> most(all.begin(), all.end());
  std::stable_sort(most.begin(), most.end(),
                   [](const auto& a, const auto& b) { return a.second > b.second; });
  return {most.begin(), most.begin() + static_cast<std::ptrdiff_t>(count_max)};
}

void list_offsets(const CommitTracker& tracker, const LaneMapLimits& limits, Offset highest,
                  LaneMap& map) {
  map.last = highest;
  tracker.for_each_unfinished([&](std::uint64_t, Offset offset, std::uint64_t) {
    if (offset > highest || !limits.lists(map.unfinished.size(), map.base, offset)) {
      map.last = std::min(highest, offset.plus(-1));
      return false;
    }
    map.unfinished.push_back(offset);
    return true;
  });
}

}  // namespace

// Everything that decides which records are one session.
std::uint16_t Dispatcher::session_maker() const {
  const unsigned nulls = options_.has_unordered_null_sessions ? kUnorderedNullSessions : 0U;
  return static_cast<std::uint16_t>(options_.extractor | nulls);
}

void Dispatcher::read_map(Partition& partition, const CommittedOffset& committed, Offset log_end) {
  const bool may_be_wide = options_.lane_map_bytes_max >= kWideLaneMapBytes;
  if (may_be_wide && options_.spills_tenants) {
    partition.mapped.widen();
  }
  Result<CommitMetadata> metadata = decode_commit_metadata(committed.metadata);
  if (!metadata.ok()) {
    ++counters_.maps_ignored;
    return;
  }
  const std::string bytes = std::exchange(metadata->lane_map, {});
  partition.crashes = std::exchange(metadata->crashes, {});
  if (log_end != kNoOffset) {
    partition.crashes.erase(partition.crashes.lower_bound(log_end), partition.crashes.end());
  }
  partition.times = std::move(metadata).value();
  if (bytes.empty()) {
    return;
  }
  Result<LaneMap> map = decode_lane_map(bytes);
  if (!map.ok() || map->base != committed.offset ||
      (map->form == LaneMap::Form::kSessions && map->extractor != session_maker())) {
    ++counters_.maps_ignored;
    return;
  }
  // Every later map has to name what this one does, even if the settings have changed.
  if (may_be_wide && !partition.mapped.limits().admit(*map)) {
    partition.mapped.widen();
  }
  partition.finished.emplace(std::move(map).value());
  if (log_end != kNoOffset) {
    partition.finished->cut(log_end);
  }
}

void Dispatcher::suspect(std::uint32_t number, const std::map<Offset, std::uint8_t>& crashes) {
  Partition& partition = partitions_[number];
  WEIR_ASSERT(is_assigned(number) && partition.tracker->next() == 0);
  for (const auto& [offset, count] : crashes) {
    if (offset < partition.acked) {
      continue;  // finished all the same
    }
    std::uint8_t& known = partition.crashes[offset];
    const std::uint8_t all =
        partition.watch != nullptr ? partition.watch->with_presumed(offset, count) : count;
    if (all > known) {
      known = all;
      partition.awaits_commit = true;
    }
  }
  if (partition.awaits_commit) {
    demand_commit(partition);
  }
}

bool Dispatcher::recall(Partition& partition, std::uint64_t seq, Delivery& delivery) {
  const Offset offset = delivery.record->offset;
  if (partition.finished.has_value()) {
    if (partition.finished->contains(offset, delivery.hash)) {
      ++counters_.replay_skipped;
      ++counters_.terminal;
      partition.tracker->done(seq);
      partition.crashes.erase(offset);
      return true;
    }
    delivery.failures = partition.finished->failures(offset);
    if (delivery.failures > 0) {
      partition.failures[seq] = delivery.failures;
    }
    if (offset > partition.finished->highest()) {
      partition.finished.reset();
    }
  }
  const auto crashed = partition.crashes.find(offset);
  delivery.crashes = crashed == partition.crashes.end() ? std::uint8_t{0} : crashed->second;
  return false;
}

void Dispatcher::list_sessions(const Partition& partition, Offset highest, LaneMap& map) {
  const std::size_t sessions_max = partition.mapped.limits().sessions;
  const std::size_t inherited =
      partition.finished.has_value() ? partition.finished->map().heads.size() : 0;
  const std::size_t most = std::min(sessions_max, partition.tracker->unfinished()) + inherited;
  seen_sessions_.assign(std::bit_ceil(4 * (most + 1)), 0);
  map.last = highest;
  partition.tracker->for_each_unfinished([&](std::uint64_t, Offset offset, std::uint64_t hash) {
    const std::uint64_t session = hash & kSessionHashMask;
    if (offset > highest || !insert_hash(seen_sessions_, session)) {
      return offset <= highest;
    }
    if (map.heads.size() == sessions_max) {
      map.last = offset.plus(-1);
      return false;
    }
    map.heads.push_back({session, offset});
    return true;
  });
}

// The partition's records are being read again, and there are more that its former owner finished:
// another crash must not forget them. Only the form that is known says it.
void Dispatcher::add_inherited(const Partition& partition, LaneMap& map) {
  const LaneMap& before = partition.finished->map();
  const Offset next = partition.tracker->fetch_next();
  std::copy_if(before.unfinished.begin(), before.unfinished.end(),
               std::back_inserter(map.unfinished),
               [&](Offset offset) { return offset >= next && offset <= map.last; });
  for (const LaneMap::Head& head : before.heads) {
    const Offset first = std::max(head.first_unfinished, next);
    if (first <= map.last && insert_hash(seen_sessions_, head.session_hash)) {
      map.heads.push_back({head.session_hash, first});
    }
  }
  std::sort(map.heads.begin(), map.heads.end(),
            [](const auto& a, const auto& b) { return a.first_unfinished < b.first_unfinished; });
}

void Dispatcher::list_attempts(const Partition& partition, std::size_t bytes_max, LaneMap& map) {
  const CommitTracker& tracker = *partition.tracker;
  // The oldest records' counts, in at most half of the space.
  const std::size_t attempts_max = std::min(kLaneMapAttemptsMax, bytes_max / 2 / kAttemptBytes);
  for (const auto& [seq, failures] : partition.failures) {
    if (map.attempts.size() < attempts_max) {
      map.attempts.push_back(
          {tracker.offset_of(seq), static_cast<std::uint8_t>(std::min<unsigned>(failures, 255))});
    }
  }
  if (partition.finished.has_value()) {
    for (const LaneMap::Attempts& entry : partition.finished->map().attempts) {
      if (entry.offset >= tracker.fetch_next() && map.attempts.size() < attempts_max) {
        map.attempts.push_back(entry);
      }
    }
  }
}

std::string Dispatcher::lane_map(const Partition& partition, std::size_t bytes_max) {
  const CommitTracker& tracker = *partition.tracker;
  const Offset base = tracker.commit_value();
  LaneMap offsets{.base = base, .last = base.plus(-1)};
  list_attempts(partition, bytes_max, offsets);
  LaneMap sessions = offsets;
  sessions.form = LaneMap::Form::kSessions;
  sessions.extractor = session_maker();
  if (partition.finished.has_value() && partition.finished->last() >= tracker.fetch_next()) {
    const bool has_offsets = partition.finished->map().form == LaneMap::Form::kOffsets;
    LaneMap& map = has_offsets ? offsets : sessions;
    if (has_offsets) {
      list_offsets(tracker, partition.mapped.limits(), partition.finished->last(), map);
    } else {
      list_sessions(partition, partition.finished->last(), map);
    }
    add_inherited(partition, map);
    return encode_lane_map({&map, 1}, bytes_max);
  }
  if (const Offset highest = tracker.highest_done(); highest >= base) {
    list_sessions(partition, highest, sessions);
    // A long list is worth its time only if the sessions are too many.
    list_offsets(tracker, sessions.last < highest ? partition.mapped.limits() : LaneMapLimits(),
                 highest, offsets);
    if (options_.lane_map_bytes_max > 0 && std::max(sessions.last, offsets.last) < highest) {
      note_overrun(partition);
    }
  } else if (offsets.attempts.empty()) {
    return {};
  }
  const LaneMap forms[] = {std::move(offsets), std::move(sessions)};
  return encode_lane_map(forms, bytes_max);
}

CommitMetadata Dispatcher::commit_metadata(Partition& partition, Offset value) {
  // Records that the log has no longer are below it at some time.
  partition.crashes.erase(partition.crashes.begin(), partition.crashes.lower_bound(value));
  CommitMetadata metadata = partition.times;
  write_claim(partition, metadata);
  std::map<Offset, std::uint8_t> crashes = std::exchange(metadata.crashes, {});
  if (partition.drops_map) {
    return metadata;
  }
  for (const auto& [offset, count] : partition.crashes) {
    crashes[offset] = std::max(crashes[offset], count);
  }
  // Before the lane map, as far as times leave room.
  metadata.crashes = most_crashes(
      crashes, std::min(kCommitCrashesMax, lane_map_room(metadata) / kCommitCrashBytesMax));
  if (options_.writes_lane_map) {
    metadata.lane_map =
        lane_map(partition, options_.lane_map_bytes_max > 0 ? options_.lane_map_bytes_max
                                                            : lane_map_room(metadata));
  }
  return metadata;
}

std::optional<PartitionCommit> Dispatcher::snapshot(std::uint32_t number) {
  Partition& partition = partitions_[number];
  if (partition.state == State::kUnassigned) {
    return std::nullopt;
  }
  const CommitTracker& tracker = *partition.tracker;
  if (tracker.version() == partition.acked_version) {
    return std::nullopt;
  }
  const Offset value = tracker.commit_value();
  WEIR_ASSERT(value <= tracker.fetch_next());
  WEIR_ASSERT(partition.acked_version < tracker.version());
  if (value < partition.acked) {
    ++counters_.commit_regressions;
    return std::nullopt;
  }
  const CommitMetadata metadata = commit_metadata(partition, value);
  PartitionCommit commit{
      .partition = number,
      .epoch = partition.epoch,
      .version = tracker.version(),
      .offset = {value, tracker.commit_epoch(), encode_commit_metadata(metadata)},
      .crashes = metadata.crashes,
      .may_have_map =
          !partition.drops_map && (options_.writes_lane_map || !metadata.crashes.empty())};
  if (value == partition.acked && commit.offset.metadata == partition.acked_metadata &&
      partition.acked_version >= partition.progress_version) {
    partition.acked_version = commit.version;
    return std::nullopt;
  }
  return commit;
}

bool Dispatcher::is_commit_due(MonotonicTime now) const {
  if (!in_flight_.empty()) {
    return false;
  }
  const bool is_time = now - last_commit_ >= options_.commit_interval;
  const bool may_be_early = now - last_commit_ >= 10 * commit_took_;
  return std::any_of(partitions_.begin(), partitions_.end(), [&](const Partition& partition) {
    if (partition.state == State::kUnassigned ||
        partition.tracker->version() == partition.acked_version) {
      return false;
    }
    // After a crash what is under way is repeated anyhow: a commit for less is not worth its cost.
    const std::uint64_t enough =
        std::max<std::uint64_t>(options_.commit_records, partition.tracker->unfinished());
    const bool frees_memory = partition.is_held && partition.newly_terminal > 0;
    const bool is_demanded = partition.demands_commit() && now >= demands_from_;
    return is_time || frees_memory || is_demanded || partition.drops_map ||
           (may_be_early && partition.newly_terminal >= enough);
  });
}

std::vector<PartitionCommit> Dispatcher::begin_commit(MonotonicTime now,
                                                      std::span<const std::uint32_t> only) {
  WEIR_ASSERT(in_flight_.empty());
  last_begun_ = now;
  for (std::uint32_t number = 0; number < partitions_.size(); ++number) {
    if (!only.empty() && std::find(only.begin(), only.end(), number) == only.end()) {
      continue;
    }
    // A claim restarts the interval only after a crash, when a commit of progress would clear the
    // window's records too early.
    const Partition& partition = partitions_[number];
    const bool is_watched = partition.watch != nullptr && partition.watch->is_active();
    if (only.empty() || !partition.awaits_claim() || is_watched) {
      last_commit_ = now;
    }
    std::optional<PartitionCommit> commit = snapshot(number);
    if (commit.has_value()) {
      partitions_[number].newly_terminal = 0;
      in_flight_.push_back(std::move(*commit));
    }
  }
  return in_flight_;
}

void Dispatcher::finish_commit(CommitResult result, Duration took) {
  commit_took_ = took;
  demands_from_ = last_begun_ + (result == CommitResult::kRetry ? took + kDemandPause : Duration{});
  for (PartitionCommit& commit : std::exchange(in_flight_, {})) {
    Partition& partition = partitions_[commit.partition];
    if (partition.epoch != commit.epoch) {
      continue;
    }
    switch (result) {
      case CommitResult::kOk:
        WEIR_ASSERT(commit.offset.offset >= partition.acked);
        partition.acked = commit.offset.offset;
        partition.acked_metadata = std::move(commit.offset.metadata);
        partition.acked_version = commit.version;
        partition.drops_map = false;
        if (!partition.demands_commit() && (partition.awaits_commit || partition.awaits_claim())) {
          partition.awaits_commit = false;
          partition.claim = partition.claim == Claim::kUnused ? Claim::kUnused : Claim::kCommitted;
          pump(commit.partition, last_begun_);
        }
        break;
      case CommitResult::kMetadataTooLarge:
        ++counters_.maps_dropped;
        partition.drops_map = true;
        break;
      case CommitResult::kRetry:
      case CommitResult::kFenced:
        break;
    }
  }
}

Duration Dispatcher::gap_timeout(const Partition& partition) const {
  const CommitTracker& tracker = *partition.tracker;
  const std::size_t done = tracker.window() - tracker.unfinished();
  const bool is_nearly_full =
      tracker.window() * 10 > options_.window_max * 9 && done * 100 >= tracker.window() * 98;
  return options_.gap_timeout * (options_.has_gap_guard && !is_nearly_full ? kGapGuardFactor : 1);
}

void Dispatcher::note_skip(const Completion& completion, std::uint64_t seq, MonotonicTime now) {
  Partition& partition = partitions_[completion.partition];
  const Offset offset = partition.tracker->offset_of(seq);
  ++counters_.gaps_skipped;
  gaps_.push_back({completion.partition, offset,
                   partition.stuck == seq ? now - partition.stuck_since : Duration{},
                   held_records().find(completion.partition, offset).session.to_owned()});
  if (!completion.releases) {
    partition.blocked.push_back({partition.tracker->session_of(seq), completion.seq, now, now});
  }
}

// Timing these records one after another would never catch up with an active session. Each gets the
// timeout from when it was fetched, or from the first skip, after which the handler may yet return.
void Dispatcher::skip_blocked(std::uint32_t number, Blocked& blocked, MonotonicTime now) {
  const Partition& partition = partitions_[number];
  const CommitTracker& tracker = *partition.tracker;
  const MonotonicTime cutoff = now - gap_timeout(partition);
  if (blocked.since >= cutoff ||
      now - blocked.asked_at < options_.gap_timeout / kBlockedChecksPerTimeout) {
    return;
  }
  blocked.asked_at = now;
  std::uint64_t end = tracker.base();  // becomes the first record that is not overdue
  for (std::uint64_t high = tracker.next(); end < high;) {
    const std::uint64_t middle = end + (high - end) / 2;
    if (tracker.accepted_at(middle) < cutoff) {
      end = middle + 1;
    } else {
      high = middle;
    }
  }
  send_command({.kind = ShardCommand::Kind::kSkipBlocked,
                .partition = number,
                .epoch = partition.epoch,
                .seq = static_cast<std::uint32_t>(end),
                .id = blocked.session_hash});
}

// Only the first unfinished record is timed, so an outage costs a partition one record per timeout.
void Dispatcher::check_gaps(MonotonicTime now) {
  if (options_.gap_timeout == Duration::zero()) {
    return;
  }
  for (std::uint32_t number = 0; number < partitions_.size(); ++number) {
    Partition& partition = partitions_[number];
    if (partition.state != State::kOpen || partition.tracker->empty()) {
      continue;
    }
    for (Blocked& blocked : partition.blocked) {
      skip_blocked(number, blocked, now);
    }
    const std::uint64_t first = partition.tracker->base();
    if (std::exchange(partition.stuck, first) != first) {
      partition.stuck_since = now;
    }
    // Asked for again when the first time came to nothing (no skip while no letter is written).
    const bool is_asked =
        first == partition.skipping && now - partition.skipping_since <= options_.gap_timeout;
    if (is_asked || now - partition.stuck_since <= gap_timeout(partition)) {
      continue;
    }
    partition.skipping = first;
    partition.skipping_since = now;
    send_command({.kind = ShardCommand::Kind::kSkip,
                  .partition = number,
                  .epoch = partition.epoch,
                  .seq = static_cast<std::uint32_t>(first),
                  .is_guarded = options_.has_gap_guard});
  }
}

std::vector<CommitTracker::Unfinished> Dispatcher::stuck(std::uint32_t partition,
                                                         std::size_t count) const {
  return is_assigned(partition) ? partitions_[partition].tracker->stuck(count)
                                : std::vector<CommitTracker::Unfinished>();
}

}  // namespace weir::internal
