#pragma once

#include <weir/runtime/bytes.h>
#include <weir/runtime/endian.h>
#include <weir/runtime/result.h>
#include <weir/runtime/types.h>

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

// The primitives of Kafka's message format, for the codecs that scripts/generate_messages.py
// generates from the schema files in this folder.

namespace weir::log::protocol {

struct MessageInfo {
  std::string_view name;
  std::int16_t key;  // API key or record type
  std::int16_t version_min;
  std::int16_t version_max;
  std::int16_t flexible_since;

  constexpr bool has(std::int16_t version) const {
    return version >= version_min && version <= version_max;
  }
  constexpr bool is_flexible(std::int16_t version) const { return version >= flexible_since; }
};

template <class... Messages>
struct MessageList {};

// Opaque bytes. Outside flexible versions their length has 32 bits; that of a string has 16.
struct Bytes {
  std::string data;
  friend bool operator==(const Bytes&, const Bytes&) = default;
};

// Record batches. They are referenced, not copied.
struct Records {
  std::vector<SharedSlice> slices;
  bool is_null = false;
  // Batches that are adjacent in one buffer become one slice.
  void add(SharedSlice next);
  std::size_t size_bytes() const;
  friend bool operator==(const Records& a, const Records& b);
};

template <class T>
concept Integer = std::integral<T> && !std::same_as<T, bool>;

// If one is nullable, a byte precedes it: -1 for null (0 in a record), or else 1.
template <class T>
concept NestedStruct = std::is_aggregate_v<T> && !std::same_as<T, Bytes>;

// Records (records.schema) follow other rules than requests and responses:
// - A negative length is read as null, or as empty if the field is not nullable.
// - A tagged field that is too short for its type is read as zeros.
// - Only the size of the input limits the number of array elements.
// - Writing a string that is too long for its length field is a bug; it is not cut.
enum class WireMode { kRequest, kRecord };

// Reads one message. After the first failure every read gives zeros; check status() at the end.
// Bounds: nothing is allocated for a length that the input cannot hold, and the arrays of a request
// have at most kElementsMax elements in total.
class WireReader {
 public:
  static constexpr std::size_t kElementsMax = 250'000;

  // Records that are read share `input.owner`.
  WireReader(SharedSlice input, std::int16_t version, bool is_flexible,
             WireMode mode = WireMode::kRequest)
      : owner_(std::move(input.owner)),
        rest_(input.bytes),
        version_(version),
        is_flexible_(is_flexible),
        mode_(mode) {}
  // For a format without a schema, which is read field by field. Borrows `bytes`.
  explicit WireReader(ByteView bytes) : WireReader({{}, bytes}, 0, false, WireMode::kRecord) {}

  std::int16_t version() const { return version_; }
  ByteView rest() const { return rest_; }
  bool ok() const { return failure_ == nullptr; }
  // Errors: kCorrupt, with the cause.
  Status status() const;

  // Empty if fewer bytes are left.
  ByteView read_raw(std::size_t size) { return take(static_cast<std::int64_t>(size)); }
  std::uint32_t read_varint();
  template <class T>
  T read() {
    T value{};
    read(value);
    return value;
  }

  template <Integer T>
  void read(T& value) {
    const ByteView bytes = take(sizeof(T));
    value = bytes.empty() ? T{} : load_be<T>(bytes.data());
  }
  void read(bool& value);
  void read(double& value);
  void read(Uuid& value);
  void read(Records& value);
  void read(std::string& value) { read_content(value, read_size(kShort)); }
  void read(Bytes& value) { read_content(value, read_size(kLong)); }
  template <class T>
  void read(std::vector<T>& value) {
    read_content(value, read_size(kLong));
  }
  template <class T>
  void read(std::optional<T>& value) {
    value.reset();
    if (const std::int64_t length = read_length(std::same_as<T, std::string> ? kShort : kLong);
        mode_ == WireMode::kRecord ? length >= 0 : length != -1) {
      read_content(value.emplace(), length);
    }
  }
  template <NestedStruct T>
  void read(std::optional<T>& value) {
    std::int8_t marker = 0;
    read(marker);
    value.reset();
    if (mode_ == WireMode::kRecord ? marker > 0 : marker >= 0) {
      value = T{};
      read(*value);
    }
  }
  template <class Struct>
    requires(!std::integral<Struct>)
  void read(Struct& value) {
    read_fields(*this, value);
  }

 private:
  friend class TaggedFields;
  enum Width { kShort, kLong };

  // Empty if fewer bytes are left.
  ByteView take(std::int64_t size);
  std::int64_t read_length(Width width);
  std::int64_t read_size(Width width);  // of a field that is not nullable
  bool admit_elements(std::int64_t count);
  void fail(const char* cause);
  void read_content(std::string& value, std::int64_t length) { value = take(length); }
  void read_content(Bytes& value, std::int64_t length) { value.data = take(length); }
  template <class T>
  void read_content(std::vector<T>& value, std::int64_t count) {
    value.clear();
    if (mode_ == WireMode::kRecord || admit_elements(count)) {
      for (; count > 0 && failure_ == nullptr; --count) {
        read(value.emplace_back());
      }
    }
  }

  SharedBytes owner_;
  ByteView rest_;
  std::int16_t version_;
  bool is_flexible_;
  WireMode mode_;
  std::size_t elements_ = 0;
  const char* failure_ = nullptr;
};

// Iterates over the tagged fields at the end of a struct. While a field is current, the reader sees
// only its bytes. A field that is not read is skipped.
class TaggedFields {
 public:
  explicit TaggedFields(WireReader& in) : in_(in), left_(in.is_flexible_ ? in.read_varint() : 0) {}
  bool next();
  std::uint32_t tag() const { return tag_; }

 private:
  WireReader& in_;
  std::uint32_t left_;
  std::uint32_t tag_ = 0;
  std::optional<ByteView> after_;  // the input after the current field
};

// Writes one message. A string is cut at 32,767 bytes, the most that clients read.
class WireWriter {
 public:
  WireWriter(std::int16_t version, bool is_flexible, WireMode mode = WireMode::kRequest)
      : version_(version), is_flexible_(is_flexible), mode_(mode) {}
  // For a format without a schema, which is written field by field.
  WireWriter() : WireWriter(0, false, WireMode::kRecord) {}

  std::int16_t version() const { return version_; }
  std::size_t size_bytes() const { return bytes_.size() + records_bytes_; }
  // The message in pieces, for a gathering write.
  std::vector<SharedSlice> slices() const;
  std::string to_string() const&;
  std::string to_string() &&;

  void write_raw(ByteView bytes) { bytes_.append(bytes); }
  void write_varint(std::uint64_t value);

  template <Integer T>
  void write(T value) {
    bytes_.append(sizeof(T), '\0');
    store_be(&bytes_[bytes_.size() - sizeof(T)], value);
  }
  void write(bool value) { bytes_.push_back(value ? '\1' : '\0'); }
  void write(double value);
  void write(const Uuid& value);
  void write(const Records& value);
  void write(const std::string& value);
  void write(const Bytes& value);
  template <class T>
  void write(const std::vector<T>& value) {
    write_length(static_cast<std::int64_t>(value.size()));
    for (const T& element : value) {
      write(element);
    }
  }
  // Before version `nullable_since`, null is written as empty.
  template <class T>
  void write(const std::optional<T>& value, std::int16_t nullable_since = 0) {
    if constexpr (NestedStruct<T>) {
      const int null_marker = mode_ == WireMode::kRecord ? 0 : -1;
      write(static_cast<std::int8_t>(value ? 1 : null_marker));
    }
    if (value) {
      write(*value);
    } else if (NestedStruct<T>) {
      return;
    } else if (version_ < nullable_since) {
      write(T());
    } else if (std::same_as<T, std::string> && !is_flexible_) {
      write(std::int16_t{-1});
    } else {
      write_length(-1);
    }
  }
  template <class Struct>
    requires(!std::integral<Struct>)
  void write(const Struct& value) {
    write_fields(*this, value);
  }

 private:
  friend class TaggedFieldWriter;
  void write_length(std::int64_t length);

  std::int16_t version_;
  bool is_flexible_;
  WireMode mode_;
  std::string bytes_;
  std::vector<std::pair<std::size_t, SharedSlice>> records_;  // by position in bytes_
  std::size_t records_bytes_ = 0;
};

// Writes the tagged fields at the end of a struct.
class TaggedFieldWriter {
 public:
  explicit TaggedFieldWriter(WireWriter& out) : out_(out) {}
  // Requires: ascending tags. The result is valid until the next call.
  WireWriter& add(std::uint32_t tag);
  void finish();

 private:
  WireWriter& out_;
  std::vector<std::pair<std::uint32_t, WireWriter>> fields_;
};

// Bytes after the last field are ignored, as in Kafka. Errors: kCorrupt.
template <class Message>
Result<Message> decode(SharedSlice body, std::int16_t version) {
  WireReader in(std::move(body), version, Message::kInfo.is_flexible(version));
  Message message;
  in.read(message);
  WEIR_TRY(in.status());
  return message;
}

template <class Message>
std::string encode(const Message& message, std::int16_t version) {
  WireWriter out(version, Message::kInfo.is_flexible(version));
  out.write(message);
  return std::move(out).to_string();
}

}  // namespace weir::log::protocol
