#include "operators/app/guarantee.h"

#include <set>
#include <utility>

namespace weir::internal {
namespace {

// An application id cannot contain a slash, so no other application has this prefix.
std::string thread_id_prefix(const std::string& application_id) {
  return application_id + "/thread-";
}

}  // namespace

Committer::Options committer_options(const Plan& plan, const AppOptions& options,
                                     std::size_t thread) {
  const std::string& id = options.application_id;
  Committer::Options result{
      .producer = {
          .client_id = id,
          .transactional_id = thread_id_prefix(id) + std::to_string(thread),
          .transaction_timeout = std::chrono::milliseconds(options.transaction_timeout_ms)}};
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
  if (internal.empty()) {
    result.producer.transactional_id.clear();
  }
  result.joins = [topics = std::move(internal)](const std::string& topic) {
    return topics.contains(topic);
  };
  result.requires_transactions = false;
  return result;
}

Status fence_earlier_runs(Backend& backend, const std::string& application_id) {
  return fence_producers(backend, [&](const TransactionListing& producer) -> Result<bool> {
    return producer.transactional_id.starts_with(thread_id_prefix(application_id));
  });
}

}  // namespace weir::internal
