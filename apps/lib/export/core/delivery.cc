#include "apps/lib/export/core/delivery.h"

#include <weir/runtime/internal/history.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::exporting {

Delivery::Delivery(Backend& log, ExportDestination& destination, const ExportOptions& options,
                   ExportProgress& progress)
    : destination_(destination),
      options_(options),
      progress_(progress),
      batch_(options, destination.applies_tombstones()),
      dead_letters_(log, destination, options) {}

Result<std::optional<ExportPosition>> Delivery::open() {
  WEIR_TRY_ASSIGN(stored_, destination_.open(options_.topic));
  if (std::exchange(is_in_doubt_, false) && is_committed()) {
    count_commit();
  }
  batch_.clear();
  batch_.refuse_changed_forms(stored_ && stored_->has_legacy_forms);
  if (stored_) {
    batch_.load_columns(*stored_);
  }
  dead_letters_.discard();
  redrive_.reset();
  uncommitted_ = {};
  commit_due_.reset();
  defers_commits_ = false;
  has_failed_ = false;
  return stored_;
}

Result<std::string> Delivery::choose_types() {
  const std::string begun = stored_ ? stored_->types : std::string();
  const bool has_begun =
      stored_ && std::ranges::any_of(stored_->partitions, [](const ExportPosition::Partition& at) {
        return at.next > Offset(0);
      });
  if (options_.key_format != "auto" || options_.value_format != "auto" ||
      (has_begun && begun.empty())) {
    batch_.use_types(std::nullopt);
    return has_begun ? begun : std::string();
  }
  Result<std::optional<ExportTypes>> found =
      options_.find_types ? options_.find_types() : std::optional<ExportTypes>();
  if (has_begun && !found.ok() && is_retriable(found.error().code())) {
    return found.error();
  }
  std::optional<ExportTypes> types = found.ok() ? *std::move(found) : std::nullopt;
  std::string current = types ? types->name : std::string();
  if (has_begun && begun != current) {
    return Error(
        Errc::kInvalidConfig,
        fmt::format("the export of topic {} to {} began with the recorded types ({}), {}; "
                    "otherwise export to a new destination",
                    options_.topic, destination_.name(), begun,
                    current.empty() ? "which are no longer found. Start the application, and check "
                                      "that this user may read its plans topic"
                                    : "but they are now (" + current + "). Undo that change"));
  }
  batch_.use_types(std::move(types));
  return current;
}

void Delivery::set_growth(const internal::GrownTopic& topic) {
  std::vector<std::int32_t> counts(topic.growth.steps.size());
  std::ranges::transform(topic.growth.steps, counts.begin(), &internal::GrowthStep::from);
  destination_.set_earlier_partition_counts(counts);
  counts.push_back(topic.partitions);
  moved_keys_.expect(topic.hash.value_or(internal::KeyHash::kMurmur2), std::move(counts));
}

Status Delivery::deliver(std::span<const RecordBlock> blocks) {
  batch_.continue_at(position_);
  for (const RecordBlock& block : blocks) {
    const PartitionId partition(static_cast<std::int32_t>(block.assignment));
    progress_.read += block.records.size();
    if (destination_.applies_tombstones()) {
      moved_keys_.observe(options_.topic, block);
    }
    for (const RecordView& record : block.records) {
      WEIR_TRY(add(partition, record));
    }
  }
  WEIR_TRY(write_batch());
  // Moves past transaction markers, aborted records and the tombstones that the batch has omitted.
  for (const RecordBlock& block : blocks) {
    if (!block.records.empty()) {
      pass(PartitionId(static_cast<std::int32_t>(block.assignment)), block.records.back());
    }
    Offset& next = position_.partitions[block.assignment].next;
    next = std::max(next, block.next_offset);
  }
  return {};
}

Status Delivery::redrive(const std::string& topic, std::span<const RedrivenRecord> records,
                         const std::vector<ExportPosition::Partition>& ends) {
  progress_.read += records.size();
  position_.redriven[topic].resize(ends.size(), {Offset(0), Offset(0)});
  redrive_ = Redrive{topic, records, std::vector<RecordView>(records.size())};
  for (std::size_t i = 0; i < records.size(); ++i) {
    redrive_->views[i] = records[i].view();
    WEIR_TRY(add_redriven(records[i], redrive_->views[i]));
  }
  WEIR_TRY(write_batch());
  redrive_.reset();
  position_.redriven[topic] = ends;
  return {};
}

Status Delivery::add_redriven(const RedrivenRecord& record, const RecordView& view) {
  using Fate = RedrivenRecord::Fate;
  if (record.fate == Fate::kExport) {
    return add(record.partition, view);
  }
  if (record.fate == Fate::kDoubtful) {
    WEIR_TRY(write_batch());
    return reject(record.partition, view,
                  Error(Errc::kInvalidRecord,
                        "the redriven record is held back, because the topic no longer shows "
                        "whether its key has changed since; to make it the key's latest value, "
                        "redrive its new dead letter with --to-source"));
  }
  WEIR_WARN("redriven record left out: topic {}, partition {}, offset {}: {}", options_.topic,
            record.partition.value(), record.offset.value(),
            record.fate == Fate::kUnread ? "the export has yet to read that offset from the topic"
                                         : "its key has a newer record");
  return {};
}

Status Delivery::add(PartitionId partition, const RecordView& record) {
  Status added = batch_.add(partition, record);
  if (!added.ok() || batch_.is_full()) {
    WEIR_TRY(write_batch());
  }
  if (!added.ok() && added.error().code() == Errc::kInvalidRecord) {
    return reject(partition, record, added.error());
  }
  return added;
}

Status Delivery::write_batch() {
  const std::span<const ExportRecord> records = batch_.records();
  for (std::size_t done = 0; done < records.size();) {
    const Result<ExportDestination::Written> written = destination_.write(records.subspan(done));
    if (!written.ok()) {
      if (written.error().code() != Errc::kInvalidRecord) {
        has_failed_ = true;
        return written.error();
      }
      WEIR_TRY(reject(records[done].partition, batch_.original(done), written.error()));
      ++done;
      continue;
    }
    WEIR_ASSERT(written->records > 0 && written->records <= records.size() - done);
    for (const std::size_t end = done + written->records; done < end; ++done) {
      if (redrive_ || done + 1 == end || records[done + 1].partition != records[done].partition) {
        pass(records[done].partition, batch_.original(done), batch_.deleted_key(done));
      }
    }
    uncommitted_.exported += written->records;
    WEIR_TRY(written->wants_commit ? commit() : commit_if_due());
  }
  batch_.clear();
  return {};
}

Status Delivery::reject(PartitionId partition, const RecordView& record, const Error& reason) {
  const std::string problem =
      fmt::format("topic {}, partition {}, offset {}: {}", options_.topic, partition.value(),
                  record.offset.value(), reason.message());
  switch (options_.on_error) {
    case ExportErrorPolicy::kFail:
      return Error(Errc::kInvalidRecord,
                   problem +
                       ". The export resumes at this record, for example after a change of the "
                       "column's type; to pass it, use --on-error "
                       "dead-letter or skip");
    case ExportErrorPolicy::kSkip:
      WEIR_WARN("record skipped: {}", problem);
      break;
    case ExportErrorPolicy::kDeadLetter:
      WEIR_WARN("record goes to topic {}: {}", dead_letters_.topic(), problem);
      dead_letters_.add(partition, record, reason,
                        redrive_ ? redrive_->record_of(record).redrives : 0);
      break;
  }
  pass(partition, record);
  ++uncommitted_.rejected;
  if (!dead_letters_.is_full()) {
    return {};
  }
  return defers_commits_ ? dead_letters_.flush() : commit();
}

void Delivery::pass(PartitionId partition, const RecordView& record,
                    std::optional<std::uint32_t> deleted_key) {
  if (redrive_) {
    const RedrivenRecord& redriven = redrive_->record_of(record);
    position_.redriven[redrive_->topic][redriven.redrive_partition] = redriven.passed;
    return;
  }
  ExportPosition::Partition& at = position_.partitions[static_cast<std::size_t>(partition.value())];
  if (record.offset >= at.next) {  // the last record of a block is passed twice
    at.deleted_key = deleted_key;
  }
  at.next = record.offset.next();
  at.last = record.offset;
  at.last_checksum = internal::record_checksum(record);
}

Status Delivery::commit_if_due() {
  if (is_committed()) {
    return check_if_due();
  }
  check_due_.reset();
  const MonotonicTime now = system_clock().monotonic();
  if (!commit_due_) {
    // The cap keeps the sum from overflowing.
    commit_due_ = now + std::min<Duration>(destination_.commit_interval(), std::chrono::years(1));
  }
  return now >= *commit_due_ ? commit() : Status();
}

Status Delivery::check_if_due() {
  constexpr Duration kCheckInterval = std::chrono::seconds(1);
  const MonotonicTime now = system_clock().monotonic();
  if (!check_due_) {
    check_due_ = now + kCheckInterval;
  }
  if (now < *check_due_) {
    return {};
  }
  check_due_.reset();
  Status checked = destination_.check_last_commit();
  has_failed_ = !checked.ok();
  return checked;
}

Status Delivery::commit() {
  if (has_failed_ || defers_commits_ || is_committed()) {
    return {};
  }
  has_failed_ = true;
  WEIR_TRY(dead_letters_.flush());
  batch_.save_columns(position_);
  is_in_doubt_ = true;
  WEIR_TRY(destination_.commit(position_));
  is_in_doubt_ = false;
  has_failed_ = false;
  stored_ = position_;
  commit_due_.reset();
  count_commit();
  return {};
}

void Delivery::count_commit() {
  progress_.exported += uncommitted_.exported;
  progress_.rejected += uncommitted_.rejected;
  uncommitted_ = {};
  dead_letters_.on_committed();
}

}  // namespace weir::exporting
