#include "state/serde/json_labels.h"
#include "state/serde/json_visitor.h"

#include <weir/state/buffered_output.h>
#include <weir/state/internal/packed_row.h>

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <span>
#include <utility>
#include <vector>

namespace weir::internal {
namespace {

constexpr std::size_t kShortTextBytes = 16;
constexpr unsigned char kLongSize = 255;  // the size follows in eight bytes

// Most members are short, and memcpy() with a variable size is a call.
[[gnu::always_inline]] inline void copy_bytes(char* to, const char* from, std::size_t size) {
  if (size > kShortTextBytes) [[unlikely]] {
    std::memcpy(to, from, size);
  } else if (size >= 8) {
    std::memcpy(to, from, 8);
    std::memcpy(to + size - 8, from + size - 8, 8);
  } else if (size >= 4) {
    std::memcpy(to, from, 4);
    std::memcpy(to + size - 4, from + size - 4, 4);
  } else if (size > 0) {
    to[0] = from[0];
    to[size / 2] = from[size / 2];
    to[size - 1] = from[size - 1];
  }
}

// Each function of the two codecs takes the position in the packed row and returns the next one, so
// that it stays in a register.
class RowPacker {
 public:
  using Position = char*;

  explicit RowPacker(std::string& out) : out_(out) {}

  Position begin() { return out_.room(0); }
  void end(Position at) {
    out_.advance(at);
    out_.flush();
  }

  [[gnu::always_inline]] Position number(Position at, const void* value, std::size_t size) {
    at = with_room(at);
    copy_bytes(at, static_cast<const char*>(value), size);
    return at + size;
  }
  [[gnu::always_inline]] Position text(Position at, const std::string& value) {
    if (value.size() > kShortTextBytes) [[unlikely]] {
      return long_text(at, value);
    }
    at = with_room(at);
    *at = static_cast<char>(value.size());
    copy_bytes(at + 1, value.data(), value.size());
    return at + 1 + value.size();
  }
  // Sets `content` to the value, or to null.
  Position optional(Position at, const JsonShape& shape, void* value, void*& content) {
    content = shape.peek(value);
    return put_size(at, content == nullptr ? 0 : 1);
  }
  Position array(Position at, const JsonShape& shape, void* value, void*& first,
                 std::size_t& count) {
    first = shape.count(value, count);
    return put_size(at, count);
  }
  // A byte before each element tells that there is one.
  template <class Code>
  Position elements(Position at, const JsonShape& shape, void* container, Code code) {
    JsonVisitor visitor([&](void* key, void* value) {
      at = code(put_size(at, 1), key, value);
      return true;
    });
    shape.each(container, visitor);
    return put_size(at, 0);
  }

 private:
  static constexpr std::ptrdiff_t kRoomBytes = 2 * kShortTextBytes;

  [[gnu::always_inline]] Position with_room(Position at) {
    return out_.end_of_room() - at < kRoomBytes ? flush(at) : at;
  }
  [[gnu::noinline]] Position flush(Position at) {
    end(at);
    return begin();
  }
  [[gnu::always_inline]] Position put_size(Position at, std::uint64_t size) {
    at = with_room(at);
    *at = static_cast<char>(std::min<std::uint64_t>(size, kLongSize));
    return size < kLongSize ? at + 1 : number(at + 1, &size, sizeof(size));
  }
  [[gnu::noinline]] Position long_text(Position at, const std::string& value) {
    out_.advance(put_size(at, value.size()));
    out_ += value;
    return begin();
  }

  BufferedOutput out_;
};

class RowUnpacker {
 public:
  using Position = const char*;

  [[gnu::always_inline]] static Position number(Position at, void* value, std::size_t size) {
    copy_bytes(static_cast<char*>(value), at, size);
    return at + size;
  }
  [[gnu::always_inline]] static Position text(Position at, std::string& value) {
    const std::size_t size = take_size(at);
    if (value.size() == size) {
      return number(at, value.data(), size);
    }
    value.clear();  // assign() would check for an overlap
    value.append(at, size);
    return at + size;
  }
  static Position optional(Position at, const JsonShape& shape, void* value, void*& content) {
    if (take_size(at) != 0) {
      content = shape.engage(value);
    } else {
      shape.clear(value);
    }
    return at;
  }
  static Position array(Position at, const JsonShape& shape, void* value, void*& first,
                        std::size_t& count) {
    count = take_size(at);
    first = shape.resize(value, count);
    return at;
  }
  template <class Code>
  static Position elements(Position at, const JsonShape& shape, void* container, Code code) {
    JsonVisitor visitor([&](void* key, void* value) {
      at = code(at, key, value);
      return true;
    });
    for (shape.clear(container); take_size(at) != 0;) {
      shape.add(container, visitor);
    }
    return at;
  }

 private:
  [[gnu::always_inline]] static std::size_t take_size(Position& at) {
    const auto size = static_cast<unsigned char>(*at++);
    if (size == kLongSize) [[unlikely]] {
      return word_at<std::uint64_t>(std::exchange(at, at + sizeof(std::uint64_t)));
    }
    return size;
  }
};

// Visits the parts of a row with a codec.
// NOLINTBEGIN(misc-no-recursion): the reader has limited the depth of a row
template <class Codec>
class RowWalk {
 public:
  using Kind = JsonShape::Kind;
  using Position = typename Codec::Position;

  explicit RowWalk(Codec& codec) : codec_(codec) {}

  [[gnu::always_inline]] Position part(Position at, const JsonShape& shape, void* value) {
    if (shape.size == sizeof(std::uint64_t)) {
      return codec_.number(at, value, sizeof(std::uint64_t));
    }
    if (shape.kind == Kind::kString) {
      return codec_.text(at, *static_cast<std::string*>(value));
    }
    return shape.kind == Kind::kObject ? object(at, shape, value) : other(at, shape, value);
  }

  [[gnu::noinline]] Position object(Position at, const JsonShape& shape, void* value) {
    for (const JsonWrittenLabel& label :
         std::span(written_labels_of(shape, value), shape.members.size())) {
      const JsonTarget& target = label.target;
      at = target.shape != nullptr ? part(at, *target.shape, target.in(value))
                                   : member(at, *target.member, value);
    }
    return at;
  }

  [[gnu::noinline]] Position other(Position at, const JsonShape& shape, void* value) {
    if (shape.count != nullptr) {
      return array(at, shape, value);
    }
    if (void* content = nullptr; shape.kind == Kind::kOptional) {
      at = codec_.optional(at, shape, value, content);
      return content == nullptr ? at : part(at, shape.element(), content);
    }
    if (shape.kind == Kind::kSequence || shape.kind == Kind::kMap) {
      return elements(at, shape, value);
    }
    if (shape.kind != Kind::kTuple) {
      return codec_.number(at, value, shape.footprint);
    }
    for (const JsonMember& element : shape.members) {
      at = member(at, element, value);
    }
    return at;
  }

 private:
  [[gnu::noinline]] Position member(Position at, const JsonMember& which, void* parent) {
    return part(at, which.shape(), which.locate(parent));
  }
  Position array(Position at, const JsonShape& shape, void* value) {
    void* first = nullptr;
    std::size_t count = 0;
    at = codec_.array(at, shape, value, first, count);
    const JsonShape& element = shape.element();
    for (std::size_t i = 0; i < count; ++i) {
      at = part(at, element, static_cast<char*>(first) + (i * element.footprint));
    }
    return at;
  }
  [[gnu::noinline]] Position elements(Position first, const JsonShape& shape, void* container) {
    return codec_.elements(first, shape, container, [&](Position at, void* key, void* value) {
      return part(key == nullptr ? at : part(at, shape.key(), key), shape.element(), value);
    });
  }

  Codec& codec_;
};

// A type can contain itself, so each shape is examined once.
bool can_pack_part(const JsonShape& shape, std::vector<const JsonShape*>& seen) {
  if (std::ranges::count(seen, &shape) > 0) {
    return true;
  }
  seen.push_back(&shape);
  const auto is_packed = [&seen](JsonShapeOf part) {
    return part == nullptr || can_pack_part(part(), seen);
  };
  return shape.kind != JsonShape::Kind::kConverted && !shape.is_hashed && is_packed(shape.key) &&
         is_packed(shape.element) &&
         std::ranges::all_of(shape.members, is_packed, &JsonMember::shape);
}
// NOLINTEND(misc-no-recursion)

}  // namespace

bool can_pack(const JsonShape& shape) {
  std::vector<const JsonShape*> seen;
  return can_pack_part(shape, seen);
}

void pack_row(const JsonShape& shape, void* row, std::string& out) {
  RowPacker packer(out);
  packer.end(RowWalk(packer).part(packer.begin(), shape, row));
}

void unpack_row(ByteView bytes, const JsonShape& shape, void* row) {
  RowUnpacker unpacker;
  RowWalk(unpacker).part(bytes.data(), shape, row);
}

}  // namespace weir::internal
