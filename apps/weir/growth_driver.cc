#include "apps/weir/growth_driver.h"

#include "apps/weir/watched_growth.h"

#include <weir/runtime/internal/growth_record.h>
#include <weir/runtime/internal/pause.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::cli {
namespace {

using weir::internal::GrowthStep;
using weir::internal::kGrowthSetting;
using weir::internal::kKeyHashSetting;
using weir::internal::TopicGrowth;

constexpr Duration kGrowthPoll = std::chrono::milliseconds(20);
// A stale producer delays the seal by at most 30 seconds, so only an outage takes this long.
constexpr auto kSealedGrowthMax = std::chrono::minutes(2);

// Returns false if the log does not support the setting.
Result<bool> set_key_hash(Backend& log, const GrowthRequest& request, bool was_order_optional) {
  if (log.is_shared()) {
    WEIR_TRY_ASSIGN(const auto known, log.admin().topic_settings(request.topic));
    if (std::ranges::count(known, kKeyHashSetting, &TopicSetting::name) == 0) {
      return false;
    }
  }
  TopicConfig settings{{kKeyHashSetting, std::string(name_of(request.hash))}};
  std::vector<std::string> removed;
  if (request.is_order_optional) {
    settings["weir.ordered"] = "false";
  } else if (was_order_optional) {
    removed.emplace_back("weir.ordered");
  }
  const Status set = log.admin().alter_topic(request.topic, settings, removed);
  if (!set.ok() && set.error().code() != Errc::kInvalidConfig &&
      set.error().code() != Errc::kUnsupported) {
    return set.error();
  }
  return set.ok();
}

// Takes the next step, if it is this process's turn. Returns whether the growth is complete.
Result<bool> advance_sealed_growth(Admin& admin, const GrowthRequest& request,
                                   const GrowthListener& listener, GrowthStep& reported) {
  WEIR_TRY_ASSIGN(TopicDescription topic, admin.describe_topic(request.topic));
  WEIR_TRY_ASSIGN(const TopicGrowth growth, TopicGrowth::parse(topic.config[kGrowthSetting]));
  const bool is_ours = !growth.steps.empty() && growth.steps.back().to == request.partitions;
  if ((is_ours || growth.is_in_progress()) && reported != growth.steps.back()) {
    reported = growth.steps.back();
    if (listener.on_phase) {
      listener.on_phase(reported, GrowthMethod::kSealed);
    }
  }
  if (growth.is_in_progress()) {
    return false;
  }
  if (is_ours || topic.partitions == request.partitions) {
    return true;
  }
  const Status grown = admin.grow_topic(request.topic, request.partitions);
  // An earlier attempt whose answer was lost, or another process, may have done it.
  if (!grown.ok()) {
    WEIR_TRY_ASSIGN(topic, admin.describe_topic(request.topic));
  }
  WEIR_TRY(topic.partitions == request.partitions ? Status() : grown);
  return false;
}

Status grow_sealed(Admin& admin, const GrowthRequest& request, const GrowthListener& listener) {
  const MonotonicTime deadline = system_clock().monotonic() + kSealedGrowthMax;
  GrowthStep reported;
  while (system_clock().monotonic() < deadline) {
    const Result<bool> is_done = advance_sealed_growth(admin, request, listener, reported);
    if (is_done.ok() ? *is_done : !is_retriable(is_done.error().code())) {
      return is_done.status();
    }
    WEIR_TRY(pause_growth(kGrowthPoll, request, listener));
  }
  return Error(Errc::kTimedOut,
               fmt::format("the growth of topic {0} is not complete after {1} minutes; it needs a "
                           "leader for each partition: check `weir topic describe {0}`, and run "
                           "the command again",
                           request.topic, kSealedGrowthMax.count()));
}

}  // namespace

Status check_growth_count(const std::string& topic, std::int32_t present, std::int32_t partitions) {
  if (partitions % present == 0) {
    return {};
  }
  if (partitions < present) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("topic {} has {} partitions, and none can be removed; copy it with "
                             "`weir mirror --partitions`",
                             topic, present));
  }
  const std::int32_t lower = std::max(partitions / present, 2) * present;
  return Error(Errc::kInvalidArgument,
               fmt::format("topic {} has {} partitions, and keeps its keys in order only if it "
                           "grows to a multiple of that; specify --partitions {} or {}",
                           topic, present, lower, lower + present));
}

Status pause_growth(Duration time, const GrowthRequest& request, const GrowthListener& listener) {
  for (Duration left = time; left > Duration::zero(); left -= kGrowthPoll) {
    weir::internal::pause_for(std::min(left, kGrowthPoll));
    if (listener.is_cancelled && listener.is_cancelled()) {
      return Error(Errc::kClosed, fmt::format("stopped before the growth of topic {} was complete; "
                                              "run the command again to complete it",
                                              request.topic));
    }
  }
  return {};
}

Status grow_in_order(Backend& log, const GrowthRequest& request, const GrowthListener& listener) {
  WEIR_TRY_ASSIGN(TopicDescription topic, log.admin().describe_topic(request.topic));
  WEIR_TRY(check_growth_count(topic.name, topic.partitions, request.partitions));
  const auto hash = weir::internal::parse_key_hash(topic.config[kKeyHashSetting]);
  WEIR_TRY_ASSIGN(auto record, weir::internal::GrowthReader(log, topic.name).record(topic));
  if (record && record->growth.is_in_progress() &&
      topic.partitions == record->growth.steps.back().to) {
    // Only this process can complete it, even if the log has since learned to seal.
    GrowthRequest earlier = request;
    earlier.partitions = topic.partitions;
    earlier.hash = record->hash;
    WEIR_TRY(grow_watched(log, earlier, listener));
  }
  const bool was_order_optional = topic.config["weir.ordered"] == "false";
  if (topic.partitions < request.partitions &&
      (hash != request.hash || was_order_optional != request.is_order_optional)) {
    WEIR_TRY_ASSIGN(const bool is_set, set_key_hash(log, request, was_order_optional));
    if (!is_set && hash) {
      return Error(
          Errc::kInvalidConfig,
          fmt::format("topic {} has {}={}, which cannot be changed; grow it with that hash",
                      topic.name, kKeyHashSetting, name_of(*hash)));
    }
    if (!is_set) {
      return grow_watched(log, request, listener);
    }
    WEIR_TRY(pause_growth(log.is_shared() ? request.notice : Duration::zero(), request, listener));
  }
  return grow_sealed(log.admin(), request, listener);
}

}  // namespace weir::cli
