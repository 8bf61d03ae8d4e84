#include "apps/weir/topic_grow_command.h"

#include "apps/lib/cli/stop_signal.h"
#include "apps/lib/input/text/escape.h"
#include "apps/lib/report/json_values.h"
#include "apps/lib/report/session_groups.h"
#include "apps/lib/report/topic_report.h"
#include "apps/weir/commands.h"
#include "apps/weir/growth_driver.h"

#include <weir/operators/application_state.h>
#include <weir/runtime/internal/growth_record.h>
#include <weir/runtime/internal/key_sample.h>
#include <weir/runtime/internal/topic_roles.h>

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <map>

namespace weir::cli {
namespace {

using weir::internal::GrownTopic;
using weir::internal::GrowthPhase;
using weir::internal::GrowthStep;
using weir::internal::KeyHash;
using weir::internal::KeySample;

template <class... Args>
Error growth_refusal(fmt::format_string<Args...> format, Args&&... args) {
  return Error(Errc::kInvalidArgument, fmt::format(format, std::forward<Args>(args)...));
}

Status check_not_internal(LogHandle& log, const TopicGrowOptions& options) {
  const std::string& name = options.name;
  if (name.starts_with("__") || name == "_schemas") {
    return growth_refusal("topic {} is internal, and its readers depend on its partition count",
                          name);
  }
  const auto plans =
      read_application_plans(log.backend(), posix_file_system(), log.state_directory());
  if (plans.ok()) {
    for (const auto& [id, plan] : *plans) {
      if (plan.ok() && (std::ranges::count(plan->internal_topics(), name) > 0 ||
                        (name.starts_with(id + "-") && name.ends_with("-tasks")))) {
        return growth_refusal(
            "topic {} is internal to application {}, which chooses its partition count; grow the "
            "application's input instead",
            name, id);
      }
    }
  }
  if (name.ends_with(".dlq") && !options.force) {
    return growth_refusal(
        "topic {} has the name of a dead-letter topic, whose records are placed by session and "
        "not by key; it need not grow with its input. Add --force if no session "
        "processor or lanes write to it",
        name);
  }
  if (internal::follows_tasks(internal::role_by_name(name)) && !options.force) {
    return growth_refusal(
        "topic {} has the name of an application's internal topic; grow the application's input "
        "instead, or add --force if no application owns it",
        name);
  }
  return {};
}

// With the wrong hash, the producers' records would count as misplaced.
Result<KeyHash> choose_key_hash(Backend& log, const GrownTopic& topic,
                                const TopicGrowOptions& options) {
  const std::optional<KeyHash> named =
      options.key_hash.empty() ? topic.hash : weir::internal::parse_key_hash(options.key_hash);
  if (topic.partitions == options.partitions || topic.growth.is_in_progress() || topic.abandoned ||
      (named && options.force)) {
    return named.value_or(KeyHash::kMurmur2);
  }
  WEIR_TRY_ASSIGN(const KeySample sample, KeySample::read(log, options.name, topic));
  if (named && !sample.fits(*named)) {
    return growth_refusal(
        "the key at {} was not placed by {}; specify the producers' --key-hash, or add --force if "
        "all of them use {} now",
        sample.misfit(*named), name_of(*named), name_of(*named));
  }
  if (named) {
    return *named;
  }
  if (!sample.fits(KeyHash::kMurmur2) && !sample.fits(KeyHash::kCrc32)) {
    return growth_refusal(
        "the keys of topic {} fit neither murmur2 (see {}) nor crc32 (see {}), so they cannot be "
        "kept in order. If all producers use one of these now, specify --key-hash and --force; "
        "otherwise copy the topic with `weir mirror --partitions`",
        options.name, sample.misfit(KeyHash::kMurmur2), sample.misfit(KeyHash::kCrc32));
  }
  if (sample.fits(KeyHash::kMurmur2) && sample.fits(KeyHash::kCrc32) && sample.has_keys()) {
    return growth_refusal(
        "the keys of topic {} fit both hashes; specify --key-hash murmur2 if its producers use "
        "Weir or Java, or --key-hash crc32 if they use librdkafka's default partitioner",
        options.name);
  }
  if (!sample.has_keys()) {
    say("{0}: warning: topic {1} has no keys, so murmur2 is assumed; producers that use librdkafka "
        "need partitioner=murmur2_random\n",
        kProgram, options.name);
  }
  return sample.fits(KeyHash::kMurmur2) ? KeyHash::kMurmur2 : KeyHash::kCrc32;
}

// The offsets that each group has left below the cuts, without Weir's applications and processors.
Result<std::map<std::string, std::int64_t>> groups_behind(LogHandle& log, const std::string& topic,
                                                          const GrowthStep& step) {
  WEIR_TRY_ASSIGN(const std::vector<std::string> groups, log.admin().list_groups());
  std::map<std::string, std::int64_t> behind;
  for (const std::string& group : groups) {
    WEIR_TRY_ASSIGN(const auto offsets, log.admin().group_offsets(group));
    for (const auto& [partition, committed] : offsets) {
      const auto parent = static_cast<std::size_t>(partition.partition.value());
      if (partition.topic == topic && parent < step.cuts.size() &&
          committed.offset < step.cuts[parent]) {
        behind[group] += step.cuts[parent].value() - committed.offset.value();
      }
    }
  }
  if (behind.empty()) {
    return behind;
  }
  const std::string& state_dir = log.state_directory();
  WEIR_TRY_ASSIGN(auto gated, report::list_session_groups(log.backend(), state_dir, {}));
  if (const auto ids = list_applications(log.backend(), posix_file_system(), state_dir); ids.ok()) {
    gated.insert(ids->begin(), ids->end());
  }
  std::erase_if(behind, [&](const auto& entry) { return gated.contains(entry.first); });
  return behind;
}

// Null if the groups cannot be read.
report::Json warn_of_groups_behind(LogHandle& log, const std::string& topic,
                                   const GrowthStep& step) {
  const auto behind = groups_behind(log, topic, step);
  if (!behind.ok()) {
    say("{}: warning: groups that lag behind the cuts are not shown: {}\n", kProgram,
        escaped(behind.error().message()));
    return {};
  }
  return report::array_of(*behind, [](const auto& entry) {
    say("{}: warning: group {} is {} behind the cuts; unless it uses Weir's Consumer, it can read "
        "a "
        "key's new records before its old ones\n",
        kProgram, escaped(entry.first),
        count_with_noun(static_cast<std::uint64_t>(entry.second), "record"));
    return report::Json{{"group", entry.first}, {"lag", report::wide(entry.second)}};
  });
}

void show_phase(const GrowthStep& step, GrowthMethod method, const TopicGrowOptions& options) {
  if (step.phase == GrowthPhase::kSealed) {
    say("Sealed: recording where the old partitions end.\n");
  } else if (step.phase == GrowthPhase::kAnnounced && method == GrowthMethod::kSealed) {
    say("Announced {} partitions: waiting until producers use them.\n", step.to);
  } else if (step.phase == GrowthPhase::kAnnounced) {
    say("Announced {} partitions: waiting until no producer has used the old count for {} s.\n",
        step.to, options.wait_seconds);
  }
}

Status grow_and_report(LogHandle& log, const CommonOptions& common,
                       const TopicGrowOptions& options) {
  WEIR_TRY_ASSIGN(const GrownTopic before,
                  weir::internal::describe_growth(log.backend(), options.name));
  WEIR_TRY(check_not_internal(log, options));
  WEIR_TRY(check_growth_count(options.name, before.partitions, options.partitions));
  GrowthRequest request{options.name, options.partitions};
  WEIR_TRY_ASSIGN(request.hash, choose_key_hash(log.backend(), before, options));
  request.quiet = std::chrono::seconds(options.wait_seconds);
  if (log.embedded() != nullptr) {
    request.notice = {};  // no application was running
  }
  std::optional<GrowthStep> step;
  GrowthMethod method = GrowthMethod::kSealed;
  std::atomic<bool> is_stopped{false};
  const StopSignal signal([&] { is_stopped = true; });
  const auto on_phase = [&](const GrowthStep& now, GrowthMethod how) {
    step = now;
    method = how;
    if (!common.quiet) {
      show_phase(now, how, options);
    }
  };
  WEIR_TRY(grow_in_order(log.backend(), request, {on_phase, [&] { return is_stopped.load(); }}));
  if (before.partitions == options.partitions && !before.growth.is_in_progress() &&
      !before.abandoned) {
    step.reset();
  }
  report::Json json = {{"topic", options.name}, {"partitions", options.partitions}};
  json["growth"] = step ? report::growth_json(*step) : report::Json();
  std::string text =
      fmt::format("Topic {} already has {}.", options.name,
                  count_with_noun(static_cast<std::uint64_t>(options.partitions), "partition"));
  if (step) {
    json["keyHash"] = name_of(request.hash);
    json["sealed"] = method == GrowthMethod::kSealed;
    json["groupsBehind"] = warn_of_groups_behind(log, options.name, *step);
    text = fmt::format("Grew topic {} from {} to {} partitions, by {}.", options.name, step->from,
                       step->to, name_of(request.hash));
  }
  if (step && method == GrowthMethod::kWatched) {
    text += fmt::format("\nReaders need the permission to read topic {}.",
                        weir::internal::kGrowthTopic);
  }
  if (const std::optional<std::uint64_t> misplaced =
          report_misplaced(log.backend(), options.name)) {
    json["misplacedRecords"] = *misplaced;
    text += fmt::format(
        "\nMisplaced records so far: {}. Run the command again to count later ones.", *misplaced);
  }
  Output().line(common.format == Format::kJson ? report::json_text(json) : text);
  return {};
}

}  // namespace

std::optional<std::uint64_t> report_misplaced(Backend& log, const std::string& topic) {
  constexpr std::int64_t kOffsetsMax = 100'000;
  const Result<GrownTopic> grown = weir::internal::describe_growth(log, topic);
  if (grown.ok() && (!grown->hash || grown->growth.steps.empty())) {
    return std::nullopt;
  }
  const Result<weir::internal::MisplacedCount> count =
      grown.ok() ? count_misplaced(log, topic, grown->hash.value_or(KeyHash::kMurmur2),
                                   grown->growth.steps.back(), kOffsetsMax)
                 : grown.error();
  if (!count.ok()) {
    say("{}: warning: misplaced records are not counted: {}\n", kProgram,
        escaped(count.error().message()));
    return std::nullopt;
  }
  if (count->records > 0) {
    say("{}: warning: producers have placed {}{} of topic {} by the old count since the cuts. They "
        "are stored, but may be read out of order; restart those producers if the number rises\n",
        kProgram, count->is_complete ? "" : "at least ", count_with_noun(count->records, "record"),
        topic);
  }
  return count->records > 0 || count->is_complete ? std::optional(count->records) : std::nullopt;
}

int topic_grow(const CommonOptions& common, const TopicGrowOptions& options) {
  return with_log_for_transfer(common, Access::kWrite, [&](LogHandle& log) {
    return grow_and_report(log, common, options);
  });
}

}  // namespace weir::cli
