#include "log/cluster/replica/growth_reporter.h"

#include <utility>

namespace weir::log {
namespace {

// A new controller knows nothing of earlier reports.
constexpr Duration kGrowthReportInterval = std::chrono::milliseconds(250);

std::optional<ParentFacts> facts_of_leader(Replica* replica) {
  if (replica == nullptr || replica->leader() == nullptr) {
    return std::nullopt;
  }
  std::optional<ParentFacts> facts = parent_facts(replica->log(), replica->epoch());
  if (facts) {
    facts->replicated_end =
        replica->leader()->replicated_end(replica->log().offsets().high_watermark);
  }
  return facts;
}

}  // namespace

void GrowthReporter::on_metadata(Replica& replica) {
  if (facts_of_leader(&replica) && watches_.try_emplace(replica.key()).second &&
      watches_.size() == 1) {
    context_.replication.post([this] { poll(); });
  }
}

void GrowthReporter::poll() {
  const MonotonicTime now = context_.clock.monotonic();
  Reports reports;
  for (auto watch = watches_.begin(); watch != watches_.end();) {
    if (const std::optional<ParentFacts> facts = facts_of_leader(replicas_.find(watch->first))) {
      reports[watch->first.topic_id].push_back(watch->second.observe(*facts, now));
      ++watch;
    } else {
      watch = watches_.erase(watch);
    }
  }
  if (watches_.empty()) {
    return;
  }
  if (!is_in_flight_ && (reports != sent_ || now - sent_at_ >= kGrowthReportInterval)) {
    send(std::move(reports), now);
  }
  context_.replication.post_after(kGrowthPollInterval, [this] { poll(); });
}

void GrowthReporter::send(Reports reports, MonotonicTime now) {
  sent_ = std::move(reports);
  sent_at_ = now;
  is_in_flight_ = true;
  // The short timeout keeps the client from repeating a report that is no longer true.
  controller_.report_growth(sent_, {.timeout = kGrowthReportInterval},
                            [this](const ControllerResult& /*the next report repeats it*/) {
                              context_.replication.post([this] { is_in_flight_ = false; });
                            });
}

}  // namespace weir::log
