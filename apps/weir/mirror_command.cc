#include "apps/lib/cli/bell.h"
#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/cli/json_text.h"
#include "apps/lib/cli/log_wait.h"
#include "apps/lib/cli/progress.h"
#include "apps/lib/cli/properties_file.h"
#include "apps/lib/cli/stop_signal.h"
#include "apps/lib/input/iso_time.h"
#include "apps/lib/report/json_values.h"
#include "apps/weir/mirror_reporter.h"
#include "apps/weir/mirror_selection.h"
#include "apps/weir/topic_mirror.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <set>

namespace weir::cli {
namespace {

constexpr Duration kMirrorWait = std::chrono::milliseconds(100);
constexpr Duration kMirrorRefreshInterval = std::chrono::seconds(2);
constexpr Duration kIdleMirrorRefreshInterval =
    std::chrono::seconds(10);  // after that long without records
// A follower exits with the error when a topic has failed for this long.
constexpr Duration kMirrorRetryMax = std::chrono::minutes(15);

Error mirror_error(const std::string& topic, const Error& error) {
  const char* advice = "";
  if (error.code() == Errc::kFenced || error.code() == Errc::kInvalidProducerEpoch) {
    advice = "; unless another mirror has taken over, run the command again to resume";
  } else if (is_retriable(error.code()) || error.code() == Errc::kInvalidTxnState) {
    advice = "; run the command again to resume";
  }
  return {error.code(),
          fmt::format("cannot mirror topic {}: {}{}", topic, error.message(), advice)};
}

// A transaction that times out is fenced in the same way as one that another mirror replaced.
bool was_aborted_by_outage(const Error& error, Duration elapsed) {
  return error.code() == Errc::kInvalidTxnState ||
         (error.code() == Errc::kFenced && elapsed >= SinkOptions().transaction_timeout);
}

// Runs the mirrors of one command: one after another, or in turns when following.
// Threading: confined to its owner; other threads only request the stop and read copied_.
class MirrorRun {
 public:
  MirrorRun(const CommonOptions& common, const MirrorContext& context, MirrorSelection& selection)
      : common_(common), context_(context), selection_(selection) {}

  Status execute(const std::set<std::string>& topics) {
    const StopSignal signal([this] {
      stop_ = true;
      bell_.ring();
    });
    add(topics);
    Status done = copy_all();
    for (auto& [topic, copy] : copies_) {
      const bool was_open = copy.mirror != nullptr;
      const Status closed = close(copy);
      if (done.ok() && !closed.ok()) {
        done = mirror_error(topic, closed.error());
      }
      // Otherwise the target is unavailable, or another mirror reports. Silence is a finding too.
      if (was_open && closed.ok()) {
        copy.reporter.report(
            context_, topic,
            done.ok() ? MirrorReporter::State::kStopped : MirrorReporter::State::kFailed,
            done.ok() ? std::string() : done.error().message());
      }
    }
    if (!done.ok()) {
      return copies_.size() > 1 ? summarize_failure(done.error()) : done;
    }
    print_totals();
    const auto is_complete = [](const auto& entry) { return entry.second.is_complete; };
    if (!context_.options.follow && !std::ranges::all_of(copies_, is_complete)) {
      return Error(Errc::kClosed, "stopped before the end; run the command again to resume");
    }
    return {};
  }

 private:
  struct Copy {
    std::unique_ptr<TopicMirror> mirror;
    std::uint64_t records = 0;
    std::int64_t total_records = 0;
    bool is_complete = false;
    MonotonicTime refresh_at{};  // also when a failed mirror is reopened
    MonotonicTime copied_at = system_clock().monotonic();
    std::optional<MonotonicTime> failing_since;
    MirrorReporter reporter;
  };

  void add(const std::set<std::string>& topics) {
    for (const std::string& topic : topics) {
      copies_.try_emplace(topic);
    }
  }

  static Status close(Copy& copy) {
    const std::unique_ptr<TopicMirror> closing = std::move(copy.mirror);
    return closing ? closing->close() : Status();
  }

  Status copy_all() {
    const Progress progress(common_, counted("records", [this] { return copied_.load(); }));
    if (context_.options.follow) {
      return follow_all();
    }
    Status first_failure;
    for (auto& [topic, copy] : copies_) {
      const Status copied = copy_to_end(topic, copy);
      if (copied.ok()) {
        continue;
      }
      close(copy).ignore("the error of the copy is reported");
      copy.is_complete = false;
      const Error error = mirror_error(topic, copied.error());
      if (first_failure.ok()) {
        first_failure = error;
      } else {
        report(kProgram, error);
      }
      if (exit_code(error) == kTimedOut) {
        break;  // every other topic would wait for the same outage
      }
    }
    return first_failure;
  }

  // Prints what was copied, and adds to the error what was not.
  Error summarize_failure(const Error& error) {
    std::vector<std::string> incomplete;
    for (const auto& [topic, copy] : copies_) {
      if (!copy.is_complete) {
        incomplete.push_back(topic);
      }
    }
    std::erase_if(copies_, [](const auto& entry) {
      return !entry.second.is_complete && entry.second.records == 0;
    });
    print_totals();
    if (context_.options.follow || incomplete.empty()) {
      return error;
    }
    return {error.code(), fmt::format("{} (incomplete topics: {})", error.message(),
                                      fmt::join(incomplete, ", "))};
  }

  Status copy_to_end(const std::string& topic, Copy& copy) {
    while (!stop_ && !copy.is_complete) {
      WEIR_TRY(step(topic, copy, kMirrorWait));
    }
    return close(copy);
  }

  Status step(const std::string& topic, Copy& copy, Duration timeout) {
    if (!copy.mirror) {
      WEIR_TRY_ASSIGN(copy.mirror, TopicMirror::open(context_, topic));
      timeout = Duration::zero();  // there may be nothing to copy
    }
    WEIR_TRY_ASSIGN(const std::uint64_t records, copy.mirror->step(timeout));
    copied_ += records;
    copy.records += records;
    copy.total_records = copy.mirror->total_records();
    copy.is_complete = copy.mirror->is_caught_up();
    return {};
  }

  Status follow_all() {
    while (!stop_) {
      const MonotonicTime next_round = system_clock().monotonic() + kMirrorWait;
      const std::uint64_t before = copied_;
      bool is_lagging = false;
      for (auto& [topic, copy] : copies_) {
        if (const Status copied = follow_one(topic, copy); !copied.ok()) {
          WEIR_TRY(schedule_retry(topic, copy, copied.error()));
        }
        is_lagging = is_lagging || !copy.is_complete;
      }
      WEIR_TRY(discover_topics());
      if (!is_lagging || copied_ == before) {  // limits the rate of transactions
        bell_.wait(std::max<Duration>(next_round - system_clock().monotonic(), Duration::zero()));
      }
    }
    return {};
  }

  Status follow_one(const std::string& topic, Copy& copy) {
    const MonotonicTime now = system_clock().monotonic();
    const bool is_due = now >= copy.refresh_at;
    if (stop_ || (!copy.mirror && !is_due)) {
      return {};
    }
    const bool is_idle = now - copy.copied_at >= kIdleMirrorRefreshInterval;
    Status stepped;
    if (copy.mirror && is_due) {
      copy.refresh_at = now + (is_idle ? kIdleMirrorRefreshInterval : kMirrorRefreshInterval);
      stepped = copy.mirror->refresh();
    }
    const std::uint64_t before = copy.records;
    if (stepped.ok()) {
      stepped = step(topic, copy, Duration::zero());
    }
    if (!stepped.ok() && was_aborted_by_outage(stepped.error(), system_clock().monotonic() - now)) {
      return Error(Errc::kTimedOut, stepped.error().message());
    }
    WEIR_TRY(std::move(stepped));
    copy.reporter.report(context_, topic, MirrorReporter::State::kRunning);
    if (copy.records > before) {
      copy.copied_at = now;
      copy.refresh_at = is_idle ? now : copy.refresh_at;
    }
    if (copy.is_complete || copy.records > before) {
      copy.failing_since.reset();
    }
    return {};
  }

  Status schedule_retry(const std::string& topic, Copy& copy, const Error& error) const {
    const MonotonicTime now = system_clock().monotonic();
    // Reopening either skips deleted records or reports exactly which were lost.
    const bool was_overtaken =
        copy.mirror && error.code() == Errc::kOffsetOutOfRange && !copy.mirror->missed_tombstones();
    if ((!is_retriable(error.code()) && !was_overtaken) ||
        now - copy.failing_since.value_or(now) > kMirrorRetryMax) {
      return mirror_error(topic, error);
    }
    if (!copy.failing_since && !common_.quiet) {
      say("{}: warning: retrying topic {}: {}\n", kProgram, topic, error.message());
    }
    close(copy).ignore("the next mirror resumes from the last committed position");
    copy.failing_since = copy.failing_since.value_or(now);
    copy.refresh_at = now + kMirrorRefreshInterval;
    copy.is_complete = false;
    return {};
  }

  Status discover_topics() {
    if (stop_ || system_clock().monotonic() < discover_at_ ||
        std::ranges::none_of(context_.options.topics, is_topic_pattern)) {
      return {};
    }
    const auto topics = selection_.select(context_.source.admin());
    discover_at_ = system_clock().monotonic() + kMirrorRefreshInterval;
    if (!topics.ok()) {
      return is_retriable(topics.error().code()) && !copies_.empty() ? Status() : topics.status();
    }
    add(*topics);
    return {};
  }

  void print_totals() const {
    Output out;
    for (const auto& [topic, copy] : copies_) {
      const std::string target = context_.target_name(topic);
      if (common_.format == Format::kJson) {
        out.line(report::json_text({{"topic", topic},
                                    {"to", target},
                                    {"records", copy.records},
                                    {"totalRecords", copy.total_records},
                                    {"complete", copy.is_complete}}));
      } else {
        out.line(fmt::format("Copied {} from {} to {} ({} in total).",
                             count_with_noun(copy.records, "record"), topic, target,
                             copy.total_records));
      }
    }
  }

  const CommonOptions& common_;
  const MirrorContext& context_;
  MirrorSelection& selection_;
  std::map<std::string, Copy> copies_;
  MonotonicTime discover_at_{};
  std::atomic<std::uint64_t> copied_{0};
  Bell bell_;
  std::atomic<bool> stop_{false};
};

bool is_same_log(const LogLocation& a, const LogLocation& b) {
  std::error_code missing;
  return a.is_cluster() == b.is_cluster() &&
         (a.name() == b.name() ||
          (!a.is_cluster() && std::filesystem::equivalent(a.data, b.data, missing)));
}

// Empty if it is unknown. A directory has the id that its server reports.
std::string cluster_id_of(const LogHandle& log, const LogLocation& location) {
  if (location.is_cluster() || !log.cluster_id().empty()) {
    return log.cluster_id();
  }
  auto properties = read_properties_file(location.data + "/log/meta.properties");
  return properties.ok() ? (*properties)["cluster.id"] : std::string();
}

Status check_mirror_names(const MirrorOptions& options, const LogLocation& from,
                          const LogLocation& to) {
  if (!options.to_topic.empty() &&
      (options.topics.size() > 1 || is_topic_pattern(options.topics.front()))) {
    return Error(Errc::kInvalidArgument,
                 "--to-topic requires a single topic name; mirror each topic separately");
  }
  if (!is_utf8(options.key_delimiter)) {
    return Error(Errc::kInvalidArgument, "--key-delimiter must be valid UTF-8");
  }
  if (is_same_log(from, to) &&
      (options.to_topic.empty() || options.to_topic == options.topics.front())) {
    return Error(
        Errc::kInvalidArgument,
        fmt::format(
            "{} is both the source and the target; specify --from-data, --from-bootstrap-server, "
            "--to-data, --to-bootstrap-server or another --to-topic",
            from.name()));
  }
  return {};
}

// The arguments and the source are checked before the target is created.
Status run_mirror(const CommonOptions& common, const MirrorOptions& options) {
  const LogLocation& from = options.from.name().empty() ? common : options.from;
  const LogLocation& to = options.to.name().empty() ? common : options.to;
  WEIR_TRY(check_mirror_names(options, from, to));
  WEIR_TRY_ASSIGN(const TopicConfig config, parse_pairs(options.config));
  WEIR_TRY_ASSIGN(
      const Compression compression,
      parse_compression("mirror", {{"compression.type", options.compression.value_or("none")}}));
  std::optional<Timestamp> from_time;
  if (options.from_time) {
    WEIR_TRY_ASSIGN(from_time, parse_time(*options.from_time));
  }
  MirrorSelection selection(options, common);
  std::set<std::string> topics;
  std::unique_ptr<LogHandle> source;
  std::unique_ptr<LogHandle> target;
  LogWait wait(options.follow ? AtOutage::kWait : AtOutage::kFail);
  const auto select = [&]() -> Status {
    WEIR_TRY_ASSIGN(topics, selection.select(source->admin()));
    return {};
  };
  const auto open_logs = [&]() -> Status {
    WEIR_TRY_ASSIGN(source, wait.open(from, Access::kRead));
    WEIR_TRY(wait.retry(select));
    if (!from.is_cluster() && is_same_log(from, to)) {
      source.reset();
    }
    WEIR_TRY_ASSIGN(target, wait.open(to, Access::kCreate));
    return {};
  };
  WEIR_TRY_ASSIGN(const bool goes_on, wait.run_until_signal(open_logs));
  if (!goes_on) {
    return target != nullptr ? target->close() : Status();
  }
  if (source && !target->cluster_id().empty() && source->cluster_id() == target->cluster_id()) {
    WEIR_TRY(check_mirror_names(options, from, from));  // two addresses of one cluster
  }
  const MirrorContext context{(source ? source : target)->backend(),
                              target->backend(),
                              options,
                              config,
                              compression,
                              from_time,
                              common.quiet,
                              cluster_id_of(source ? *source : *target, from),
                              cluster_id_of(*target, to)};
  const Status copied = MirrorRun(common, context, selection).execute(topics);
  const Status closed = target->close();
  return copied.ok() ? closed : copied;
}

}  // namespace

int mirror(const CommonOptions& common, const MirrorOptions& options) {
  const Status done = run_mirror(common, options);
  return done.ok() ? kOk : report(kProgram, done.error());
}

}  // namespace weir::cli
