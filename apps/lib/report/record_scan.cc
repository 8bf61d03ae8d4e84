#include "apps/lib/report/record_scan.h"

#include "apps/lib/report/json_values.h"

#include <fmt/format.h>

#include <algorithm>

namespace weir::report {
namespace {

constexpr std::size_t kPageTextBytesMax = 4U << 20U;
constexpr std::size_t kSearchedRecordsExpected = 32'000;
// Long enough for the reader to give up a silent partition and continue with the others.
constexpr Duration kFirstRecordTimeMax = std::chrono::seconds(8);
constexpr Duration kTailPollTime = std::chrono::milliseconds(100);
constexpr Duration kTopicCheckTime = std::chrono::seconds(1);
// A partition that cannot be read is tried again by the next request.
constexpr Duration kDegradedWaitMax = std::chrono::seconds(2);

Json scanned_range_json(const ScannedRange& scanned) {
  return {{"partition", scanned.range.partition.partition.value()},
          {"from", wide(scanned.range.from)},
          {"to", wide(scanned.range.to)},
          {"logStart", wide(scanned.log_start)},
          {"end", wide(scanned.end)}};
}

Json scan_notice_json(const ScanNotice& notice) {
  return {
      {"kind", notice.kind}, {"partition", or_null(notice.partition)}, {"message", notice.message}};
}

ScanCursor tail_cursor(const ScanPlan& plan) {
  ScanCursor tail = plan.cursor;
  tail.order = ScanOrder::kOldestFirst;
  tail.start = {ScanStart::Kind::kTailTime, plan.began_at};
  for (auto& [partition, position] : tail.positions) {
    position = kNoOffset;
  }
  for (const ScanPlan::Partition& partition : plan.partitions) {
    tail.positions[partition.range.partition.partition.value()] = partition.end;
  }
  return tail;
}

}  // namespace

Json record_page_json(const RecordPage& page) {
  return {{"topic", page.topic},
          {"order", page.order == ScanOrder::kNewestFirst ? "newest" : "oldest"},
          {"records", array_of(page.records, shown_record_json)},
          {"scanned",
           {{"records", wide(page.scanned_records)},
            {"bytes", wide(page.scanned_bytes)},
            {"partitions", array_of(page.ranges, scanned_range_json)}}},
          {"complete", page.is_complete},
          {"next", page.next},
          {"tail", null_if_empty(page.tail)},
          {"notices", array_of(page.notices, scan_notice_json)}};
}

RecordScan::RecordScan(const ScanEnvironment& environment, RecordQuery query)
    : environment_(environment),
      query_(std::move(query)),
      display_(query_.formats, environment.registry),
      page_{.topic = query_.topic, .order = query_.cursor.order} {}

Result<std::unique_ptr<RecordScan>> RecordScan::read(const ScanEnvironment& environment,
                                                     RecordQuery query) {
  std::unique_ptr<RecordScan> scan(new RecordScan(environment, std::move(query)));
  WEIR_TRY(scan->start());
  WEIR_TRY(scan->read_available());
  return scan;
}

Status RecordScan::start() {
  const ScanCursor& cursor = query_.cursor;
  WEIR_TRY_ASSIGN(TopicDescription topic, environment_.describe_topic(query_.topic));
  const std::size_t partitions = cursor.has_all_partitions
                                     ? static_cast<std::size_t>(topic.partitions)
                                     : cursor.positions.size();
  WEIR_TRY_ASSIGN(source_, environment_.log.make_source(
                               MergedReader::source_options(partitions, cursor.read_committed)));
  WEIR_TRY_ASSIGN(plan_, plan_scan(environment_, *source_, std::move(topic), cursor));
  std::vector<OffsetRange> ranges;
  for (const ScanPlan::Partition& partition : plan_->partitions) {
    ranges.push_back(partition.range);
  }
  // Each further backward read costs a remote log a seek, which takes as long as a large fetch.
  const bool is_search = query_.filter.key || !query_.filter.contains.empty();
  const std::size_t records_expected =
      is_search ? kSearchedRecordsExpected : 4 * query_.records_max;
  WEIR_TRY_ASSIGN(internal::TopicGrowth growth,
                  internal::TopicGrowth::parse(plan_->topic.config[internal::kGrowthSetting]));
  WEIR_TRY_ASSIGN(reader_, MergedReader::open(*source_, ranges,
                                              {.order = cursor.order,
                                               .records_expected = records_expected,
                                               .topic_id = plan_->topic.id,
                                               .is_cancelled = environment_.is_cancelled,
                                               .growth = std::move(growth)}));
  return {};
}

bool RecordScan::is_full() const {
  return page_.records.size() >= query_.records_max || text_bytes_ >= kPageTextBytesMax ||
         page_.scanned_bytes >= query_.scanned_bytes_max;
}

Status RecordScan::read_available() {
  const Clock& clock = system_clock();
  MonotonicTime deadline = clock.monotonic() + kFirstRecordTimeMax;
  for (bool is_first = true; !is_full(); is_first = false) {
    WEIR_TRY_ASSIGN(const auto item, reader_->next(deadline));
    if (!item) {
      break;
    }
    const std::int32_t partition = plan_->partitions[item->range].range.partition.partition.value();
    // A recent record is the last that retention removes.
    if (is_first && (page_.order == ScanOrder::kOldestFirst || !plan_->cursor.anchor)) {
      plan_->cursor.anchor = ScanAnchor::of(partition, item->record);
    }
    ++page_.scanned_records;
    page_.scanned_bytes += payload_bytes(item->record);
    WEIR_TRY_ASSIGN(const bool is_match, display_.matches(query_.filter, item->record));
    if (is_match) {
      text_bytes_ +=
          page_.records.emplace_back(display_.show(partition, item->record)).text_bytes();
    }
    const MonotonicTime now = clock.monotonic();
    deadline = is_first ? now + query_.time_max : deadline;
    if (now >= deadline || environment_.is_stopping()) {
      break;
    }
  }
  return {};
}

bool RecordScan::has_unreadable_partition() const {
  bool has_failure = !plan_->has_every_partition();
  for (std::size_t i = 0; i < plan_->partitions.size(); ++i) {
    has_failure = has_failure || !reader_->failure(i).ok();
  }
  return has_failure;
}

bool RecordScan::may_wait() const {
  bool is_idle = page_.order == ScanOrder::kOldestFirst && page_.records.empty() && !is_full();
  for (std::size_t i = 0; i < plan_->partitions.size(); ++i) {
    is_idle = is_idle && (reader_->is_finished(i) || !reader_->failure(i).ok());
  }
  return is_idle && std::ranges::all_of(plan_->notices, [](const ScanNotice& notice) {
           return notice.kind == "unavailable" || notice.kind == "damaged";
         });
}

bool RecordScan::has_topic_changed() const {
  const Result<TopicDescription> now = environment_.describe_topic(query_.topic);
  return !now.ok() || now->id != plan_->topic.id || now->partitions != plan_->topic.partitions;
}

Status RecordScan::wait(Duration timeout) {
  const Clock& clock = system_clock();
  const MonotonicTime began = clock.monotonic();
  MonotonicTime next_check = began + kTopicCheckTime;
  while (may_wait() && !environment_.is_stopping()) {
    const Duration limit =
        has_unreadable_partition() ? std::min(timeout, kDegradedWaitMax) : timeout;
    const MonotonicTime now = clock.monotonic();
    if (now >= began + limit || (now >= next_check && has_topic_changed())) {
      break;
    }
    next_check = now >= next_check ? now + kTopicCheckTime : next_check;
    WEIR_TRY(reader_->extend(std::min(began + limit - now, kTailPollTime)));
    if (plan_->topic.id.is_zero() && !may_wait()) {
      WEIR_TRY(plan_again());
    }
    WEIR_TRY(read_available());
  }
  return {};
}

// Without a topic id, only a new plan tells whether the records that have arrived belong to the
// same topic.
Status RecordScan::plan_again() {
  query_.cursor = plan_->cursor;
  for (std::size_t i = 0; i < plan_->partitions.size(); ++i) {
    const std::int32_t partition = plan_->partitions[i].range.partition.partition.value();
    query_.cursor.positions[partition] = reader_->position(i);
  }
  reader_.reset();
  return start();
}

RecordPage RecordScan::take_page() {
  const bool is_backward = page_.order == ScanOrder::kNewestFirst;
  ScanCursor next = plan_->cursor;
  page_.notices = plan_->notices;
  page_.is_complete = plan_->has_every_partition();
  for (std::size_t i = 0; i < plan_->partitions.size(); ++i) {
    const ScanPlan::Partition& planned = plan_->partitions[i];
    const TopicPartition& name = planned.range.partition;
    const Offset position = reader_->position(i);
    page_.ranges.push_back({is_backward ? OffsetRange{name, position, planned.range.to}
                                        : OffsetRange{name, planned.range.from, position},
                            planned.log_start, std::max(planned.end, position)});
    page_.is_complete = page_.is_complete && reader_->is_finished(i);
    // At 0, later retention is not mistaken for a loss.
    next.positions[name.partition.value()] =
        is_backward && reader_->is_finished(i) ? Offset(0) : position;
    if (const Status& failure = reader_->failure(i); !failure.ok()) {
      page_.notices.push_back(unreadable_notice(name, failure.error()));
    }
  }
  if (const Status& failure = display_.registry_failure(); !failure.ok()) {
    page_.notices.push_back(
        {"undecoded", std::nullopt,
         fmt::format("Some records were not decoded: {}.", failure.error().message())});
  }
  page_.next = next.encode(query_.topic);
  const auto& given = query_.cursor.positions;
  if (is_backward &&
      std::ranges::all_of(given, [](const auto& one) { return one.second == kNoOffset; })) {
    page_.tail = tail_cursor(*plan_).encode(query_.topic);
  }
  return std::move(page_);
}

Status read_record(const ScanEnvironment& environment, const TopicPartition& partition,
                   Offset offset, bool read_committed,
                   const std::function<Status(const RecordView&)>& take) {
  WEIR_TRY(environment.log.admin().describe_topic(partition.topic));
  WEIR_TRY_ASSIGN(const PartitionOffsets at,
                  Result(environment.offsets_of({&partition, 1}).front()));
  const Offset end = read_committed ? at.last_stable : at.high_watermark;
  std::string reason = fmt::format("it starts at offset {} and ends before offset {}",
                                   at.log_start.value(), end.value());
  if (offset >= at.log_start && offset < end) {
    WEIR_TRY_ASSIGN(const auto source,
                    environment.log.make_source(MergedReader::source_options(1, read_committed)));
    WEIR_TRY_ASSIGN(MergedReader reader,
                    MergedReader::open(*source, {{partition, offset, offset.next()}},
                                       {.is_cancelled = environment.is_cancelled}));
    WEIR_TRY_ASSIGN(const auto item, reader.next(MonotonicTime::max()));
    if (item) {
      return take(item->record);
    }
    if (!reader.failure(0).ok()) {
      return reader.failure(0).error();
    }
    reason = "it was compacted away, is a transaction marker, or belongs to an aborted transaction";
  }
  return Error(Errc::kNotFound, fmt::format("partition {} has no record at offset {}: {}",
                                            partition.to_string(), offset.value(), reason));
}

}  // namespace weir::report
