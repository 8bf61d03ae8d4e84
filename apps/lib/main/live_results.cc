#include "apps/lib/main/live_results.h"

#include "apps/lib/cli/topic_reader.h"
#include "apps/lib/main/topic_records.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::main_program {
namespace {

// With the names of their positions. A topic may be created only when the application starts.
Result<std::map<TopicPartition, std::string>> partitions_of(Admin& admin,
                                                            const LiveResults::Outputs& outputs) {
  std::map<TopicPartition, std::string> partitions;
  for (const auto& [name, type] : outputs) {
    const Result<TopicDescription> topic = admin.describe_topic(name);
    if (!topic.ok() && topic.error().code() != Errc::kUnknownTopic) {
      return topic.error();
    }
    for (std::int32_t i = 0; topic.ok() && i < topic->partitions; ++i) {
      partitions[{name, PartitionId(i)}] = fmt::format("{}:{}:{}", name, topic->id.to_string(), i);
    }
  }
  return partitions;
}

}  // namespace

Result<LiveResults::Positions> LiveResults::ends_of(Admin& admin, const Outputs& outputs) {
  WEIR_TRY_ASSIGN(const auto partitions, partitions_of(admin, outputs));
  Positions ends;
  for (const auto& [partition, name] : partitions) {
    WEIR_TRY_ASSIGN(const PartitionOffsets range, admin.offsets(partition));
    ends[name] = range.last_stable.value();
  }
  return ends;
}

LiveResults::LiveResults(Backend& log, const ResultPrinter& printer, const Topology& topology,
                         SerdeEnvironment serdes, Positions start)
    : log_(log),
      printer_(printer),
      topology_(topology),
      serdes_(std::move(serdes)),
      positions_(std::move(start)) {}

Status LiveResults::print(const Outputs& outputs) {
  WEIR_TRY_ASSIGN(const auto partitions, partitions_of(log_.admin(), outputs));
  const auto column = outputs.size() > 1 || has_chosen_outputs_ ? ResultLines::Name::kColumn
                                                                : ResultLines::Name::kOmitted;
  for (const auto& [partition, name] : partitions) {
    std::unique_ptr<Output>& output = outputs_[partition];
    if (output == nullptr) {
      const internal::UserTopic& topic = outputs.at(partition.topic);
      output = std::make_unique<Output>(
          partition.topic, has_registry_serde(topic) ? topic : internal::UserTopic(), serdes_,
          printer_.lines_of(partition.topic, topic, topology_, column));
    }
    if (Status printed = print_partition(*output, partition, positions_[name]); !printed.ok()) {
      output->source.reset();  // it may be ahead of the position
      return printed;
    }
    printed_[partition] = Offset(positions_[name]);
  }
  return {};
}

Status LiveResults::print_partition(Output& output, const TopicPartition& partition,
                                    std::int64_t& position) {
  WEIR_TRY_ASSIGN(const PartitionOffsets range, log_.admin().offsets(partition));
  if (position < range.log_start.value() || position > range.log_end.value()) {
    const Offset next = std::clamp(Offset(position), range.log_start, range.log_end);
    WEIR_WARN("{} no longer has offset {}, so its results are printed from offset {} on",
              partition.to_string(), position, next.value());
    position = next.value();
    output.source.reset();
  }
  if (output.source == nullptr) {
    WEIR_TRY_ASSIGN(output.source, log_.make_source({.read_committed = true}));
    WEIR_TRY(output.source->assign({partition}));
    WEIR_TRY(output.source->seek(0, Offset(position)));
  }
  cli::Output out;
  while (position < range.last_stable.value()) {
    WEIR_TRY_ASSIGN(const auto blocks, cli::poll_before(*output.source, 0, range.last_stable));
    for (const RecordBlock& block : blocks) {
      WEIR_TRY(block.status);
      for (const RecordView& written : block.records) {
        if (written.offset.value() >= position) {
          WEIR_TRY_ASSIGN(const RecordView record, output.records.convert(written));
          out.write(output.lines.of(record));
          position = written.offset.value() + 1;
        }
      }
    }
    if (!out.flush()) {
      return Error(Errc::kClosed,
                   "stdout cannot be written; start the program again with an output that works");
    }
    position = output.source->position(0).value();
  }
  return {};
}

}  // namespace weir::main_program
