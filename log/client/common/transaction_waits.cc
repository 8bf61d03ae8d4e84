#include "log/client/common/transaction_waits.h"

#include <weir/runtime/logger.h>

#include <chrono>

namespace weir::log {

void TransactionWaits::observe(Wait& wait, const TopicPartition& partition, Offset offset,
                               MonotonicTime now, const std::function<std::string()>& find_id) {
  constexpr Duration kPatience = std::chrono::seconds(10);
  constexpr Duration kWarningInterval = std::chrono::minutes(5);
  if (wait.offset != offset) {
    wait = {offset, now};
  }
  if (now - wait.since >= kPatience && now >= quiet_until_) {
    quiet_until_ = now + kWarningInterval;
    const std::string id = find_id ? find_id() : "";
    WEIR_WARN(
        "reading waits for an open transaction, until its producer ends it or restarts, or its "
        "transaction.timeout.ms passes partition={} offset={} waited_s={} {}",
        partition.to_string(), offset.value(),
        std::chrono::duration_cast<std::chrono::seconds>(now - wait.since).count(),
        id.empty() ? "(kafka-transactions.sh describe-producers names the producer)"
                   : "transactional.id=" + id);
  }
}

}  // namespace weir::log
