#include "apps/lib/report/record_writer.h"

#include "apps/lib/report/field_decoder.h"
#include "apps/lib/report/json_values.h"

#include <weir/log/internal/log_survey.h>
#include <weir/runtime/internal/keyed_sink.h>
#include <weir/runtime/json_text.h>
#include <weir/runtime/rng.h>
#include <weir/state/serde_text.h>

#include <fmt/format.h>

namespace weir::report {
namespace {

constexpr Duration kWriteTimeMax = std::chrono::seconds(10);

NullableBytes nullable_view(const std::optional<std::string>& bytes) {
  return bytes ? NullableBytes(*bytes) : NullableBytes();
}

PartitionId partition_of_new(const NewRecord& record, const internal::KeyLayout& layout) {
  if (record.partition) {
    return PartitionId(*record.partition);
  }
  if (record.key) {
    return layout.place(ByteView(*record.key));
  }
  return PartitionId(
      static_cast<std::int32_t>(Rng(entropy_seed()).between(0, layout.partitions - 1)));
}

}  // namespace

Result<std::string> encode_field(std::string_view format, std::string_view text) {
  if (format == "text" || format == "string" || (format == "json" && Json::accept(text))) {
    return std::string(text);
  }
  if (format != "json" && format != "hex" && !is_number_format(format)) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("the format {} cannot be written here; choose text, json, hex or a "
                             "number such as long",
                             json_string(format.substr(0, 64))));
  }
  // value_bytes() takes the digits of a floating-point number as hex if they can be.
  const bool is_whole_float = (format == "float" || format == "double") && !text.empty() &&
                              text.find_first_not_of("0123456789") == std::string_view::npos;
  Result<std::string> bytes =
      state::value_bytes(format, std::string(text) + (is_whole_float ? ".0" : ""));
  if (format == "json" || !bytes.ok()) {
    return Error(Errc::kInvalidArgument, fmt::format("{} is not valid in the format {}",
                                                     json_string(text.substr(0, 64)), format));
  }
  return bytes;
}

Result<std::string> encode_with_schema(const std::shared_ptr<SchemaRegistry>& registry,
                                       std::string_view topic, RecordPart part,
                                       std::string_view json) {
  WEIR_TRY_ASSIGN(const RecordEncoder encoder,
                  RecordEncoder::for_topic({registry, {}}, topic, std::nullopt, {.part = part}));
  std::string bytes;
  Headers unused;  // the id goes in front of the bytes
  WEIR_TRY(encoder.from_json(json, bytes, unused));
  return bytes;
}

Status check_user_topic(std::string_view topic) {
  if (topic == "_schemas" || log::is_log_topic(std::string(topic))) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("topic {} is internal, and a record could damage it", topic));
  }
  return {};
}

Result<WrittenRecord> write_record(Backend& log, const std::string& topic,
                                   const NewRecord& record) {
  WEIR_TRY(check_user_topic(topic));
  WEIR_TRY_ASSIGN(const auto sink, log.make_sink({.client_id = "weir-console",
                                                  .block_max = kWriteTimeMax,
                                                  .compression = {},
                                                  .transactional_id = {},
                                                  .delivery_timeout = kWriteTimeMax}));
  WEIR_TRY_ASSIGN(SinkTopicInfo target, sink->open_topic(topic));
  internal::KeyLayout layout{target.partitions};
  if (record.key && !record.partition) {
    WEIR_TRY_ASSIGN(const internal::KeyedTopic keyed, internal::KeyedTopic::open(*sink, topic));
    WEIR_TRY_ASSIGN(layout, keyed.layout());
    target = {keyed.info().handle, layout.partitions, target.id};
  }
  const PartitionId partition = partition_of_new(record, layout);
  if (partition.value() < 0 || partition.value() >= target.partitions) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("topic {} has partitions 0 to {}, not {}", topic,
                             target.partitions - 1, partition.value()));
  }
  const RecordRef sent{nullable_view(record.key), nullable_view(record.value), record.timestamp,
                       record.headers.view()};
  WEIR_TRY(sink->send(target.handle, partition, {&sent, 1}));
  WEIR_TRY_ASSIGN(const std::vector<FlushedPartition> flushed, sink->flush());
  if (flushed.empty()) {
    return WrittenRecord{{topic, partition}, kNoOffset};
  }
  return WrittenRecord{{topic, flushed.front().partition}, flushed.front().end_offset.plus(-1)};
}

Json written_record_json(const WrittenRecord& written) {
  return {{"topic", written.partition.topic},
          {"partition", written.partition.partition.value()},
          {"offset", wide(written.offset)}};
}

}  // namespace weir::report
