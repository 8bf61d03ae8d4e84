#include "tests/cluster/sim/history.h"

#include "log/format/record/batch_decoder.h"
#include "log/format/record/control_record.h"

#include <algorithm>

namespace weir::log::sim {
namespace {

bool has_setting(const TopicImage& topic, const std::string& name, const std::string& value) {
  const auto found = topic.config.find(name);
  return found != topic.config.end() && found->second == value;
}

LoggedRecord logged_record(const BatchHeader& header, const RecordView& view) {
  LoggedRecord record{.offset = view.offset,
                      .leader_epoch = header.leader_epoch,
                      .key = std::string(view.key.view_or_empty()),
                      .value = std::string(view.value.view_or_empty()),
                      .producer = header.producer_id,
                      .producer_epoch = header.producer_epoch,
                      .is_transactional = header.is_transactional()};
  if (header.is_control()) {
    const bool commits = parse_control_record(view).value().type == ControlType::kCommit;
    record.marker = commits ? Outcome::kCommitted : Outcome::kAborted;
  } else if (header.base_sequence >= 0) {
    record.sequence = header.base_sequence +
                      static_cast<std::int32_t>(view.offset.value() - header.base_offset.value());
  }
  return record;
}

}  // namespace

std::string LoggedRecord::to_string() const {
  std::string text = value.substr(0, 24);
  std::ranges::replace_if(text, [](char c) { return c < ' ' || c > '~'; }, '.');
  return fmt::format("[offset {} epoch {} producer {}/{} sequence {} {}]", offset.value(),
                     leader_epoch.value(), producer.value(), producer_epoch.value(), sequence,
                     marker ? "marker" : text);
}

bool is_intact(ByteView batches) {
  while (batches.size() >= kBatchHeaderBytes) {
    const Result<BatchHeader> header = read_batch_header(batches);
    if (!header.ok() || !verify_batch(batches.substr(0, header->size_bytes())).ok()) {
      return false;
    }
    batches.remove_prefix(header->size_bytes());
  }
  return batches.empty();
}

std::vector<LoggedRecord> records_of(ByteView batches, Offset& end) {
  std::vector<LoggedRecord> records;
  while (!batches.empty()) {
    const BatchHeader header = read_batch_header(batches).value();
    RecordViews views;
    SharedBytes decompressed;
    WEIR_ASSERT(
        decode_records(header, batches.substr(0, header.size_bytes()), {}, views, decompressed)
            .ok());
    for (const RecordView& view : views) {
      records.push_back(logged_record(header, view));
    }
    end = header.next_offset();
    batches.remove_prefix(header.size_bytes());
  }
  return records;
}

PartitionHistory::PartitionHistory(Simulation& simulation, TopicPartition partition,
                                   const TopicImage& topic)
    : name(std::move(partition)),
      topic_id(topic.id),
      is_durable(!has_setting(topic, "weir.durability", "memory")),
      is_compacted(has_setting(topic, "cleanup.policy", "compact")),
      expires_deletions(topic.config.contains("delete.retention.ms")),
      simulation_(simulation) {}

const LoggedRecord* PartitionHistory::at(Offset offset) const {
  return offset >= Offset(0) && offset < end() ? &records_[index_of(offset)] : nullptr;
}

void PartitionHistory::witness(const LoggedRecord& record, const std::string& who) {
  if (const LoggedRecord* known = at(record.offset)) {
    WEIR_SIM_CHECK(simulation_, *known == record, "a committed record never changes",
                   "{}: {} has {} instead of {}", name.to_string(), who, record.to_string(),
                   known->to_string());
    return;
  }
  WEIR_SIM_CHECK(simulation_, record.offset == end(), "committed offsets have no gaps",
                 "{}: {} has {} after end {}", name.to_string(), who, record.to_string(),
                 end().value());
  if (record.offset == end()) {
    append(record);
  }
}

void PartitionHistory::append(const LoggedRecord& record) {
  WEIR_SIM_CHECK(simulation_,
                 records_.empty() || records_.back().leader_epoch <= record.leader_epoch,
                 "leader epochs do not fall along a log", "{}: {} follows {}", name.to_string(),
                 record.to_string(), records_.back().to_string());
  records_.push_back(record);
  outcomes_.push_back(record.is_transactional && !record.marker ? Outcome::kOpen
                                                                : Outcome::kCommitted);
  if (record.producer != kNoProducerId) {
    follow_producer(record);
  }
}

void PartitionHistory::follow_producer(const LoggedRecord& record) {
  Producer& producer = producers_[record.producer];
  WEIR_SIM_CHECK(simulation_, record.producer_epoch >= producer.epoch,
                 "a fenced producer appends nothing", "{}: {} follows producer epoch {}",
                 name.to_string(), record.to_string(), producer.epoch.value());
  if (record.producer_epoch > producer.epoch) {
    producer.epoch = record.producer_epoch;
    producer.next_sequence = 0;
  }
  if (record.marker) {
    for (const Offset offset : std::exchange(producer.open, {})) {
      outcomes_[index_of(offset)] = *record.marker;
    }
    return;
  }
  if (record.is_transactional) {
    producer.open.push_back(record.offset);
  }
  if (!name.topic.starts_with("__")) {
    WEIR_SIM_CHECK(simulation_, record.sequence == producer.next_sequence,
                   "an idempotent producer's records are committed once and in order",
                   "{}: {} instead of sequence {}", name.to_string(), record.to_string(),
                   producer.next_sequence);
    ++producer.next_sequence;
  }
}

bool PartitionHistory::is_obsolete(const LoggedRecord& record) const {
  if (!is_compacted) {
    return false;
  }
  if (record.marker || record.value.empty() || outcome_at(record.offset) == Outcome::kAborted) {
    return true;
  }
  return std::any_of(
      records_.begin() + record.offset.value() + 1, records_.end(), [&](const LoggedRecord& later) {
        return later.key == record.key && outcome_at(later.offset) == Outcome::kCommitted;
      });
}

}  // namespace weir::log::sim
