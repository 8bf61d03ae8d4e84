#pragma once

#include <weir/runtime/typed_topic.h>
#include <weir/state/serde.h>

#include <exception>
#include <string>

namespace weir::internal {

// Serde<T> as the typed producer and consumer use it: nulls are handled and exceptions are errors.
template <class T>
struct FieldCodec {
  static Result<NullableBytes> encode(const T& value, std::string& scratch) {
    try {
      return write_nullable(value, scratch);
    } catch (const std::exception& failure) {
      return Error(Errc::kInvalidRecord, failure.what());
    }
  }

  static Result<T> decode(NullableBytes bytes) {
    try {
      return read_nullable<T>(bytes);
    } catch (const std::exception& failure) {
      return Error(Errc::kCorrupt, failure.what());
    }
  }
};

}  // namespace weir::internal
