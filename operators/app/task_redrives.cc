#include "operators/app/task_redrives.h"

#include "operators/commit/start_offset.h"

#include <weir/runtime/commit_metadata.h>
#include <weir/runtime/logger.h>

#include <algorithm>
#include <utility>

namespace weir::internal {

bool TaskRedrives::Reader::is_due() const {
  return !fetched.empty() && task->fifos().position(fifo) >= fetched.front().due_at;
}

const TaskRedrives::Inserted* TaskRedrives::Reader::unprocessed() const {
  const auto first =
      std::ranges::lower_bound(inserted, task->fifos().next_offset(fifo), {}, &Inserted::in_queue);
  return first == inserted.end() ? nullptr : &*first;
}

Offset TaskRedrives::Reader::position() const {
  if (const Inserted* first = unprocessed(); first != nullptr) {
    return first->in_topic;
  }
  return fetched.empty() ? fetch_offset
                         : fetched.front().block.records[fetched.front().head].offset;
}

void TaskRedrives::add(Task& task, std::size_t fifo) {
  const TopicPartition& input = task.inputs()[fifo];
  if (!is_read(core_, input.topic)) {
    return;
  }
  const AppOptions& options = core_.options();
  const RedriveWatch::Options watched{redrive_topic_of(options.application_id, input.topic),
                                      core_.letter_topic(), options.manual_stepping};
  watches_.try_emplace(input.topic, core_.backend(), watched).first->second.note_new_inputs();
  remove(input);
  readers_.emplace(input, Reader{&task, fifo, {watched.topic, input.partition}});
}

void TaskRedrives::remove(const TopicPartition& input) {
  if (const auto found = readers_.find(input); found != readers_.end()) {
    is_assigned_ = std::erase(started_, &found->second) == 0 && is_assigned_;
    readers_.erase(found);
  }
}

void TaskRedrives::clear() {
  started_.clear();
  readers_.clear();
  source_.reset();
  is_assigned_ = true;
}

Status TaskRedrives::start(Group& group, Reader& reader) {
  Admin& admin = core_.backend().admin();
  WEIR_TRY_ASSIGN(const auto commits, group.committed_stable({&reader.partition, 1}));
  WEIR_TRY_ASSIGN(const PartitionOffsets log, admin.offsets(reader.partition));
  const StartFacts facts{.committed = commits.front(), .log = log, .epoch_end = {}};
  WEIR_TRY_ASSIGN(const StartDecision decided,
                  decide_start(reader.partition, facts, OffsetReset::kEarliest));
  if (!decided.warning.empty()) {
    WEIR_WARN("{} application={}", decided.warning, core_.options().application_id);
  }
  if (decided.offset > log.log_start) {
    purge_redriven(admin, reader.partition, decided.offset);
  }
  reader.committed = reader.fetch_offset = decided.offset;
  started_.push_back(&reader);
  is_assigned_ = false;
  return {};
}

Status TaskRedrives::find_partitions(Group& group) {
  const MonotonicTime now = core_.now();
  const bool has_dropped = std::ranges::any_of(
      readers_, [](const auto& entry) { return entry.second.task->has_dead_letters(); });
  for (auto& [topic, watch] : watches_) {
    if (has_dropped) {
      watch.note_dead_letter();
    }
    if (!watch.is_due(now)) {
      continue;
    }
    watch.look(now);
    for (auto& [input, reader] : readers_) {
      if (input.partition.value() >= watch.partitions() || input.topic != topic ||
          reader.committed != kNoOffset) {
        continue;
      }
      if (Status started = start(group, reader); !started.ok()) {
        watch.note_dead_letter();  // so that the next look comes soon
        return is_retriable(started.error().code()) ? Status() : started;
      }
    }
  }
  return {};
}

Status TaskRedrives::assign() {
  if (source_ == nullptr) {
    WEIR_TRY_ASSIGN(source_, core_.backend().make_source({.read_committed = true}));
  }
  std::vector<TopicPartition> partitions(started_.size());
  std::ranges::transform(started_, partitions.begin(), &Reader::partition);
  WEIR_TRY(source_->assign(std::move(partitions)));
  for (std::uint32_t i = 0; i < started_.size(); ++i) {
    started_[i]->is_paused = false;
    WEIR_TRY(source_->seek(i, started_[i]->fetch_offset));
  }
  is_assigned_ = true;
  return {};
}

Status TaskRedrives::fetch() {
  for (std::uint32_t i = 0; i < started_.size(); ++i) {
    const bool pauses = !started_[i]->fetched.empty();
    if (std::exchange(started_[i]->is_paused, pauses) != pauses) {
      pauses ? source_->pause(i) : source_->resume(i);
    }
  }
  WEIR_TRY_ASSIGN(std::vector<RecordBlock> blocks, source_->poll(Duration::zero()));
  for (RecordBlock& block : blocks) {
    Reader& reader = *started_[block.assignment];
    if (!block.status.ok()) {
      return Error(block.status.error()).with_context("read " + reader.partition.to_string());
    }
    reader.fetch_offset = block.next_offset;
    if (!block.records.empty()) {
      const Offset due_at =
          redrive_due_at(core_.backend().admin(), reader.task->inputs()[reader.fifo], block);
      reader.fetched.push_back({std::move(block), due_at});
    }
  }
  return {};
}

// The records get their original offsets. A queue needs those to ascend and to be below its
// position, which an offset from another partition may not be.
Status TaskRedrives::insert(Reader& reader) {
  Fetched& first = reader.fetched.front();
  const Offset highest = reader.task->fifos().position(reader.fifo).plus(-1);
  RecordBlock run;
  run.owner = first.block.owner;
  reader.inserted.clear();
  for (; first.head < first.block.records.size(); ++first.head) {
    RecordView record = first.block.records[first.head];
    const Offset original =
        std::min(offset_header(record, "__streams.errors.offset", highest), highest);
    if (!run.records.empty() && original <= run.records.back().offset) {
      break;
    }
    reader.inserted.push_back({original, std::exchange(record.offset, original)});
    run.records.push_back(record);
  }
  if (first.head == first.block.records.size()) {
    reader.fetched.pop_front();
  }
  const TopicPartition& input = reader.task->inputs()[reader.fifo];
  if (PlacementGuard* guard = core_.guard_of(input.topic); guard != nullptr) {
    WEIR_TRY(guard->check(input, run.records));
  }
  reader.task->insert(reader.fifo, std::move(run));
  return {};
}

Status TaskRedrives::poll(Group& group) {
  if (readers_.empty()) {
    return {};
  }
  WEIR_TRY(find_partitions(group));
  WEIR_TRY(is_assigned_ ? Status() : assign());
  WEIR_TRY(started_.empty() ? Status() : fetch());
  for (Reader* reader : started_) {
    if (reader->unprocessed() == nullptr) {
      reader->inserted.clear();
    }
    if (reader->is_due() && reader->task->is_drained(reader->fifo)) {
      WEIR_TRY(insert(*reader));
    }
  }
  return {};
}

bool TaskRedrives::is_due(const TopicPartition& input) const {
  const auto found = started_.empty() ? readers_.end() : readers_.find(input);
  return found != readers_.end() && found->second.is_due();
}

bool TaskRedrives::has_inserted(const TopicPartition& input) const {
  const auto found = readers_.find(input);
  return found != readers_.end() && !found->second.inserted.empty();
}

bool TaskRedrives::has_uncommitted() const {
  return std::ranges::any_of(
      started_, [](const Reader* reader) { return reader->position() != reader->committed; });
}

void TaskRedrives::append_uncommitted(std::vector<PartitionOffset>& offsets) const {
  for (const Reader* reader : started_) {
    if (const Offset position = reader->position(); position != reader->committed) {
      // An offset without metadata would be taken for one that a tool has set.
      offsets.emplace_back(reader->partition,
                           CommittedOffset{position, kNoLeaderEpoch, encode_commit_metadata({})});
    }
  }
}

void TaskRedrives::committed() {
  for (Reader* reader : started_) {
    if (const Offset position = reader->position();
        std::exchange(reader->committed, position) != position) {
      purge_redriven(core_.backend().admin(), reader->partition, position);
    }
  }
}

}  // namespace weir::internal
