#pragma once

#include "apps/lib/input/notices.h"

#include <weir/log/producer.h>

#include <cstdint>
#include <string>

namespace weir::cli {

// Writes an input to one topic so that an application reads it in its order, and warns before the
// first record that the topic's retention would delete.
//
// Records without a key or partition go to one partition. An input of a known size of at least 1 MiB
// is divided into consecutive parts instead, one for each partition. Each part is acknowledged before
// the next begins, and equal timestamps are merged by ascending partition, so no record overtakes.
//
// Threading: confined to its owner, which keeps the references alive.
class Backfill {
 public:
  struct Options {
    std::string topic;
    std::uint64_t input_bytes = 0;  // 0: unknown
    bool chooses_partitions = true;
    log::Producer::Callback done = {};  // of each record
  };

  // Errors: those of Admin::describe_topic().
  static Result<Backfill> open(Admin& admin, log::Producer& producer, Notices& notices,
                               Options options);

  // `read_bytes`: how much of the input precedes the record. Errors: the producer's.
  Status send(log::ProducerRecord record, std::uint64_t read_bytes);
  // Whether the producer chooses among several partitions for this record.
  bool spreads(const log::ProducerRecord& record) const {
    return partitions_ > 1 && !record.partition &&
           (!options_.chooses_partitions || !record.key.is_null());
  }

 private:
  Backfill(log::Producer& producer, Notices& notices, Options options)
      : producer_(&producer), notices_(&notices), options_(std::move(options)) {}
  void check_retention(const log::ProducerRecord& record);

  log::Producer* producer_;
  Notices* notices_;
  Options options_;
  std::int32_t partitions_ = 1;
  std::int32_t partition_ = 0;
  Timestamp retained_from_ = 0;        // 0 after the warning
  std::int64_t retention_bytes_ = -1;  // -1 after the warning
  std::int64_t sent_bytes_ = 0;
};

}  // namespace weir::cli
