#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/cli/json_text.h"
#include "apps/lib/cli/progress.h"
#include "apps/lib/cli/stop_signal.h"
#include "apps/lib/cli/stored_report.h"
#include "apps/lib/import/core/history_config.h"
#include "apps/lib/input/iso_time.h"
#include "apps/weir/commands.h"

#include <weir/log/stored_log.h>
#include <weir/runtime/clock.h>
#include <weir/runtime/internal/split_key_watch.h>
#include <weir/runtime/internal/topic_adoption.h>
#include <weir/runtime/internal/topic_growth.h>

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <optional>
#include <utility>

namespace weir::cli {
namespace {

constexpr std::size_t kBatchBytes = 256U << 10U;
constexpr std::chrono::milliseconds kReplayPollTimeout{100};  // a poll waits only for the bucket

// Where records go.
class Target {
 public:
  virtual ~Target() = default;
  virtual Status take(const TopicPartition& from, const RecordView& record) = 0;
  // After each poll. False: nobody wants more.
  virtual bool wants_more() { return true; }
  virtual Status finish() { return {}; }
};

class Printer final : public Target {
 public:
  Printer(const CommonOptions& common, const RecordFormat& text) : common_(common), text_(text) {}
  Status take(const TopicPartition& from, const RecordView& record) override {
    print_record(out_, common_.format, text_, from, record);
    return {};
  }
  bool wants_more() override { return out_.flush(); }

 private:
  const CommonOptions& common_;
  const RecordFormat& text_;
  Output out_;
};

// Gives a topic that the replay creates the settings of its source. Most are applied after the
// copy, because they could reject or restamp records that the source once accepted.
class SettingsCopy {
 public:
  SettingsCopy(Admin& admin, std::string topic, TopicConfig source)
      : admin_(admin), topic_(std::move(topic)), source_(std::move(source)) {}

  Result<TopicDescription> create_topic(std::int32_t partitions) {
    TopicConfig config = history_config();
    config[kMessageLimit] = std::to_string(INT32_MAX);
    // The target's defaults could compact or restamp the copy. finish() applies the source's values.
    config["cleanup.policy"] = "delete";
    config["message.timestamp.type"] = "CreateTime";
    WEIR_TRY_ASSIGN(TopicDescription created, admin_.create_topic({topic_, partitions, config}));
    for (const auto& [key, value] : source_) {
      if (key.starts_with(kCompression)) {
        WEIR_TRY(apply(key, value));
      }
    }
    return created;
  }

  Status finish() {
    WEIR_TRY(admin_.alter_topic(topic_, {}, {kMessageLimit}));
    for (const auto& [key, value] : source_) {
      if (key.starts_with("retention.") && value != "-1") {
        skip(key, value, "it could delete the copied records; set it with `weir topic alter`");
      } else if (!key.starts_with(kCompression) && key != internal::kGrowthSetting) {
        WEIR_TRY(apply(key, value));
      }
    }
    return {};
  }

 private:
  static constexpr const char* kMessageLimit = "max.message.bytes";
  static constexpr const char* kCompression = "compression.";

  Status apply(const std::string& key, const std::string& value) {
    Status altered = admin_.alter_topic(topic_, {{key, value}}, {});
    if (altered.ok() || altered.error().code() != Errc::kInvalidConfig) {
      return altered;
    }
    skip(key, value, "the target log does not support it");
    return {};
  }

  void skip(const std::string& key, const std::string& value, std::string_view reason) const {
    say("{}: {}={} was not copied to topic {}: {}\n", kProgram, key, value, topic_, reason);
  }

  Admin& admin_;
  const std::string topic_;
  const TopicConfig source_;
};

// Appends to the partition of the same number. If either topic has grown in order, a record goes to
// its key's partition instead, because cuts are offsets and cannot be copied.
class Copier final : public Target {
 public:
  // Makes the topic if it is absent. Errors: kInvalidArgument (it has fewer partitions).
  static Result<std::unique_ptr<Target>> open(Backend& log, const std::string& topic,
                                              const TopicDescription& source,
                                              const internal::GrownTopic& grown) {
    const std::int32_t partitions = source.partitions;
    std::unique_ptr<Copier> copier(new Copier());
    Result<TopicDescription> there = log.admin().describe_topic(topic);
    if (!there.ok() && there.error().code() == Errc::kUnknownTopic) {
      there = copier->settings_.emplace(log.admin(), topic, source.config).create_topic(partitions);
    } else if (there.ok()) {
      WEIR_TRY(
          internal::adopt_topic(log.admin(), topic, history_config(), internal::Adoption::kWarn));
    }
    WEIR_TRY(there.status());
    if (there->partitions < partitions) {
      return Error(
          Errc::kInvalidArgument,
          fmt::format("topic {} has {}, {} are needed: weir topic alter {} "
                      "--partitions {}, or choose another --to",
                      topic, quantity(static_cast<std::uint64_t>(there->partitions), "partition"),
                      partitions, topic, partitions));
    }
    WEIR_TRY_ASSIGN(const internal::GrownTopic target, internal::describe_growth(log, topic));
    if (target.growth.is_in_progress()) {
      return Error(Errc::kUnavailable,
                   fmt::format("topic {} is growing; repeat the command when `weir topic grow` has "
                               "finished",
                               topic));
    }
    const internal::GrownTopic& placing = target.growth.steps.empty() ? grown : target;
    if (!placing.growth.steps.empty()) {
      copier->hash_ = placing.hash.value_or(internal::KeyHash::kMurmur2);
      copier->partitions_ = placing.partitions;
    }
    WEIR_TRY_ASSIGN(copier->sink_,
                    log.make_sink({.client_id = kProgram, .batch_bytes = kBatchBytes}));
    WEIR_TRY_ASSIGN(const SinkTopicInfo info, copier->sink_->open_topic(topic));
    copier->topic_ = info.handle;
    return std::unique_ptr<Target>(std::move(copier));
  }
  Status take(const TopicPartition& from, const RecordView& record) override {
    const RecordRef copy{record.key, record.value, record.timestamp, record.headers};
    const PartitionId to = hash_ && internal::is_hashed(*hash_, record.key)
                               ? internal::place_key(*hash_, record.key.view(), partitions_)
                               : from.partition;
    Status sent = sink_->send(topic_, to, {&copy, 1});
    return sent.ok() ? Status()
                     : std::move(sent).error().with_context(
                           fmt::format("{} offset {}", from.to_string(), record.offset.value()));
  }
  Status finish() override {
    const Status flushed = sink_->flush().status();
    const Status configured = settings_ ? settings_->finish() : Status();
    return flushed.ok() ? configured : flushed;
  }

 private:
  Copier() = default;
  std::unique_ptr<RecordSink> sink_;
  SinkTopic topic_ = 0;
  std::optional<internal::KeyHash> hash_;  // if set, keys are placed among `partitions_`
  std::int32_t partitions_ = 0;
  std::optional<SettingsCopy> settings_;  // only for a topic that was created here
};

class Replay {
 public:
  Replay(const CommonOptions& common, const ReplayOptions& options)
      : common_(common), options_(options) {}

  // Opens the folder and checks what is asked of it.
  Status open() {
    if (options_.from_time) {
      WEIR_TRY_ASSIGN(time_, parse_time(*options_.from_time));
    }
    const auto on_loss = [this](const TopicPartition& name, const log::LostOffsets& lost) {
      report_lost(kProgram, name, lost, losses_);
    };
    WEIR_TRY_ASSIGN(stored_,
                    log::StoredLog::open(
                        options_.from_dir,
                        {.files = nullptr,
                         .isolation = options_.uncommitted ? log::IsolationLevel::kReadUncommitted
                                                           : log::IsolationLevel::kReadCommitted,
                         .on_loss = on_loss}));
    WEIR_TRY(choose_topic());
    WEIR_TRY_ASSIGN(grown_, internal::describe_growth(*stored_, topic_.name));
    WEIR_TRY(choose_partitions());
    WEIR_TRY_ASSIGN(losses_, report_stored(kProgram, *stored_, partitions_, common_.quiet));
    return {};
  }

  Status run(Target& target) {
    const StopSignal signal([this] { stop_ = true; });
    WEIR_TRY(start());
    std::optional<Progress> progress;
    if (!options_.to.empty()) {
      progress.emplace(common_, counted("records", [this] { return copied_.load(); }));
    }
    Status copied = copy(target);
    Status finished = target.finish();
    WEIR_TRY(std::move(copied));
    return finished;
  }

  const TopicDescription& topic() const { return topic_; }
  const internal::GrownTopic& grown() const { return grown_; }

  int say_totals() const {
    const auto with_records = std::count_if(counts_.begin(), counts_.end(),
                                            [](std::uint64_t count) { return count > 0; });
    const std::uint64_t records = copied_;
    if (!options_.to.empty() && common_.format == Format::kJson) {
      Output out;
      out.line(fmt::format(R"({{"topic":{},"to":{},"records":{},"partitions":{},)"
                           R"("damagedRanges":{},"lostOffsets":{},"complete":{}{}}})",
                           json_string(topic_.name), json_string(options_.to), records,
                           with_records, losses_.ranges, losses_.offsets,
                           !stop_ && losses_.offsets == 0, end_offsets_json()));
    } else if (!common_.quiet) {
      say("{} of {} of {} {}{}; {}, {} lost{}\n", quantity(records, "record"),
          quantity(static_cast<std::uint64_t>(with_records), "partition"), topic_.name,
          options_.to.empty() ? "printed" : "appended to ", options_.to,
          quantity(losses_.ranges, "damaged range"), quantity(losses_.offsets, "offset"),
          stop_ ? "; stopped before the end" : "");
    }
    if (stop_ && !options_.to.empty()) {
      return kRuntimeFailure;
    }
    return losses_.ranges > 0 ? kDamage : kOk;
  }

 private:
  // For a bucket, which ends before its topic does.
  std::string end_offsets_json() const {
    std::string json;
    for (std::size_t i = 0; i < ends_.size(); ++i) {
      json += fmt::format(R"({}"{}":{})", i == 0 ? "" : ",", partitions_[i].partition.value(),
                          ends_[i].value());
    }
    return stored_->is_bucket() ? fmt::format(R"(,"endOffsets":{{{}}})", json) : "";
  }

  Status choose_topic() {
    std::vector<std::string> names;
    WEIR_TRY_ASSIGN(const std::vector<TopicDescription> topics, stored_->admin().list_topics());
    for (const TopicDescription& topic : topics) {
      if (!topic.internal) {
        names.push_back(topic.name);
      }
    }
    if (options_.topic.empty() && names.size() != 1) {
      std::string list;
      for (const std::string& name : names) {
        list += (list.empty() ? "" : ", ") + name;
      }
      return Error(Errc::kInvalidArgument,
                   fmt::format("{} holds {}; choose one with --topic", options_.from_dir,
                               list.empty() ? "only internal topics" : "the topics " + list));
    }
    WEIR_TRY_ASSIGN(topic_, stored_->admin().describe_topic(
                                options_.topic.empty() ? names.front() : options_.topic));
    return {};
  }

  Status choose_partitions() {
    if (options_.partition &&
        (*options_.partition < 0 || *options_.partition >= topic_.partitions)) {
      return Error(Errc::kUnknownTopic,
                   fmt::format("topic {} of {} has partitions 0 to {}, not {}", topic_.name,
                               options_.from_dir, topic_.partitions - 1, *options_.partition));
    }
    for (std::int32_t i = 0; i < topic_.partitions; ++i) {
      if (!options_.partition || *options_.partition == i) {
        partitions_.push_back({topic_.name, PartitionId(i)});
      }
    }
    counts_.resize(partitions_.size());
    return {};
  }

  Status start() {
    Admin& admin = stored_->admin();
    WEIR_TRY_ASSIGN(source_, stored_->make_source({}));
    WEIR_TRY(source_->assign(partitions_));
    for (std::uint32_t i = 0; i < partitions_.size(); ++i) {
      WEIR_TRY_ASSIGN(const PartitionOffsets at, admin.offsets(partitions_[i]));
      Offset from = at.log_start;
      if (time_) {
        WEIR_TRY_ASSIGN(const std::optional<Offset> found,
                        admin.offset_for_time(partitions_[i], *time_));
        from = found.value_or(at.high_watermark);
      }
      WEIR_TRY(source_->seek(i, from));
      ends_.push_back(at.high_watermark);
    }
    return {};
  }

  // Resumes the oldest partitions that have records left, and pauses those that a later growth
  // added. A key only ever moves to a newer partition, and stored partitions get no more records, so
  // this keeps each key's order even where a bucket ends before a cut. Returns false at the end.
  bool choose_next_partitions() {
    std::uint32_t first = 0;
    while (first < ends_.size() && source_->position(first) >= ends_[first]) {
      ++first;
    }
    if (first == ends_.size()) {
      return false;
    }
    std::int32_t limit = topic_.partitions;
    for (const internal::GrowthStep& step : grown_.growth.steps) {
      for (const std::int32_t count : {step.from, step.to}) {
        limit = count > partitions_[first].partition.value() ? std::min(limit, count) : limit;
      }
    }
    for (std::uint32_t i = first; i < ends_.size(); ++i) {
      if (partitions_[i].partition.value() < limit) {
        source_->resume(i);
      } else {
        source_->pause(i);
      }
    }
    return true;
  }

  Status copy(Target& target) {
    internal::SplitKeyWatch split_keys(*stored_, topic_.name, 0);
    while (!stop_ && choose_next_partitions()) {
      WEIR_TRY_ASSIGN(const std::vector<RecordBlock> blocks, source_->poll(kReplayPollTimeout));
      for (const RecordBlock& block : blocks) {
        WEIR_TRY(block.status);
        split_keys.observe(partitions_[block.assignment].partition, block.records);
        for (const RecordView& record : block.records) {
          WEIR_TRY(target.take(partitions_[block.assignment], record));
        }
        counts_[block.assignment] += block.records.size();
        copied_ += block.records.size();
      }
      if (!target.wants_more()) {
        return {};
      }
    }
    return {};
  }

  const CommonOptions& common_;
  const ReplayOptions& options_;
  std::unique_ptr<log::StoredLog> stored_;
  std::unique_ptr<RecordSource> source_;
  TopicDescription topic_;
  internal::GrownTopic grown_;
  std::vector<TopicPartition> partitions_;
  std::optional<Timestamp> time_;  // to start at
  std::vector<Offset> ends_;
  std::vector<std::uint64_t> counts_;  // records by partition
  std::atomic<std::uint64_t> copied_{0};
  StoredLosses losses_;
  std::atomic<bool> stop_{false};
};

}  // namespace

int replay(const CommonOptions& common, const ReplayOptions& options) {
  Replay replay(common, options);
  if (const Status opened = replay.open(); !opened.ok()) {
    return report(kProgram, opened.error());
  }
  if (options.to.empty()) {
    Printer printer(common, options.format);
    if (const Status printed = replay.run(printer); !printed.ok()) {
      return report(kProgram, printed.error());
    }
    return replay.say_totals();
  }
  const int code = with_log_for_transfer(common, Access::kCreate, [&](LogHandle& log) -> Status {
    WEIR_TRY_ASSIGN(const std::unique_ptr<Target> target,
                    Copier::open(log.backend(), options.to, replay.topic(), replay.grown()));
    return replay.run(*target);
  });
  return code == kOk ? replay.say_totals() : code;
}

}  // namespace weir::cli
