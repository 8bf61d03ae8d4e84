#include <weir/runtime/clock.h>
#include <weir/runtime/internal/growth_record.h>
#include <weir/runtime/internal/partition_scanner.h>
#include <weir/runtime/internal/topic_adoption.h>

#include <fmt/format.h>

#include <algorithm>
#include <sstream>

namespace weir::internal {
namespace {

constexpr int kGrowthRecordVersion = 1;

bool is_absent_or_hidden(const Error& error) {
  return error.code() == Errc::kUnknownTopic || error.code() == Errc::kUnauthorized;
}

// A log can learn to store growth itself, so a topic may have steps in both places.
void add_recorded_steps(GrowthRecord record, GrownTopic& topic) {
  std::vector<GrowthStep>& steps = topic.growth.steps;
  if (record.growth.is_in_progress() &&
      (record.held_until < system_clock().now() ||
       (!steps.empty() && steps.back().to > record.growth.steps.back().from))) {
    topic.abandoned = record.growth.steps.back();
    record.growth.steps.pop_back();
  }
  for (GrowthStep& step : record.growth.steps) {
    const auto later = std::ranges::upper_bound(steps, step.from, {}, &GrowthStep::to);
    if (later == steps.end() || later->from >= step.to) {
      steps.insert(later, std::move(step));
    }
  }
  topic.hash = topic.hash.value_or(record.hash);
}

}  // namespace

std::string GrowthRecord::encode() const {
  std::string text = fmt::format("{} {} {} {} {}", kGrowthRecordVersion, topic_id.to_string(),
                                 name_of(hash), held_until, growth.to_string());
  for (const ReadPosition& mark : marks) {
    text += fmt::format(" {} {} {}", mark.next.value(), mark.last.value(), mark.last_checksum);
  }
  return text;
}

Result<GrowthRecord> GrowthRecord::decode(const std::string& text) {
  std::istringstream fields(text);
  fields.imbue(std::locale::classic());
  GrowthRecord record;
  int version = 0;
  std::string id_text;
  std::string hash_text;
  std::string growth_text;
  fields >> version >> id_text >> hash_text >> record.held_until >> growth_text;
  const Result<Uuid> id = Uuid::parse(id_text);
  const std::optional<KeyHash> key_hash = parse_key_hash(hash_text);
  Result<TopicGrowth> parsed = TopicGrowth::parse(growth_text);
  const std::int32_t parents = fields && parsed.ok() ? parsed->steps.back().from : 0;
  while (fields && std::ssize(record.marks) < parents) {
    std::int64_t next = 0;
    std::int64_t last = 0;
    std::uint32_t checksum = 0;
    fields >> next >> last >> checksum;
    record.marks.push_back({Offset(next), Offset(last), checksum});
  }
  if (!fields || version != kGrowthRecordVersion || !id.ok() || !key_hash || !parsed.ok()) {
    return Error(Errc::kCorrupt,
                 fmt::format("topic {} has the invalid record \"{}\"; a newer version of Weir may "
                             "have written it",
                             kGrowthTopic, text.substr(0, 200)));
  }
  record.topic_id = *id;
  record.hash = *key_hash;
  record.growth = *std::move(parsed);
  return record;
}

Status write_growth_record(Backend& log, const std::string& topic, const GrowthRecord& record) {
  // All readers depend on it, and a cluster's default is often a single replica.
  WEIR_TRY_ASSIGN(const TopicDescription grown, log.admin().describe_topic(topic));
  const std::int32_t replicas = grown.replication_factor > 1 ? grown.replication_factor : -1;
  WEIR_TRY(create_or_adopt_topic(log.admin(),
                                 {kGrowthTopic, 1, {{"cleanup.policy", "compact"}}, replicas},
                                 Adoption::kCorrect));
  SinkOptions options;
  options.delivery_timeout = std::chrono::seconds(30);
  WEIR_TRY_ASSIGN(const auto sink, log.make_sink(options));
  WEIR_TRY_ASSIGN(const SinkTopicInfo opened, sink->open_topic(kGrowthTopic));
  const std::string value = record.encode();
  const RecordRef ref{.key = ByteView(topic), .value = ByteView(value), .headers = {}};
  WEIR_TRY(sink->send(opened.handle, PartitionId(0), {&ref, 1}));
  return sink->flush().status();
}

Status GrowthReader::catch_up() {
  const TopicPartition partition{kGrowthTopic, PartitionId(0)};
  WEIR_TRY(log_.admin().describe_topic(kGrowthTopic).status());
  WEIR_TRY_ASSIGN(const PartitionOffsets at, log_.admin().offsets(partition));
  next_ = next_ > at.high_watermark ? at.log_start : std::max(next_, at.log_start);
  PartitionScanner scanner(log_, PartitionScanner::Isolation::kUncommitted);
  return scanner.scan(partition, next_, at.high_watermark, [&](const RecordView& record) {
    if (record.key.view_or_empty() == topic_) {
      latest_ = record.value.view_or_empty();
      if (marks_match_ == false) {
        marks_match_.reset();
      }
    }
    return true;
  });
}

Result<bool> GrowthReader::is_about(const GrowthRecord& record, const TopicDescription& topic) {
  const GrowthStep& last = record.growth.steps.back();
  if (topic.partitions < (last.phase == GrowthPhase::kOpen ? last.to : last.from)) {
    return false;
  }
  if (!record.topic_id.is_zero() && !topic.id.is_zero()) {
    return record.topic_id == topic.id;
  }
  if (!marks_match_) {
    const Result<std::vector<Continuity>> found = compare_with_log(log_, topic_, record.marks);
    if (!found.ok()) {
      return found.error().code() == Errc::kUnauthorized ? Result<bool>(true) : found.error();
    }
    // An unclean election changes only some partitions.
    marks_match_ = std::ranges::count(*found, Continuity::kDiverged) == 0;
    for (std::size_t i = 0; i < found->size(); ++i) {
      if ((*found)[i] == Continuity::kSame && record.marks[i].last != kNoOffset) {
        marks_match_ = true;
      }
    }
  }
  return marks_match_ == true;
}

Result<std::optional<GrowthRecord>> GrowthReader::record(const TopicDescription& topic) {
  if (const Status read = catch_up(); !read.ok() && !is_absent_or_hidden(read.error())) {
    return read.error();
  }
  if (latest_.empty()) {
    return std::optional<GrowthRecord>();
  }
  WEIR_TRY_ASSIGN(GrowthRecord latest, GrowthRecord::decode(latest_));
  WEIR_TRY_ASSIGN(const bool is_current, is_about(latest, topic));
  return is_current ? std::optional(std::move(latest)) : std::nullopt;
}

Result<GrownTopic> GrowthReader::describe() {
  WEIR_TRY_ASSIGN(TopicDescription description, log_.admin().describe_topic(topic_));
  GrownTopic topic{.id = description.id,
                   .partitions = description.partitions,
                   .hash = parse_key_hash(description.config[kKeyHashSetting]),
                   .growth = {}};
  Result<TopicGrowth> growth = TopicGrowth::parse(description.config[kGrowthSetting]);
  if (!growth.ok()) {
    return std::move(growth).error().with_context("topic " + topic_);
  }
  topic.growth = *std::move(growth);
  if (topic.partitions > 1) {
    WEIR_TRY_ASSIGN(std::optional<GrowthRecord> recorded, record(description));
    if (recorded) {
      add_recorded_steps(*std::move(recorded), topic);
    }
  }
  return topic;
}

Result<GrownTopic> describe_growth(Backend& log, const std::string& topic) {
  return GrowthReader(log, topic).describe();
}

}  // namespace weir::internal
