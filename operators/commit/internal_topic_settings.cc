#include "operators/commit/internal_topic_settings.h"

#include <weir/runtime/internal/topic_adoption.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {
namespace {

constexpr std::int64_t kHistoryMarginMs = 86'400'000;

std::int64_t plus_or_max(std::int64_t a, std::int64_t b) {
  return std::min(a, INT64_MAX - b) + b;
}

// Only windows and sessions expire with their records.
std::int64_t needed_retention_ms(const state::StoreSchema& schema) {
  return schema.is_timed() && schema.kind != state::StoreKind::kVersioned
             ? plus_or_max(schema.retention_ms, schema.extra_retention_ms)
             : INT64_MAX;
}

Status check_nothing_deleted(const SettingsReview& review, const std::string& topic) {
  WEIR_TRY_ASSIGN(const std::optional<std::string> deleted, review.find_deleted());
  if (!deleted) {
    return {};
  }
  return Error(
      Errc::kInvalidConfig,
      fmt::format("changelog {0} needs cleanup.policy=compact, but its retention has deleted "
                  "the records of {1}, so state may be missing. "
                  "Rebuild the state from the input (`weir app reset`, or a new group for a "
                  "session processor), or continue with what is left after `weir topic alter "
                  "{0} --config cleanup.policy=compact`",
                  topic, *deleted));
}

}  // namespace

// The versions of a key share a changelog key, so compaction must wait until they have expired.
TopicConfig history_settings(const state::StoreSchema& schema) {
  if (schema.kind != state::StoreKind::kVersioned) {
    return {};
  }
  return {{"min.compaction.lag.ms",
           std::to_string(plus_or_max(schema.retention_ms, kHistoryMarginMs))}};
}

Status correct_changelog_settings(Admin& admin, const std::string& topic,
                                  const state::StoreSchema& schema) {
  WEIR_TRY_ASSIGN(SettingsReview review, SettingsReview::read(admin, topic, Adoption::kRequire));
  const bool deletes_state = !review.retains_for(needed_retention_ms(schema));
  if (deletes_state) {
    WEIR_TRY(check_nothing_deleted(review, topic));
  }
  if (deletes_state || !review.actual().has_policy("compact")) {
    review.require("cleanup.policy", "compact");
  } else if (!review.retains_for(INT64_MAX)) {
    WEIR_WARN(
        "retention deletes a changelog's records by their timestamps, so a replay of old records "
        "can lose state; set cleanup.policy=compact topic={}",
        topic);
  }
  for (const auto& [name, value] : history_settings(schema)) {
    if (review.actual().limit(name) < schema.retention_ms) {
      review.require(name, value);
    }
  }
  review.require("message.timestamp.type", "CreateTime");
  return review.apply();
}

Status correct_repartition_settings(Admin& admin, const std::string& topic) {
  return adopt_topic(admin, topic,
                     {{"cleanup.policy", "delete"},
                      {"message.timestamp.type", "CreateTime"},
                      {"retention.bytes", "-1"},
                      {"retention.ms", "-1"}},
                     Adoption::kRequire);
}

}  // namespace weir::internal
