#include "log/server/broker/request_metrics.h"

#include "log/format/protocol/frame.h"

#include <string>

namespace weir::log::broker {

RequestMetrics::RequestMetrics(MetricsRegistry* registry) {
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
  const MutexLock lock(mutex_);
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
    for (const auto& [code, count] : errors_[info.key]) {
      add("weir_broker_errors_total",
          metric_labels({{"api", name}, {"code", std::to_string(code)}}), count,
          "Error codes in Kafka responses.");
    }
  }
}

}  // namespace weir::log::broker
