#pragma once

#include "apps/lib/export/core/delivery.h"

#include <weir/runtime/internal/partition_scanner.h>

#include <string>
#include <vector>

namespace weir::exporting {

// Delivers and commits the records of an export's redrive topic (ADR 0019).
// It borrows its arguments.
//
// Bounds: it holds 16 MiB of records, and commits those before it reads more.
class RedriveReader {
 public:
  RedriveReader(Backend& log, const ExportDestination& destination, const ExportOptions& options,
                Delivery& delivery);

  // A new destination gets the whole source, and nothing that was redriven for its predecessor.
  // Must precede its first commit.
  Status pass_all();
  // Must precede the first record of the source after Delivery::open(): only then does the position
  // tell which of the redriven records the source is going to repeat.
  Status start(const internal::GrownTopic& source);
  Status catch_up_if_due(const internal::GrownTopic& source);

 private:
  using Scanner = internal::PartitionScanner;
  using Positions = std::vector<ExportPosition::Partition>;

  TopicPartition partition(std::size_t index) const {
    return {topic_, PartitionId(static_cast<std::int32_t>(index))};
  }
  Status catch_up(const internal::GrownTopic& source);
  // Leaves offsets_ empty if there is no topic to read.
  Status list_offsets();
  Status check_position(Scanner& scanner, std::size_t index, ExportPosition::Partition& at);
  Result<std::vector<RedrivenRecord>> read(Scanner& scanner, Positions& positions);
  bool is_unread(const RedrivenRecord& record) const;

  Backend& log_;
  const ExportDestination& destination_;
  const ExportOptions& options_;
  Delivery& delivery_;
  const std::string topic_;
  std::vector<PartitionOffsets> offsets_;
  MonotonicTime looked_at_{};
  bool is_checked_ = false;  // whether the stored position was compared with this topic
};

}  // namespace weir::exporting
