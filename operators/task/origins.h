#pragma once

#include "operators/task/stamp.h"

#include <weir/runtime/bytes.h>

#include <cstddef>
#include <cstdint>
#include <string>

namespace weir::internal {

// Gives each record that a task writes an *origin*: bytes that sort the records of one stamp as one
// thread would produce them, whichever task does (docs/internals/formats/repartition.md). It names
// the released row or the record that caused it, and counts the earlier results of that cause.
//
// The origins of one stamp never decrease, so readers keep the task's own order in any case.
//
// Pure. Threading: confined to the task. Bounds: an origin is cut off after kOriginBytesMax.
class Origins {
 public:
  // `depth` grows along each path of sub-topologies.
  explicit Origins(std::size_t depth) : depth_(depth) {}

  // The next results are those of a record with this origin. `input` counts from 1, and is 0 if no
  // other cause can have the record's stamp.
  void begin_record(std::size_t input, ByteView origin);
  // The next results are those of a row, which the operator with the number `release` releases in
  // the order of `rank` and `key`.
  void begin_release(std::size_t release, std::uint64_t rank, ByteView key);
  // That of the next result, which has this stamp. It is valid until the next call.
  ByteView next(Stamp stamp);

  // The highest that a result with this stamp has.
  ByteView last(Stamp stamp) const { return stamp == last_stamp_ ? ByteView(last_) : ByteView(); }
  // After a restart, with what last() returned.
  void restore(Stamp stamp, ByteView origin);

 private:
  std::size_t depth_;
  std::string cause_;
  std::uint32_t results_ = 0;  // of that cause
  std::string next_;
  Stamp last_stamp_ = kUnstamped;
  std::string last_;
};

}  // namespace weir::internal
