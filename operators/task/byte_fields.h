#pragma once

#include <weir/runtime/bytes.h>
#include <weir/runtime/endian.h>
#include <weir/runtime/result.h>

#include <cstdint>
#include <string>

// Big-endian fields, as in the formats of the joins (docs/internals/formats/joins.md).

namespace weir::internal {

template <class T>
void append_number(T number, std::string& out) {
  char bytes[sizeof(T)];
  store_be(bytes, number);
  out.append(bytes, sizeof(T));
}

// An int32 length, -1 for null, and the bytes.
inline void append_with_length(NullableBytes bytes, std::string& out) {
  append_number(bytes.is_null() ? -1 : static_cast<std::int32_t>(bytes.size()), out);
  out.append(bytes.view_or_empty());
}

// Reading past the end yields empty fields and makes status() fail.
class ByteFieldReader {
 public:
  explicit ByteFieldReader(ByteView bytes) : rest_(bytes) {}

  ByteView bytes(std::size_t size) {
    if (size > rest_.size()) {
      is_valid_ = false;
      size = 0;
    }
    const ByteView field = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return field;
  }
  // Everything except the last `size` bytes.
  ByteView all_but(std::size_t size) {
    return bytes(rest_.size() < size ? size : rest_.size() - size);
  }
  template <class T>
  T number() {
    const ByteView field = bytes(sizeof(T));
    return field.empty() ? T() : load_be<T>(field.data());
  }
  NullableBytes with_length() {
    const auto size = number<std::int32_t>();
    return size < 0 ? NullableBytes() : NullableBytes(bytes(static_cast<std::size_t>(size)));
  }

  void require(bool condition) { is_valid_ = is_valid_ && condition; }
  bool is_valid() const { return is_valid_; }
  Status status(const char* what) const {
    if (is_valid_) {
      return {};
    }
    return Error(Errc::kCorrupt, std::string(what) +
                                     " is malformed; check that only this application writes to "
                                     "its internal topics");
  }

 private:
  ByteView rest_;
  bool is_valid_ = true;
};

}  // namespace weir::internal
