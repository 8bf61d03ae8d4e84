#include "apps/weir/mirror_writer.h"

#include <fmt/format.h>

namespace weir::cli {

Result<std::unique_ptr<MirrorWriter>> MirrorWriter::open(Backend& log, const std::string& topic,
                                                         const std::string& key,
                                                         Compression compression) {
  SinkOptions options;
  options.client_id = "weir-mirror";
  options.batch_bytes = 256U << 10U;
  options.compression = compression;
  options.transactional_id = fmt::format("weir-mirror/{}/{}", topic, key);
  WEIR_TRY_ASSIGN(auto writer, importing::FencedWriter::open(
                                   log, {topic + kMirrorPositionSuffix, key}, options));
  return std::unique_ptr<MirrorWriter>(new MirrorWriter(topic, std::move(writer)));
}

Status MirrorWriter::refresh_topic() {
  WEIR_TRY_ASSIGN(records_, writer_->sink().open_topic(topic_));
  return {};
}

Status MirrorWriter::write(PartitionId partition, const RecordView& record) {
  return writer_->write(records_.handle, partition,
                        {record.key, record.value, record.timestamp, record.headers});
}

}  // namespace weir::cli
