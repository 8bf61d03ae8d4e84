#include "apps/weir/watched_growth.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/internal/growth_record.h>
#include <weir/runtime/internal/partition_scanner.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::cli {
namespace {

using weir::internal::GrowthPhase;
using weir::internal::GrowthRecord;
using weir::internal::GrowthStep;
using weir::internal::PartitionScanner;
using weir::internal::ReadPosition;

// Readers ignore an intent after this time, so the clocks may differ by 45 seconds.
constexpr auto kIntentLifetime = std::chrono::milliseconds(60'000);
constexpr Duration kIntentRenewal = std::chrono::seconds(15);
// Twice the default of metadata.max.age.ms.
constexpr auto kStaleProducerMax = std::chrono::minutes(10);
constexpr Duration kWatchInterval = std::chrono::milliseconds(100);
constexpr std::int64_t kMarkSearchRecords = 100;

class GrowthWatch {
 public:
  GrowthWatch(Backend& log, const GrowthRequest& request, const GrowthListener& listener)
      : log_(log),
        request_(request),
        listener_(listener),
        scanner_(log, PartitionScanner::Isolation::kUncommitted) {}

  Status run() {
    WEIR_TRY_ASSIGN(const TopicDescription topic, log_.admin().describe_topic(request_.topic));
    WEIR_TRY(prepare(topic));
    WEIR_TRY(renew_intent());
    if (topic.partitions < request_.partitions) {
      if (Status grown = log_.admin().grow_topic(topic.name, request_.partitions); !grown.ok()) {
        return abandon(std::move(grown).error());
      }
    }
    report();
    WEIR_TRY(await_quiet());
    WEIR_ASSERT(record_.growth.is_in_progress());
    step().phase = GrowthPhase::kOpen;
    step().cuts = cuts_;
    WEIR_TRY(write_growth_record(log_, topic.name, record_));
    report();
    return {};
  }

 private:
  GrowthStep& step() { return record_.growth.steps.back(); }

  void report() {
    if (listener_.on_phase) {
      listener_.on_phase(step(), GrowthMethod::kWatched);
    }
  }

  // Takes up the intent of an interrupted run, or makes a new one.
  Status prepare(const TopicDescription& topic) {
    WEIR_TRY_ASSIGN(auto earlier, weir::internal::GrowthReader(log_, topic.name).record(topic));
    record_ = std::move(earlier).value_or(GrowthRecord());
    const bool resumes = record_.growth.is_in_progress() && step().to == topic.partitions;
    if (!resumes) {
      if (record_.growth.is_in_progress()) {
        record_.growth.steps.pop_back();  // its partitions were never added
      }
      record_.growth.steps.push_back({topic.partitions, request_.partitions});
      record_.topic_id = topic.id;
      record_.hash = request_.hash;
    }
    for (std::int32_t parent = 0; parent < step().from; ++parent) {
      parents_.push_back({topic.name, PartitionId(parent)});
    }
    WEIR_TRY(resumes ? Status() : mark_ends());
    for (const ReadPosition& mark : record_.marks) {
      cuts_.push_back(mark.next);
    }
    WEIR_ASSERT(cuts_.size() == parents_.size());
    next_ = cuts_;
    return {};
  }

  Status mark_ends() {
    WEIR_TRY_ASSIGN(const auto offsets, log_.admin().list_partition_offsets(parents_));
    PartitionScanner scanner(log_, PartitionScanner::Isolation::kCommitted);
    record_.marks.assign(parents_.size(), {});
    for (std::size_t i = 0; i < parents_.size(); ++i) {
      ReadPosition& mark = record_.marks[i];
      mark.next = offsets[i].last_stable;
      Offset from = std::max(offsets[i].log_start, mark.next.plus(-kMarkSearchRecords));
      WEIR_TRY(scanner.scan(parents_[i], from, mark.next, [&mark](const RecordView& record) {
        mark.last = record.offset;
        mark.last_checksum = weir::internal::record_checksum(record);
        return true;
      }));
    }
    return {};
  }

  Status renew_intent() {
    if (system_clock().monotonic() < next_renewal_) {
      return {};
    }
    record_.held_until = system_clock().now() + kIntentLifetime.count();
    WEIR_TRY(write_growth_record(log_, request_.topic, record_));
    next_renewal_ = system_clock().monotonic() + kIntentRenewal;
    return {};
  }

  // Lets the readers infer the cuts. Returns `cause`.
  Error abandon(Error cause) {
    record_.held_until = 0;
    write_growth_record(log_, request_.topic, record_).ignore("the intent expires by itself");
    return cause;
  }

  // Reads the parents to their ends, and moves each cut behind the last misplaced key. Returns
  // whether a cut has moved.
  Result<bool> read_parents() {
    WEIR_TRY_ASSIGN(const auto offsets, log_.admin().list_partition_offsets(parents_));
    const std::vector<Offset> before = cuts_;
    for (std::size_t i = 0; i < parents_.size(); ++i) {
      const auto take = [&](const RecordView& record) {
        if (is_hashed(record_.hash, record.key) &&
            place_key(record_.hash, record.key.view(), step().to) != parents_[i].partition) {
          cuts_[i] = record.offset.next();
        }
        return record.offset.value() % 4096 != 0 || system_clock().monotonic() < next_renewal_;
      };
      do {
        WEIR_TRY(renew_intent());
        WEIR_TRY(scanner_.scan(parents_[i], next_[i], offsets[i].high_watermark, take));
      } while (next_[i] < offsets[i].high_watermark);
    }
    return cuts_ != before;
  }

  Status await_quiet() {
    const MonotonicTime start = system_clock().monotonic();
    for (MonotonicTime quiet_since = start; quiet_since - start < kStaleProducerMax;) {
      const MonotonicTime now = system_clock().monotonic();
      WEIR_TRY_ASSIGN(const bool has_moved, read_parents());
      if (has_moved) {
        quiet_since = system_clock().monotonic();
      } else if (now - quiet_since >= request_.quiet && now - start >= request_.notice) {
        return {};
      }
      WEIR_TRY(pause_growth(kWatchInterval, request_, listener_));
    }
    return abandon(Error(
        Errc::kTimedOut,
        fmt::format("after {} minutes, topic {} still receives keys that {} places in other "
                    "partitions; restart or correct those producers, and run the command again",
                    kStaleProducerMax.count(), request_.topic, name_of(record_.hash))));
  }

  Backend& log_;
  const GrowthRequest& request_;
  const GrowthListener& listener_;
  PartitionScanner scanner_;
  GrowthRecord record_;
  MonotonicTime next_renewal_{};
  std::vector<TopicPartition> parents_;
  std::vector<Offset> next_;  // by parent
  std::vector<Offset> cuts_;
};

}  // namespace

Status grow_watched(Backend& log, const GrowthRequest& request, const GrowthListener& listener) {
  return GrowthWatch(log, request, listener).run();
}

}  // namespace weir::cli
