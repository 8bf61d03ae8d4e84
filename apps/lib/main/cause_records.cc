#include "apps/lib/main/cause_records.h"

#include "apps/lib/input/object_splitter.h"

#include <weir/runtime/json_text.h>
#include <weir/state/serde_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::main_program {
namespace {

// A record that cannot be decoded is shown as it is stored.
std::string cause_json(PlainRecords& plain, const std::string& layout, const RecordView& record) {
  const Result<RecordView> converted = plain.convert(record);
  if (!converted.ok() || record.value.is_null()) {
    return json_bytes(record.value);
  }
  // value_json() sorts members and respells numbers, so JSON that fits a line is kept as it is.
  const ByteView bytes = converted->value.view_or_empty();
  const auto is_control = [](unsigned char byte) { return byte < ' '; };
  const bool is_line = layout.starts_with("json") && std::ranges::none_of(bytes, is_control) &&
                       cli::ObjectSplitter().split(bytes).ok();
  return is_line ? std::string(bytes) : state::value_json(layout, bytes);
}

}  // namespace

Result<CauseRecords::Input*> CauseRecords::open(const TopicPartition& partition) {
  if (const auto found = inputs_.find(partition); found != inputs_.end()) {
    return &found->second;
  }
  WEIR_TRY_ASSIGN(auto source, log_.make_source({}));
  WEIR_TRY(source->assign({partition}));
  auto plain =
      std::make_unique<PlainRecords>(partition.topic, topics_.inputs.at(partition.topic), serdes_);
  return &inputs_.emplace(partition, Input{std::move(source), std::move(plain)}).first->second;
}

Result<CauseRecord> CauseRecords::find(const RecordPlace& place) {
  const std::string& topic = place.partition.topic;
  CauseRecord cause{
      fmt::format("{}:{}@{}", topic, place.partition.partition.value(), place.offset.value())};
  if (!topics_.inputs.contains(topic)) {
    return cause;
  }
  WEIR_TRY_ASSIGN(Input* const input, open(place.partition));
  const RecordViews& records = input->block.records;
  if (records.empty() || place.offset < records.front().offset ||
      place.offset > records.back().offset) {
    input->block = {};
    WEIR_TRY(input->source->seek(0, place.offset));
    // A source of the history fails if it gets no records for too long.
    do {
      WEIR_TRY_ASSIGN(auto blocks, input->source->poll(std::chrono::milliseconds(100)));
      for (RecordBlock& block : blocks) {
        WEIR_TRY(Status(block.status));
        if (records.empty()) {
          input->block = std::move(block);
        }
      }
    } while (records.empty() && !input->source->at_end(0));
  }
  const auto record = std::ranges::lower_bound(records, place.offset, {}, &RecordView::offset);
  if (record != records.end() && record->offset == place.offset) {
    cause.origin = origin_ ? origin_(*record) : cause.origin;
    cause.json = cause_json(*input->plain, topics_.inputs.at(topic).value_layout, *record);
  }
  return cause;
}

}  // namespace weir::main_program
