#pragma once

#include <weir/export/destination.h>

#include <cstdint>
#include <optional>
#include <string>

namespace weir::exporting {

// A record of an export's redrive topic, as it was in the source.
struct RedrivenRecord {
  enum class Fate : std::uint8_t {
    kExport,
    kUnread,      // the export has yet to read it from the source
    kSuperseded,  // its key has a newer record
    kDoubtful,    // the source no longer shows whether its key has a newer record
  };

  RecordView view() const {
    return {key ? NullableBytes(*key) : NullableBytes(),
            value ? NullableBytes(*value) : NullableBytes(), offset, timestamp, headers.view()};
  }

  PartitionId partition;
  Offset offset;
  Timestamp timestamp = kNoTimestamp;
  std::optional<std::string> key;
  std::optional<std::string> value;
  Headers headers;
  std::int64_t redrives = 0;
  // Its partition of the redrive topic, and the position there that includes it.
  std::size_t redrive_partition = 0;
  ExportPosition::Partition passed;
  Fate fate = Fate::kExport;
};

}  // namespace weir::exporting
