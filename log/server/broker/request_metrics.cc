#include "log/server/broker/request_metrics.h"

#include "log/format/protocol/error_codes.h"
#include "log/format/protocol/frame.h"
#include "log/server/broker/sample_list.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

namespace weir::log::broker {
namespace {

// Every name is always exported, because rate() does not see the first value of a new series.
void add_produce_errors(std::map<std::int16_t, std::uint64_t> counts,
                        std::vector<MetricSample>& samples) {
  namespace code = protocol::error;
  constexpr std::array<std::pair<std::int16_t, std::string_view>, 14> kNames{{
      {code::kCorruptMessage, "CORRUPT_MESSAGE"},
      {code::kUnknownTopicOrPartition, "UNKNOWN_TOPIC_OR_PARTITION"},
      {code::kNotLeaderOrFollower, "NOT_LEADER_OR_FOLLOWER"},
      {code::kRequestTimedOut, "REQUEST_TIMED_OUT"},
      {code::kMessageTooLarge, "MESSAGE_TOO_LARGE"},
      {code::kNotEnoughReplicas, "NOT_ENOUGH_REPLICAS"},
      {code::kTopicAuthorizationFailed, "TOPIC_AUTHORIZATION_FAILED"},
      {code::kInvalidTimestamp, "INVALID_TIMESTAMP"},
      {code::kOutOfOrderSequenceNumber, "OUT_OF_ORDER_SEQUENCE_NUMBER"},
      {code::kInvalidProducerEpoch, "INVALID_PRODUCER_EPOCH"},
      {code::kInvalidTxnState, "INVALID_TXN_STATE"},
      {code::kConcurrentTransactions, "CONCURRENT_TRANSACTIONS"},
      {code::kKafkaStorageError, "KAFKA_STORAGE_ERROR"},
      {code::kInvalidRecord, "INVALID_RECORD"},
  }};
  const auto add = [&samples](std::string_view name, std::uint64_t count) {
    SampleList(samples, metric_labels({{"error", name}}))
        .add("weir_broker_produce_errors_total", count,
             "Batches that were refused, by Kafka's name of the error, or OTHER.");
  };
  for (const auto& [number, name] : kNames) {
    add(name, std::exchange(counts[number], 0));
  }
  std::uint64_t others = 0;
  for (const auto& [number, count] : counts) {
    others += count;
  }
  add("OTHER", others);
}

}  // namespace

RequestMetrics::RequestMetrics(MetricsRegistry* registry, const Clock& clock) : clock_(clock) {
  if (registry != nullptr) {
    registration_ = registry->add([this](std::vector<MetricSample>& samples) { collect(samples); });
  }
}

void RequestMetrics::count_request(std::int16_t key, std::size_t bytes) {
  Api& api = apis_[static_cast<std::size_t>(key)];
  api.requests.fetch_add(1, std::memory_order_relaxed);
  api.request_bytes.fetch_add(bytes, std::memory_order_relaxed);
}

void RequestMetrics::count_response(std::int16_t key, std::size_t bytes) {
  apis_[static_cast<std::size_t>(key)].response_bytes.fetch_add(bytes, std::memory_order_relaxed);
}

void RequestMetrics::count_reply(std::int16_t key, MonotonicTime received) {
  const std::int64_t took_us = std::max<std::int64_t>(
      std::chrono::duration_cast<std::chrono::microseconds>(clock_.monotonic() - received).count(),
      0);
  const auto bucket = std::ranges::lower_bound(kBoundsUs, took_us) - kBoundsUs.begin();
  Api& api = apis_[static_cast<std::size_t>(key)];
  api.duration_us.fetch_add(static_cast<std::uint64_t>(took_us), std::memory_order_relaxed);
  api.replies[static_cast<std::size_t>(bucket)].fetch_add(1, std::memory_order_relaxed);
}

void RequestMetrics::count_error(std::int16_t key, std::int16_t code) {
  if (code != 0) {
    const MutexLock lock(mutex_);
    ++errors_[key][code];
  }
}

void RequestMetrics::collect(std::vector<MetricSample>& samples) {
  const auto add = [&](const char* name, const std::string& labels, std::uint64_t value,
                       std::string_view help) {
    samples.push_back({name, labels, static_cast<double>(value), MetricKind::kCounter, help});
  };
  std::map<std::int16_t, std::map<std::int16_t, std::uint64_t>> errors;
  {
    const MutexLock lock(mutex_);
    errors = errors_;
  }
  constexpr std::int16_t kProduceKey = 0;
  add_produce_errors(errors[kProduceKey], samples);
  for (const protocol::MessageInfo& info : protocol::implemented_apis()) {
    const Api& api = apis_[static_cast<std::size_t>(info.key)];
    if (api.requests.load() == 0) {
      continue;
    }
    const std::string_view name = info.name.substr(0, info.name.rfind("Request"));
    const std::string labels = metric_labels({{"api", name}});
    add("weir_broker_requests_total", labels, api.requests.load(), "Kafka requests handled.");
    add("weir_broker_request_bytes_total", labels, api.request_bytes.load(),
        "Bytes in the bodies of Kafka requests.");
    add("weir_broker_response_bytes_total", labels, api.response_bytes.load(),
        "Bytes in Kafka responses.");
    collect_durations(name, api, samples);
    for (const auto& [code, count] : errors[info.key]) {
      add("weir_broker_errors_total",
          metric_labels({{"api", name}, {"code", std::to_string(code)}}), count,
          "Error codes in Kafka responses.");
    }
  }
}

void RequestMetrics::collect_durations(std::string_view name, const Api& api,
                                       std::vector<MetricSample>& samples) {
  constexpr double kMicrosPerSecond = 1e6;
  const auto add = [&samples](std::string_view suffix, std::string labels, double value) {
    samples.push_back({fmt::format("weir_broker_request_duration_seconds_{}", suffix),
                       std::move(labels), value, MetricKind::kHistogram,
                       "Time from the arrival of a request to its reply, including the waits "
                       "that it asks for (TotalTimeMs)."});
  };
  double count = 0;
  for (std::size_t i = 0; i < api.replies.size(); ++i) {
    count += static_cast<double>(api.replies[i].load());
    const std::string bound =
        i < kBoundsUs.size()
            ? fmt::format("{}", static_cast<double>(kBoundsUs[i]) / kMicrosPerSecond)
            : "+Inf";
    add("bucket", metric_labels({{"api", name}, {"le", bound}}), count);
  }
  add("count", metric_labels({{"api", name}}), count);
  add("sum", metric_labels({{"api", name}}),
      static_cast<double>(api.duration_us.load()) / kMicrosPerSecond);
}

}  // namespace weir::log::broker
