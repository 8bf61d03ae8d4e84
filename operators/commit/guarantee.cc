#include "operators/commit/guarantee.h"

#include "operators/commit/dead_letter_topic.h"

#include <weir/runtime/memory_budget.h>

#include <algorithm>
#include <set>
#include <utility>

namespace weir::internal {

void adapt_to_log(AppOptions& options, Backend& backend) {
  if (!is_exactly_once(options) && !may_have_transactions(backend)) {
    options.processing_guarantee = "at_least_once";
    options.isolation_level = "read_uncommitted";
  }
}

bool threads_commit_early(const Plan& plan, const AppOptions& options) {
  // A commit empties the record caches, which a chosen interval is meant to fill.
  if (!plan.stores.empty()) {
    return lanes_commit_early(options);
  }
  return options.early_commit != "never" &&
         (!plan.repartition_topics.empty() || commits_output(options));
}

bool lanes_commit_early(const AppOptions& options) {
  return options.early_commit == "auto"
             ? options.commit_interval_ms == AppOptions().commit_interval_ms
             : options.early_commit != "never";
}

Committer::Options committer_options(const Plan& plan, const AppOptions& options,
                                     const std::string& transactional_id, bool is_shared_log) {
  const std::string& id = options.application_id;
  Committer::Options result{.producer = {.client_id = id,
                                         .transactional_id = transactional_id,
                                         .transaction_timeout = std::chrono::milliseconds(
                                             options.transaction_timeout_ms)}};
  result.plans_owner = id;
  result.requires_transactions = is_exactly_once(options);
  result.has_state = !plan.stores.empty() || !plan.repartition_topics.empty();
  result.repeat_bytes_max =
      std::clamp<std::size_t>(MemoryBudget::process().share(MemoryUse::kProduce) /
                                  (2 * static_cast<std::size_t>(options.num_stream_threads)),
                              1U << 20U, 128U << 20U);
  if (commits_output(options)) {
    return result;
  }
  std::set<std::string> internal;
  for (const PlanStore& store : plan.stores) {
    internal.insert(internal_topic_name(id, changelog_name(store.name)));
  }
  for (const RepartitionTopic& topic : plan.repartition_topics) {
    internal.insert(internal_topic_name(id, topic.name));
  }
  // Otherwise a crash could leave the dead letter of a record that then succeeds, and a redrive
  // would change the state twice.
  if (!internal.empty()) {
    internal.insert(task_letter_topic(options));
  }
  // Before version 2.10, librdkafka loses its partitions if a plain commit meets a rebalance.
  if (internal.empty() && !is_shared_log) {
    result.producer.transactional_id.clear();
  }
  result.joins = [topics = std::move(internal)](const std::string& topic) {
    return topics.contains(topic);
  };
  return result;
}

}  // namespace weir::internal
