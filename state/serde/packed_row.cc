#include "state/serde/json_labels.h"

#include <weir/state/internal/packed_row.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

namespace weir::internal {
namespace {

// Collects short parts, because std::string::append() is a call.
class RowPacker {
 public:
  explicit RowPacker(std::string& out) : out_(out) {}

  void number(const void* value, std::size_t size) {
    if (size > buffer_.size() - used_) [[unlikely]] {
      flush();
      out_.append(static_cast<const char*>(value), size);
    } else {
      std::memcpy(buffer_.data() + std::exchange(used_, used_ + size), value, size);
    }
  }
  void text(const std::string& value) {
    const auto size = static_cast<std::uint32_t>(value.size());
    number(&size, sizeof(size));
    number(value.data(), size);
  }
  void* optional(const JsonShape& shape, void* value) {
    void* const content = shape.peek(value);
    const bool has_value = content != nullptr;
    number(&has_value, 1);
    return content;
  }
  void flush() { out_.append(buffer_.data(), std::exchange(used_, 0)); }

 private:
  std::string& out_;
  std::array<char, 64> buffer_{};
  std::size_t used_ = 0;
};

class RowUnpacker {
 public:
  explicit RowUnpacker(ByteView bytes) : at_(bytes.data()) {}

  void number(void* value, std::size_t size) { std::memcpy(value, take(size), size); }
  void text(std::string& value) {
    std::uint32_t size = 0;
    number(&size, sizeof(size));
    if (value.size() != size) {
      value.resize(size);
    }
    number(value.data(), size);
  }
  void* optional(const JsonShape& shape, void* value) {
    if (*take(1) != 0) {
      return shape.engage(value);
    }
    shape.clear(value);
    return nullptr;
  }

 private:
  const char* take(std::size_t size) { return std::exchange(at_, at_ + size); }

  const char* at_;
};

// NOLINTBEGIN(misc-no-recursion): without a container, a type cannot contain itself
template <class Codec>
void code_composite(const JsonShape& shape, void* value, Codec& codec);

template <class Codec>
[[gnu::always_inline]] inline void code_part(const JsonShape& shape, void* value, Codec& codec) {
  if (shape.size == sizeof(std::uint64_t)) {
    codec.number(value, sizeof(std::uint64_t));
  } else if (shape.kind == JsonShape::Kind::kString) {
    codec.text(*static_cast<std::string*>(value));
  } else if (shape.size != 0 || shape.kind == JsonShape::Kind::kBool) {
    codec.number(value, std::max(shape.size, sizeof(bool)));
  } else {
    code_composite(shape, value, codec);
  }
}

template <class Codec>
void code_composite(const JsonShape& shape, void* value, Codec& codec) {
  if (shape.kind == JsonShape::Kind::kOptional) {
    if (void* const content = codec.optional(shape, value)) {
      code_part(shape.element(), content, codec);
    }
    return;
  }
  const JsonWrittenLabel* const labels =
      shape.kind == JsonShape::Kind::kObject ? written_labels_of(shape, value) : nullptr;
  for (std::size_t i = 0; i < shape.members.size(); ++i) {
    if (labels != nullptr && labels[i].target.shape != nullptr) [[likely]] {
      code_part(*labels[i].target.shape, labels[i].target.in(value), codec);
    } else {
      code_part(shape.members[i].shape(), shape.members[i].locate(value), codec);
    }
  }
}

}  // namespace

// An unordered container would change the order of its elements.
bool can_pack(const JsonShape& shape) {
  using Kind = JsonShape::Kind;
  if (shape.kind == Kind::kOptional) {
    return can_pack(shape.element());
  }
  return shape.kind != Kind::kSequence && shape.kind != Kind::kMap &&
         shape.kind != Kind::kConverted &&
         std::ranges::all_of(shape.members,
                             [](const JsonMember& member) { return can_pack(member.shape()); });
}
// NOLINTEND(misc-no-recursion)

void pack_row(const JsonShape& shape, void* row, std::string& out) {
  RowPacker packer(out);
  code_part(shape, row, packer);
  packer.flush();
}

void unpack_row(ByteView bytes, const JsonShape& shape, void* row) {
  RowUnpacker unpacker(bytes);
  code_part(shape, row, unpacker);
}

}  // namespace weir::internal
