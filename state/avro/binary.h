#pragma once

#include <weir/runtime/varint.h>
#include <weir/state/schemas/avro_resolver.h>

#include <algorithm>
#include <bit>
#include <cstring>
#include <string>
#include <utility>
#include <vector>

// The elements of Avro's binary encoding.

namespace weir::avro::detail {

static_assert(std::endian::native == std::endian::little);

inline std::size_t items_allowed(const Limits& limits, std::size_t bytes) {
  return std::min(limits.items_max, (std::size_t{1} << 16U) + 16 * bytes);
}

// Like weir::is_utf8(), but faster for ASCII.
bool is_valid_text(ByteView text);

// The state of a walk over one value: its remaining limits and the reason why it stopped.
class Walk {
 public:
  Walk(int depth, std::size_t items) : depth_left_(depth), items_left_(items) {}

  // All three return false. within() adds a step to the front of the path.
  [[gnu::cold]] bool fail(std::string problem);
  [[gnu::cold]] bool fail(const char* problem);
  [[gnu::cold]] bool within(std::string_view field);
  // "field a.b: problem"
  std::string failure() const;

  bool enter() { return --depth_left_ >= 0 || fail("the value is nested too deeply"); }
  bool leave() {
    ++depth_left_;
    return true;
  }
  bool charge(std::size_t items) {
    if (items > items_left_) [[unlikely]] {
      return fail("the value has too many fields and items for its size");
    }
    items_left_ -= items;
    return true;
  }
  std::size_t items_left() const { return items_left_; }

 private:
  int depth_left_;
  std::size_t items_left_;
  std::string problem_;
  std::string path_;
};

// Reads from the front of some bytes. Each function returns false after a call to fail().
class Input : public Walk {
 public:
  Input(ByteView bytes, const Limits& limits)
      : Walk(limits.depth_max, items_allowed(limits, bytes.size())), rest_(bytes) {}
  // For bytes that have been validated.
  explicit Input(ByteView bytes) : Walk(INT32_MAX, SIZE_MAX), rest_(bytes) {}

  ByteView rest() const { return rest_; }

  bool read_long(std::int64_t& value) {
    const char* const end = read_varlong(rest_.data(), rest_.data() + rest_.size(), &value);
    if (end == nullptr || (end - rest_.data() == 10 && end[-1] > 1)) [[unlikely]] {
      return fail("a number is truncated or too long");
    }
    rest_.remove_prefix(static_cast<std::size_t>(end - rest_.data()));
    return true;
  }
  // `type` is kInt or kLong.
  bool read_integer(Type type, std::int64_t& value) {
    return read_long(value) && (type == Type::kLong || std::in_range<std::int32_t>(value) ||
                                fail("an int needs more than 32 bits"));
  }
  bool read_fixed(std::size_t size, ByteView& bytes) {
    if (size > rest_.size()) [[unlikely]] {
      return fail("the bytes end inside the value");
    }
    bytes = ByteView(rest_.data(), size);
    rest_.remove_prefix(size);
    return true;
  }
  template <class Real>
  bool read_real(Real& value) {
    ByteView bytes;
    if (!read_fixed(sizeof(value), bytes)) {
      return false;
    }
    std::memcpy(&value, bytes.data(), sizeof(value));
    return true;
  }
  bool read_bytes(ByteView& bytes) {
    std::int64_t size = 0;
    return read_long(size) && (size >= 0 || fail("a length is negative")) &&
           read_fixed(static_cast<std::size_t>(size), bytes);
  }
  bool read_string(ByteView& text) {
    return read_bytes(text) && (is_valid_text(text) || fail("a string is not UTF-8"));
  }
  bool read_boolean(bool& value);
  // Of a union's branch or an enum's symbol.
  bool read_index(std::size_t count, std::size_t& index);
  // Calls `read_item` for each item of an array or entry of a map, until it returns false.
  template <class ReadItem>
  bool read_blocks(ReadItem read_item) {
    if (!enter()) {
      return false;
    }
    for (std::size_t count = 0; read_block(count);) {
      if (count == 0) {
        return leave();
      }
      for (; count > 0; --count) {
        if (!read_item()) {
          return false;
        }
      }
    }
    return false;
  }
  // Checks the structure of a value, but not its text.
  bool skip(const Node& node);
  // Requires that no bytes are left.
  bool finish();

 private:
  bool read_block(std::size_t& count);
  bool skip_record(const Node& node);

  ByteView rest_;
};

inline void put_long(std::int64_t value, std::string& out) {
  char bytes[10];
  out.append(bytes, static_cast<std::size_t>(write_varlong(bytes, value) - bytes));
}
inline void put_count(std::size_t count, std::string& out) {
  put_long(static_cast<std::int64_t>(count), out);
}
inline void put_bytes(ByteView bytes, std::string& out) {
  put_count(bytes.size(), out);
  out += bytes;
}
template <class Real>
void put_real(Real value, std::string& out) {
  char bytes[sizeof(value)];
  std::memcpy(bytes, &value, sizeof(value));
  out.append(bytes, sizeof(bytes));
}

// A big-endian two's-complement number without redundant leading bytes. Zero is one byte.
ByteView shortest_decimal(ByteView bytes);

// Notes where the parts of a value are in an output, so that they can be put in another order.
// Objects must be destroyed in reverse order of their creation, because they share a stack that
// belongs to the thread.
class Parts {
 public:
  struct Span {
    std::size_t begin = 0;
    std::size_t end = 0;
  };

  // The parts begin at the current end of `out`.
  explicit Parts(std::string& out);
  ~Parts() { stack_.resize(base_); }
  Parts(const Parts&) = delete;
  Parts& operator=(const Parts&) = delete;

  // The part from `begin` to the end of the output.
  void add(std::size_t begin) { stack_.push_back({begin, out_.size()}); }
  // Like add(), for parts that arrive in any order.
  void set(std::size_t index, std::size_t begin);

  // Each of these ends the use of the object.
  void arrange();
  void finish_sorted_array();
  // Of entries with equal keys, the last is kept.
  void finish_map();

 private:
  ByteView bytes_of(const Span& span) const;

  std::string& out_;
  std::vector<Span>& stack_;
  std::size_t base_;
  std::size_t start_;
};

// Makes the `count` items from `start` to the end of `out` an array or map of one block.
void finish_block(std::size_t start, std::size_t count, std::string& out);

// Borrows an empty buffer that the thread keeps, so that it usually allocates nothing.
class Scratch {
 public:
  enum Use : std::uint8_t { kParts, kResolved };

  explicit Scratch(Use use);
  ~Scratch();
  Scratch(const Scratch&) = delete;
  Scratch& operator=(const Scratch&) = delete;

  std::string& bytes() { return bytes_; }

 private:
  std::string& home_;
  std::string bytes_;
};

// Errors: kCorrupt if the bytes are not one value within the default limits.
Status validate(const Node& node, ByteView bytes);
Status check_size(const Node& node, ByteView bytes, const Limits& limits);
Error unreadable(const Node& node, std::string_view problem);

}  // namespace weir::avro::detail
