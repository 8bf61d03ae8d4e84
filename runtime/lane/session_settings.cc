#include "runtime/lane/hand_over_time.h"

#include <weir/runtime/session_settings.h>

#include <array>
#include <charconv>
#include <functional>
#include <span>
#include <string>
#include <utility>

namespace weir {

namespace {

// The settings as they are written: milliseconds, per cent, words.
struct SessionSettings {
  std::int64_t workers = 1;
  std::int64_t workers_max = 0;
  std::string null_session = "ordered";
  std::int64_t backoff_base_ms = 50;
  std::int64_t backoff_multiplier = 2;
  std::int64_t backoff_max_ms = 30'000;
  std::int64_t jitter_percent = 20;
  std::int64_t attempts_max = 15;
  std::int64_t elapsed_max_ms = 120'000;
  std::int64_t outage_max_ms = -1;
  std::string on_exhausted = "dlq";
  std::int64_t crashes_max = 3;
  std::int64_t lane_records = 1'024;
  std::int64_t backoff_records = 131'072;
  std::int64_t stash_high = 2'048;
  std::int64_t stash_low = 512;
  std::int64_t window = 1 << 22;
  std::string hot = "auto";
  std::int64_t spilled_records = 1 << 22;
  std::int64_t buffer_bytes = 256 << 20;
  std::int64_t lanes = 1'000'000;
  std::int64_t running = 1'024;
  std::int64_t quarantine_sessions = 10'000;
  std::int64_t lane_idle_ms = 30'000;
  std::int64_t handler_timeout_ms = 0;
  std::int64_t commit_interval_ms = 1'000;
  std::int64_t commit_records = 10'000;
  std::string commit_metadata = "map";
  std::int64_t gap_timeout_ms = 0;
  bool gap_guard = true;
  std::int64_t drain_max_ms = 600'000;
  std::int64_t state_ttl_ms = 0;
  std::int64_t wait_max_ms = 86'400'000;
  std::string rate_max = "0";
  std::string tenant_rate_max = "0";
  std::int64_t batch_records = 0;
  std::int64_t batch_wait_ms = 0;
};

using Member = Property<SessionSettings>;
constexpr std::int64_t kMsMax = std::int64_t{365} * 24 * 3'600 * 1'000;
constexpr std::int64_t kCountMax = 1 << 30;

const std::array kProperties{
    Member{.name = "session.workers",
           .member = &SessionSettings::workers,
           .min = 1,
           .max = 4'096,
           .one_of = {},
           .doc = "Number of worker threads that run handlers."},
    Member{.name = "session.workers.max",
           .member = &SessionSettings::workers_max,
           .min = 0,
           .max = 4'096,
           .one_of = {},
           .doc = "Number of threads to which the pool grows while handlers block; idle threads "
                  "exit again. 0: the pool stays at session.workers."},
    Member{.name = "session.rate.max",
           .member = &SessionSettings::rate_max,
           .one_of = {},
           .doc = "Maximum calls of the handler per second in one instance, such as 200 or 0.5; 0: "
                  "unlimited."},
    Member{.name = "session.tenant.rate.max",
           .member = &SessionSettings::tenant_rate_max,
           .one_of = {},
           .doc = "Maximum calls per second for each session, or for each tenant if the program "
                  "sets tenant_of; 0: unlimited."},
    Member{.name = "session.batch.records.max",
           .member = &SessionSettings::batch_records,
           .min = 0,
           .max = 10'000,
           .one_of = {},
           .doc = "Maximum records in one call of a handler that takes batches. 0: 100 in lanes, "
                  "and 1 in a session processor."},
    Member{
        .name = "session.batch.wait.ms",
        .member = &SessionSettings::batch_wait_ms,
        .min = 0,
        .max = kMsMax,
        .one_of = {},
        .doc =
            "Time for which the first record of an idle session waits for the rest of its batch."},
    Member{.name = "session.null.session",
           .member = &SessionSettings::null_session,
           .one_of = "ordered,unordered",
           .doc = "Whether records without a key form one session per partition or are unordered."},
    Member{.name = "session.retry.backoff.base.ms",
           .member = &SessionSettings::backoff_base_ms,
           .min = 0,
           .max = kMsMax,
           .one_of = {},
           .doc = "Backoff before the first retry."},
    Member{.name = "session.retry.backoff.multiplier",
           .member = &SessionSettings::backoff_multiplier,
           .min = 1,
           .max = 100,
           .one_of = {},
           .doc = "Factor by which the backoff grows with each retry."},
    Member{.name = "session.retry.backoff.max.ms",
           .member = &SessionSettings::backoff_max_ms,
           .min = 0,
           .max = kMsMax,
           .one_of = {},
           .doc = "Maximum backoff."},
    Member{.name = "session.retry.jitter.percent",
           .member = &SessionSettings::jitter_percent,
           .min = 0,
           .max = 100,
           .one_of = {},
           .doc = "Random variation of the backoff, in either direction."},
    Member{.name = "session.retry.max.attempts",
           .member = &SessionSettings::attempts_max,
           .min = 0,
           .max = 65'535,
           .one_of = {},
           .doc = "Maximum attempts per record, including the first; 0: unlimited."},
    Member{.name = "session.retry.max.elapsed.ms",
           .member = &SessionSettings::elapsed_max_ms,
           .min = 0,
           .max = kMsMax,
           .one_of = {},
           .doc = "Maximum time from a record's first failure to its last attempt; 0: unlimited."},
    Member{.name = "session.retry.outage.max.ms",
           .member = &SessionSettings::outage_max_ms,
           .min = -1,
           .max = kMsMax,
           .one_of = {},
           .doc = "Maximum time for which a record's failures do not count while nearly all "
                  "attempts of many sessions fail. -1: one hour, or 0 if a retry limit is set or "
                  "session.on.exhausted is stop."},
    Member{.name = "session.retry.wait.max.ms",
           .member = &SessionSettings::wait_max_ms,
           .min = 0,
           .max = kMsMax,
           .one_of = {},
           .doc = "Time from a record's first failure during which a retry with a minimum delay "
                  "does not count toward the retry limits."},
    Member{.name = "session.on.exhausted",
           .member = &SessionSettings::on_exhausted,
           .one_of = "dlq,block,stop,drop,quarantine",
           .doc = "Action when a record's retries are exhausted."},
    Member{.name = "session.crashes.max",
           .member = &SessionSettings::crashes_max,
           .min = 0,
           .max = 255,
           .one_of = {},
           .doc = "Process crashes during one record after which session.on.exhausted applies; 0: "
                  "unlimited."},
    Member{
        .name = "session.lane.records.max",
        .member = &SessionSettings::lane_records,
        .min = 1,
        .max = kCountMax,
        .one_of = {},
        .doc = "Maximum records queued in a lane; further records wait in the partition's stash."},
    Member{.name = "session.backoff.records.max",
           .member = &SessionSettings::backoff_records,
           .min = 0,
           .max = kCountMax,
           .one_of = {},
           .doc = "Additional records that failing or slow sessions may queue, so that other "
                  "sessions continue."},
    Member{.name = "session.stash.records.high",
           .member = &SessionSettings::stash_high,
           .min = 1,
           .max = kCountMax,
           .one_of = {},
           .doc = "Number of stashed records at which a partition pauses."},
    Member{.name = "session.stash.records.low",
           .member = &SessionSettings::stash_low,
           .min = 0,
           .max = kCountMax,
           .one_of = {},
           .doc = "Number of stashed records at which a paused partition resumes."},
    Member{.name = "session.window.records.max",
           .member = &SessionSettings::window,
           .min = 1,
           .max = kCountMax,
           .one_of = {},
           .doc = "Number of records, counted from the first unfinished one, at which a partition "
                  "pauses."},
    Member{.name = "session.hot",
           .member = &SessionSettings::hot,
           .one_of = "auto,pause,spill",
           .doc = "Action when a session exceeds its buffer. pause: pause the partition; spill: "
                  "reread the session's records later while other sessions continue; "
                  "auto: spill if the session delays others."},
    Member{.name = "session.spilled.records.max",
           .member = &SessionSettings::spilled_records,
           .min = 1,
           .max = kCountMax,
           .one_of = {},
           .doc = "Number of spilled records of hot sessions at which their partitions pause."},
    Member{.name = "session.buffer.bytes.max",
           .member = &SessionSettings::buffer_bytes,
           .min = 1 << 20,
           .one_of = {},
           .doc = "Maximum fetched bytes held in memory."},
    Member{.name = "session.lanes.max",
           .member = &SessionSettings::lanes,
           .min = 1,
           .max = kCountMax,
           .one_of = {},
           .doc = "Maximum number of lanes; idle lanes are evicted first."},
    Member{.name = "session.in.flight.max",
           .member = &SessionSettings::running,
           .min = 1,
           .max = kCountMax,
           .one_of = {},
           .doc = "Maximum concurrent attempts per worker."},
    Member{.name = "session.quarantine.max.sessions",
           .member = &SessionSettings::quarantine_sessions,
           .min = 0,
           .max = kCountMax,
           .one_of = {},
           .doc = "Maximum quarantined sessions; above it, session.on.exhausted acts as dlq."},
    Member{.name = "session.lane.idle.ms",
           .member = &SessionSettings::lane_idle_ms,
           .min = 0,
           .max = kMsMax,
           .one_of = {},
           .doc = "Time after which an idle lane is evicted."},
    Member{.name = "session.handler.timeout.ms",
           .member = &SessionSettings::handler_timeout_ms,
           .min = 0,
           .max = kMsMax,
           .one_of = {},
           .doc = "An attempt is asked to stop after this time; 0: never."},
    Member{.name = "session.commit.interval.ms",
           .member = &SessionSettings::commit_interval_ms,
           .min = 1,
           .max = kMsMax,
           .one_of = {},
           .doc = "Time between commits."},
    Member{.name = "session.commit.records.max",
           .member = &SessionSettings::commit_records,
           .min = 1,
           .one_of = {},
           .doc = "Number of finished records that triggers an early commit."},
    Member{.name = "session.commit.metadata",
           .member = &SessionSettings::commit_metadata,
           .one_of = "map,none",
           .doc = "map: a commit lists the finished records after its offset, so they are not "
                  "reprocessed."},
    Member{.name = "session.gap.timeout.ms",
           .member = &SessionSettings::gap_timeout_ms,
           .min = 0,
           .max = kMsMax,
           .one_of = {},
           .doc = "Time after which a record that holds back its partition's offset is "
                  "dead-lettered and skipped, subject to session.gap.guard; 0: never."},
    Member{.name = "session.gap.guard",
           .member = &SessionSettings::gap_guard,
           .one_of = {},
           .doc = "Skip a stuck record only if nearly all others finish and the offset window is "
                  "nearly full, or after ten times the timeout."},
    Member{.name = "session.rebalance.drain.max.ms",
           .member = &SessionSettings::drain_max_ms,
           .min = 0,
           .max = kMsMax,
           .one_of = {},
           .doc = "How long a rebalance or a shutdown keeps a partition for its running handlers. "
                  "After that, the next owner may run a session concurrently."},
    Member{.name = "session.state.ttl.ms",
           .member = &SessionSettings::state_ttl_ms,
           .min = 0,
           .max = 100 * kMsMax,
           .one_of = {},
           .doc = "Time after which a state value that no attempt has read or written is deleted; "
                  "0 keeps it."},
};

OnExhausted exhausted_policy(const std::string& word) {
  return word == "block"        ? OnExhausted::kBlock
         : word == "stop"       ? OnExhausted::kStop
         : word == "drop"       ? OnExhausted::kDrop
         : word == "quarantine" ? OnExhausted::kQuarantine
                                : OnExhausted::kDeadLetter;
}

HotSession hot_policy(const std::string& word) {
  return word == "spill"   ? HotSession::kSpill
         : word == "pause" ? HotSession::kPause
                           : HotSession::kAuto;
}

// Negative if it is no number, which check_session_options() refuses.
double rate_of_text(const std::string& text) {
  double rate = -1;
  const char* const end = text.data() + text.size();
  return std::from_chars(text.data(), end, rate).ptr == end ? rate : -1;
}

bool is_rate(double rate) {
  return rate == 0 || (rate >= 1e-6 && rate <= 1e9);
}

Duration ms(std::int64_t count) {
  return std::chrono::milliseconds(count);
}

std::uint32_t count(std::int64_t value) {
  return static_cast<std::uint32_t>(value);
}

// Every entry of kProperties needs one call of `set`.
void set_given(const std::map<std::string, std::string>& given, const SessionSettings& settings,
               SessionOptions& options) {
  using S = SessionSettings;
  std::size_t applied = 0;
  const auto set = [&](auto member, auto& option, auto convert) {
    for (const Member& property : kProperties) {
      if (property.member == decltype(Member::member)(member) &&
          given.contains(std::string(property.name))) {
        option = convert(settings.*member);
        ++applied;
      }
    }
  };
  const auto wide = [](std::int64_t value) { return static_cast<std::uint64_t>(value); };
  const auto real = [](std::int64_t value) { return static_cast<double>(value); };
  const auto choice = [](std::string_view word, auto chosen, auto other) {
    return [=](const std::string& value) { return value == word ? chosen : other; };
  };
  RetryPolicy& retry = options.retry;
  set(&S::workers, options.workers, count);
  set(&S::workers_max, options.workers_max, count);
  set(&S::backoff_base_ms, retry.backoff_base, ms);
  set(&S::backoff_multiplier, retry.backoff_multiplier, real);
  set(&S::backoff_max_ms, retry.backoff_max, ms);
  set(&S::jitter_percent, retry.jitter, [&](std::int64_t value) { return real(value) / 100; });
  set(&S::attempts_max, retry.attempts_max, count);
  set(&S::elapsed_max_ms, retry.elapsed_max, ms);
  set(&S::on_exhausted, retry.on_exhausted, exhausted_policy);
  set(&S::outage_max_ms, retry.outage_max,
      [](std::int64_t value) { return value < 0 ? std::nullopt : std::optional(ms(value)); });
  set(&S::crashes_max, options.crashes_max, count);
  set(&S::null_session, options.has_unordered_null_sessions, choice("unordered", true, false));
  set(&S::lane_records, options.lane_records_max, count);
  set(&S::backoff_records, options.backoff_records_max, count);
  set(&S::stash_high, options.stash_records_high, count);
  set(&S::stash_low, options.stash_records_low, count);
  set(&S::window, options.window_records_max, count);
  set(&S::hot, options.hot, hot_policy);
  set(&S::spilled_records, options.spilled_records_max, count);
  set(&S::buffer_bytes, options.buffer_bytes_max, wide);
  set(&S::lanes, options.lanes_max, count);
  set(&S::running, options.running_max, count);
  set(&S::quarantine_sessions, options.quarantine_sessions_max, count);
  set(&S::lane_idle_ms, options.lane_idle, ms);
  set(&S::handler_timeout_ms, options.handler_timeout, ms);
  set(&S::commit_interval_ms, options.commit_interval, ms);
  set(&S::commit_records, options.commit_records_max, wide);
  set(&S::commit_metadata, options.writes_lane_map, choice("map", true, false));
  set(&S::gap_timeout_ms, options.gap_timeout, ms);
  set(&S::gap_guard, options.has_gap_guard, std::identity());
  set(&S::drain_max_ms, options.drain_max, ms);
  set(&S::state_ttl_ms, options.state_ttl, ms);
  set(&S::wait_max_ms, retry.wait_max, ms);
  set(&S::rate_max, options.rate_max, rate_of_text);
  set(&S::tenant_rate_max, options.tenant_rate_max, rate_of_text);
  set(&S::batch_records, options.batch_records_max, count);
  set(&S::batch_wait_ms, options.batch_wait, ms);
  WEIR_ASSERT(applied == given.size());
}

}  // namespace

Status apply_session_settings(const std::map<std::string, std::string>& given,
                              SessionOptions& options) {
  const std::span<const Member> properties(kProperties);
  WEIR_TRY_ASSIGN(const SessionSettings settings,
                  parse_settings("sessions", properties, given, SessionSettings{}));
  set_given(given, settings, options);
  // A limit that is given is kept, even if it equals the default.
  if (given.contains("session.retry.max.attempts") ||
      given.contains("session.retry.max.elapsed.ms")) {
    options.retry.outage_max = options.retry.outage_max.value_or(Duration::zero());
  }
  return {};
}

Result<SessionOptions> parse_session_options(const std::map<std::string, std::string>& given) {
  SessionOptions options;
  WEIR_TRY(apply_session_settings(given, options));
  WEIR_TRY(check_session_options(options));
  return options;
}

Status check_session_options(const SessionOptions& options) {
  const RetryPolicy& retry = options.retry;
  const struct {
    bool holds;
    const char* rule;
  } rules[] = {
      {options.workers >= 1 && options.workers <= 4'096, "session.workers must be 1 to 4096"},
      {options.workers_max == 0 ||
           (options.workers_max >= options.workers && options.workers_max <= 4'096),
       "session.workers.max must be 0, or from session.workers to 4096"},
      {options.state_ttl >= Duration::zero(), "session.state.ttl.ms must not be negative"},
      {options.worker_idle >= Duration::zero(), "worker_idle must not be negative"},
      {options.lane_records_max >= 1, "session.lane.records.max must be at least 1"},
      {options.stash_records_low < options.stash_records_high,
       "session.stash.records.low must be below session.stash.records.high"},
      {options.window_records_max >= 1 && options.window_records_max < 1U << 31U,
       "session.window.records.max must be 1 to 2^31 - 1"},
      {options.spilled_records_max >= 1, "session.spilled.records.max must be at least 1"},
      {options.buffer_bytes_max >= 1, "session.buffer.bytes.max must be at least 1"},
      {options.running_max >= 1, "session.in.flight.max must be at least 1"},
      {options.lanes_max >= 1, "session.lanes.max must be at least 1"},
      {options.quarantine_sessions_max < options.lanes_max,
       "session.quarantine.max.sessions must be below session.lanes.max"},
      {options.commit_interval > Duration::zero(), "session.commit.interval.ms must be above 0"},
      {options.commit_records_max >= 1, "session.commit.records.max must be at least 1"},
      {options.lane_idle >= Duration::zero() && options.handler_timeout >= Duration::zero() &&
           options.gap_timeout >= Duration::zero() && options.drain_max >= Duration::zero(),
       "session.lane.idle.ms, session.handler.timeout.ms, session.gap.timeout.ms and "
       "session.rebalance.drain.max.ms must not be negative"},
      {retry.backoff_base >= Duration::zero() && retry.backoff_max >= Duration::zero() &&
           retry.elapsed_max >= Duration::zero(),
       "session.retry.backoff.base.ms, session.retry.backoff.max.ms and "
       "session.retry.max.elapsed.ms must not be negative"},
      {retry.outage_wait() >= Duration::zero(), "outage_max must not be negative"},
      {retry.backoff_multiplier >= 1 && retry.backoff_multiplier <= 100,
       "session.retry.backoff.multiplier must be 1 to 100"},
      {retry.jitter >= 0 && retry.jitter <= 1, "session.retry.jitter.percent must be 0 to 100"},
      {retry.attempts_max <= 65'535, "session.retry.max.attempts must be at most 65535"},
      {options.crashes_max <= 255, "session.crashes.max must be at most 255"},
      {retry.wait_max >= Duration::zero(), "session.retry.wait.max.ms must not be negative"},
      {is_rate(options.rate_max),
       "session.rate.max must be 0, or a number of calls per second from 0.000001 to 1e9"},
      {is_rate(options.tenant_rate_max),
       "session.tenant.rate.max must be 0, or a number of calls per second from 0.000001 to 1e9"},
      {options.batch_records_max <= 10'000, "session.batch.records.max must be at most 10000"},
      {options.batch_wait >= Duration::zero() && options.batch_wait <= ms(kMsMax),
       "session.batch.wait.ms must be from 0 to a year"},
      {options.batch_records_max <= 1 || options.gap_timeout == Duration::zero(),
       "session.gap.timeout.ms cannot tell which record of a batch is stuck, so use "
       "session.handler.timeout.ms with batches"},
      {options.batch_records_max <= 1 || options.crashes_max != 1,
       "session.crashes.max must not be 1 with batches, because only a second crash tells which "
       "record causes it"},
  };
  std::string broken;
  for (const auto& [holds, rule] : rules) {
    if (!holds) {
      broken.append(broken.empty() ? "" : "; ").append(rule);
    }
  }
  return broken.empty() ? Status() : Status(Error(Errc::kInvalidConfig, std::move(broken)));
}

Duration session_hand_over_max(const SessionOptions& options) {
  return internal::hand_over_with(std::min(options.drain_max, internal::kHandOverMax));
}

std::vector<SettingDescription> describe_session_options() {
  return describe_settings(std::span<const Member>(kProperties));
}

}  // namespace weir
