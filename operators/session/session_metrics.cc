#include <weir/operators/session_status.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <map>
#include <string>
#include <utility>

namespace weir {
namespace {

double seconds(Duration time) {
  return std::chrono::duration<double>(time).count();
}

// Samples of a processor: by kafka_exporter's names where it has them, else ours.
class Collector {
 public:
  Collector(const SessionStatus& status, std::vector<MetricSample>& samples)
      : status_(status),
        samples_(samples),
        group_(metric_labels({{"group", status.group}})),
        consumer_group_(metric_labels({{"consumergroup", status.group}})) {}

  void collect() {
    counts();
    lanes();
    std::map<std::string, std::int64_t> lags;
    for (const PartitionSignals& one : status_.report.partitions) {
      partition(one);
      lags[one.partition.topic] += one.lag;
    }
    for (const auto& [topic, lag] : lags) {
      gauge("kafka_consumergroup_lag_sum",
            consumer_group_ + "," + metric_labels({{"topic", topic}}), static_cast<double>(lag),
            "Records between the group's positions and the ends of a topic's partitions.");
      gauge("weir_lag_records", group_ + "," + metric_labels({{"topic", topic}}), lag,
            "The same as kafka_consumergroup_lag_sum, under a name that promtool accepts.");
    }
  }

 private:
  template <class Number>
  void total(std::string name, std::string labels, Number value, std::string_view help) {
    samples_.push_back({std::move(name), std::move(labels), static_cast<double>(value),
                        MetricKind::kCounter, help});
  }
  template <class Number>
  void gauge(std::string name, std::string labels, Number value, std::string_view help) {
    samples_.push_back(
        {std::move(name), std::move(labels), static_cast<double>(value), MetricKind::kGauge, help});
  }

  void counts() {
    const SessionCounts& counts = status_.counts;
    const SessionSignals& signals = status_.report.signals;
    total("weir_attempts_total", group_, counts.attempts, "Calls of the session handler.");
    for (const auto& [error, failures] : status_.failures_by_error) {
      total("weir_attempt_failures_total", group_ + "," + metric_labels({{"error", error}}),
            failures, "Failed attempts.");
    }
    for (std::size_t code = 0; code < signals.retries_by_error.size(); ++code) {
      if (signals.retries_by_error[code] > 0) {
        total("weir_retries_total",
              group_ + "," + metric_labels({{"reason", errc_name(static_cast<Errc>(code))}}),
              signals.retries_by_error[code], "Failed attempts that are followed by another.");
      }
    }
    total("weir_outputs_total", group_, counts.outputs, "Records that handlers have sent.");
    for (std::size_t reason = 0; reason < signals.dead_letters.size(); ++reason) {
      const auto name = dead_letter_reason_name(static_cast<DeadLetterReason>(reason));
      if (name == "unknown") {
        continue;
      }
      total("weir_dlq_total", group_ + "," + metric_labels({{"reason", name}}),
            signals.dead_letters[reason], "Acknowledged dead-letter records.");
    }
    total("weir_dlq_failures_total", group_, counts.letter_failures,
          "Failed writes of dead-letter records; they are retried.");
    total("weir_order_violations_total", group_, signals.order_violations,
          "Records that started after a later one of their session; stays 0.");
    total("weir_gap_skipped_total", group_, signals.gaps_skipped,
          "Stuck records that were skipped (session.gap.timeout.ms).");
    total("weir_spilled_total", group_, signals.spilled,
          "Records of hot sessions that were left to the log (session.hot).");
    total("weir_spill_vanished_total", group_, signals.vanished,
          "Spilled records that the log deleted before they were processed.");
    total("weir_commits_total", group_, signals.commits, "Commits of offsets.");
    total("weir_commit_failures_total", group_, signals.commit_failures,
          "Commits of offsets that failed.");
  }

  void depths(const LaneDepths& depths) {
    std::uint64_t lanes = 0;
    for (std::size_t i = 0; i < depths.lanes.size(); ++i) {
      lanes += depths.lanes[i];
      const std::string bound =
          i < LaneDepths::kBounds.size() ? std::to_string(LaneDepths::kBounds[i]) : "+Inf";
      gauge("weir_lanes_by_depth", group_ + "," + metric_labels({{"depth_max", bound}}), lanes,
            "Busy sessions with at most depth_max unfinished records.");
    }
    gauge("weir_lane_queued_records", group_, depths.records,
          "Unfinished records of the sessions in weir_lanes_by_depth.");
  }

  void lanes() {
    const SessionSignals& signals = status_.report.signals;
    gauge("weir_lanes_active", group_, signals.lanes, "Sessions that are known to the workers.");
    const std::array<std::pair<std::string_view, std::uint64_t>, 4> states{
        {{"ready", signals.lanes_ready},
         {"running", signals.lanes_running},
         {"retrying", signals.lanes_retrying},
         {"dead_letter", signals.lanes_dead_letter}}};
    for (const auto& [state, lanes] : states) {
      gauge("weir_lanes", group_ + "," + metric_labels({{"state", state}}), lanes,
            "Busy sessions by state.");
    }
    total("weir_lane_created_total", group_, signals.lanes_created, "Lanes created.");
    total("weir_lane_evicted_total", group_, signals.lanes_evicted, "Idle lanes evicted.");
    depths(signals.depths);
    gauge("weir_backoff_sessions", group_, signals.lanes_retrying,
          "Sessions that wait for another attempt.");
    gauge("weir_backoff_records", group_, signals.records_behind_failures,
          "Records that are blocked by a failed record of their session.");
    gauge("weir_buffer_bytes", group_, signals.bytes, "Fetched bytes that are held.");
    gauge("weir_workers", group_, status_.report.workers, "Threads that run handlers.");
    gauge("weir_scale_out", group_, status_.report.wants_scale_out ? 1 : 0,
          "1: the load exceeds the capacity of this instance.");
    gauge("weir_poll_silence_seconds", group_, seconds(status_.report.silence),
          "Time since the last poll.");
  }

  void partition(const PartitionSignals& one) {
    const std::string place =
        metric_labels({{"topic", one.partition.topic},
                       {"partition", std::to_string(one.partition.partition.value())}});
    const std::string ours = group_ + "," + place;
    const std::string kafkas = consumer_group_ + "," + place;
    gauge("kafka_consumergroup_current_offset", kafkas, one.committed.value(),
          "Committed offset of a partition.");
    if (one.end != kNoOffset) {
      gauge("kafka_consumergroup_lag", kafkas, one.lag,
            "Records between the group's position and the end of a partition.");
      gauge("kafka_topic_partition_current_offset", place, one.end.value(), "End of a partition.");
    }
    gauge("weir_lag_seconds", ours, seconds(one.time_lag),
          "Age of the first unfinished record by its timestamp.");
    gauge("weir_commit_watermark", ours, one.position.value(),
          "Offset below which every record is finished.");
    gauge("weir_completed_above_watermark", ours, one.finished_ahead,
          "Finished records above the commit watermark.");
    gauge("weir_unfinished_records", ours, one.unfinished, "Fetched and not finished.");
    gauge("weir_window_fill_ratio", ours,
          static_cast<double>(one.unfinished + one.finished_ahead) /
              static_cast<double>(std::max<std::uint64_t>(1, one.window_max)),
          "At 1 the partition pauses (session.window.records.max).");
    gauge("weir_stash_records", ours, one.stash, "Records for sessions whose lanes are full.");
    gauge("weir_intake_paused", ours, one.paused != 0 ? 1 : 0, "1: the partition is paused.");
    total("weir_intake_paused_seconds_total", ours, seconds(one.paused_time),
          "How long the partition was paused in all.");
    gauge("weir_gap_age_seconds", ours, seconds(one.gap_age),
          "Time since the first unfinished record was fetched.");
    for (std::size_t state = 0; state < kRecordStates; ++state) {
      const auto name = record_state_name(static_cast<RecordState>(state));
      gauge("weir_oldest_age_seconds", ours + "," + metric_labels({{"state", name}}),
            seconds(one.oldest[state]), "Longest time that an unfinished record is in a state.");
    }
  }

  const SessionStatus& status_;
  std::vector<MetricSample>& samples_;
  const std::string group_;
  const std::string consumer_group_;
};

}  // namespace

void collect_session_metrics(const SessionStatus& status, std::vector<MetricSample>& samples) {
  Collector(status, samples).collect();
}

}  // namespace weir
