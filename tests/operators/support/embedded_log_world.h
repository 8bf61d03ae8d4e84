#pragma once

#include "tests/operators/support/app_world.h"

#include <weir/log/embedded_log.h>

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <string_view>

namespace weir::test {

// A World whose applications run on the embedded log, with its buffers, transactions and groups.
struct EmbeddedLogWorld : World {
  EmbeddedLogWorld() {
    log::EmbeddedLogOptions settings;
    settings.files = &files;
    settings.clock = &clock;
    settings.executor = &executor;
    settings.wal_file_bytes_min = settings.wal_file_bytes_max = 256U << 10U;
    settings.disk_reserve_bytes = 64U << 10U;
    settings.offsets_partitions = settings.transaction_partitions = 1;
    embedded = log::EmbeddedLog::open("data", settings).value();
    backend = embedded.get();
  }

  void create(const std::string& topic, std::int32_t count) const {
    EXPECT_TRUE(backend->admin().create_topic({topic, count, {}}).ok());
  }
  void append(const TopicPartition& to, ByteView key, ByteView value, Timestamp time,
              int copies = 1) const {
    const auto sink = backend->make_sink({}).value();
    const std::vector records(
        static_cast<std::size_t>(copies),
        RecordRef{.key = key, .value = value, .timestamp = time, .headers = {}});
    EXPECT_TRUE(sink->send(sink->open_topic(to.topic).value().handle, to.partition, records).ok());
    EXPECT_TRUE(sink->flush().ok());
  }
  // The values that a read_committed consumer sees in partition 0.
  std::vector<std::string> visible(const std::string& topic) const {
    const auto source = backend->make_source({.read_committed = true}).value();
    EXPECT_TRUE(source->assign({{topic, PartitionId(0)}}).ok());
    EXPECT_TRUE(source->seek(0, Offset(0)).ok());
    std::vector<std::string> values;
    while (!source->at_end(0)) {
      const std::vector<RecordBlock> blocks = source->poll(Duration::zero()).value();
      for (const RecordBlock& block : blocks) {
        for (const RecordView& record : block.records) {
          values.emplace_back(record.value.view_or_empty());
        }
      }
    }
    return values;
  }

  std::unique_ptr<log::EmbeddedLog> embedded;
};

// The sum over all labels.
inline double metric_total(App& app, std::string_view name) {
  double sum = 0;
  for (const MetricSample& sample : app.metrics().read()) {
    sum += sample.name == name ? sample.value : 0;
  }
  return sum;
}

}  // namespace weir::test
