#pragma once

#include <weir/operators/internal/erased.h>

#include <cstdint>

namespace weir::internal {

// Gives the bytes under which a join stores a value. A value that is unchanged since its source read
// it keeps the bytes of its record, unless those of that input are much longer than its encoding,
// as when the type has only a few of their members. A sample of the records decides that.
//
// Threading: confined to the task.
class RowEncoder {
 public:
  RowEncoder(ErasedSerde& serde, const TaskContext& task) : serde_(serde), task_(task) {}

  // Valid until the next write() of the serde, and while the record is processed.
  ByteView encode(const void* value) {
    const SourceValue& source = task_.source_value();
    if (source.object != value || source.type != serde_.type() || source.bytes.is_null()) {
      return serde_.write(value);
    }
    const ByteView read = source.bytes.view();
    if (records_++ % kSampleInterval == 0) {
      const ByteView encoded = serde_.write(value);
      const bool is_compact = read.size() <= encoded.size() + (encoded.size() / 4);
      read_bytes_max_ = is_compact ? 2 * read.size() : 0;
      return is_compact ? read : encoded;
    }
    return read.size() <= read_bytes_max_ ? read : serde_.write(value);
  }

 private:
  static constexpr std::uint32_t kSampleInterval = 64;

  ErasedSerde& serde_;
  const TaskContext& task_;
  std::uint32_t records_ = 0;
  std::size_t read_bytes_max_ = 0;
};

}  // namespace weir::internal
