#include "operators/commit/guarantee.h"

#include <set>
#include <utility>

namespace weir::internal {

bool threads_commit_early(const Plan& plan, const AppOptions& options) {
  // A commit empties the record caches, which a chosen interval is meant to fill.
  if (!plan.stores.empty()) {
    return lanes_commit_early(options);
  }
  return options.early_commit != "never" &&
         (!plan.repartition_topics.empty() || is_exactly_once(options));
}

bool lanes_commit_early(const AppOptions& options) {
  return options.early_commit == "auto"
             ? options.commit_interval_ms == AppOptions().commit_interval_ms
             : options.early_commit == "always";
}

Committer::Options committer_options(const Plan& plan, const AppOptions& options,
                                     const std::string& transactional_id, bool is_shared_log) {
  const std::string& id = options.application_id;
  Committer::Options result{.producer = {.client_id = id,
                                         .transactional_id = transactional_id,
                                         .transaction_timeout = std::chrono::milliseconds(
                                             options.transaction_timeout_ms)}};
  if (is_exactly_once(options)) {
    return result;
  }
  std::set<std::string> internal;
  for (const PlanStore& store : plan.stores) {
    internal.insert(internal_topic_name(id, changelog_name(store.name)));
  }
  for (const RepartitionTopic& topic : plan.repartition_topics) {
    internal.insert(internal_topic_name(id, topic.name));
  }
  // Before version 2.10, librdkafka loses its partitions if a plain commit meets a rebalance.
  if (internal.empty() && !is_shared_log) {
    result.producer.transactional_id.clear();
  }
  result.joins = [topics = std::move(internal)](const std::string& topic) {
    return topics.contains(topic);
  };
  result.requires_transactions = false;
  return result;
}

}  // namespace weir::internal
