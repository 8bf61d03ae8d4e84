#include "state/avro/binary.h"
#include "state/avro/logical_text.h"

#include <weir/state/schemas/avro_shape.h>
#include <weir/state/serde.h>

#include <fmt/format.h>

namespace weir::avro::detail {
namespace {

// Reads bytes that have the shape's own schema.
class ShapeReader {
 public:
  explicit ShapeReader(Input& in) : in_(in) {}

  bool read(const Shape& shape, void* value) {
    std::int64_t number = 0;
    std::size_t index = 0;
    switch (shape.type) {
      case Type::kBoolean:
        return in_.read_boolean(*static_cast<bool*>(value));
      case Type::kInt:
      case Type::kLong:
        return in_.read_integer(shape.type, number) &&
               (shape.store(value, number) || does_not_fit(number));
      case Type::kFloat:
        return in_.read_real(*static_cast<float*>(value));
      case Type::kDouble:
        return in_.read_real(*static_cast<double*>(value));
      case Type::kString:
        return read_string(*static_cast<std::string*>(value));
      case Type::kBytes:
        return read_bytes(shape, value);
      case Type::kEnum:
        return in_.read_index(shape.symbols.size(), index) &&
               shape.store(value, shape.symbols[index].number);
      case Type::kUnion:
        return in_.read_index(shape.members.size(), index) &&
               read_branch(shape.members[index], value);
      case Type::kRecord:
        return read_record(shape, value);
      case Type::kArray:
      case Type::kMap:
        return read_container(shape, value);
      default:
        return true;
    }
  }

 private:
  class Filler final : public ElementFiller {
   public:
    Filler(ShapeReader& reader, const Shape& element) : reader_(reader), element_(element) {}
    bool fill(std::string* key, void* value) override {
      return (key == nullptr || reader_.read_string(*key)) && reader_.read(element_, value);
    }

   private:
    ShapeReader& reader_;
    const Shape& element_;
  };

  [[gnu::cold]] bool does_not_fit(std::int64_t number) {
    return in_.fail(fmt::format(
        "{} does not fit the member's C++ type; use a wider type or a finer unit", number));
  }

  bool read_string(std::string& value) {
    ByteView text;
    if (!in_.read_string(text)) {
      return false;
    }
    value.assign(text);
    return true;
  }

  bool read_bytes(const Shape& shape, void* value) {
    ByteView bytes;
    if (!in_.read_bytes(bytes)) {
      return false;
    }
    if (shape.logical != Logical::kDecimal) {
      static_cast<Bytes*>(value)->data.assign(bytes);
      return true;
    }
    const std::optional<std::int64_t> unscaled = decimal_to_integer(bytes);
    return unscaled ? shape.store(value, *unscaled)
                    : in_.fail("the decimal needs more than 64 bits; read it as an avro::Value");
  }

  bool read_branch(const ShapeMember& branch, void* value) {
    branch.select(value);
    return read(branch.shape(), branch.locate(value));
  }

  bool read_record(const Shape& shape, void* value) {
    if (!in_.enter() || !in_.charge(shape.members.size())) {
      return false;
    }
    for (const ShapeMember& member : shape.members) {
      if (!read(member.shape(), member.locate(value))) {
        return in_.within(member.name);
      }
    }
    return in_.leave();
  }

  bool read_container(const Shape& shape, void* value) {
    Filler filler(*this, shape.element());
    shape.clear(value);
    return in_.read_blocks([&] { return shape.add(value, filler); });
  }

  Input& in_;
};

Status read_own_bytes(const Resolver& resolver, ByteView bytes, const Shape& shape, void* value) {
  const Node& root = resolver.reader().root();
  WEIR_TRY(check_size(root, bytes, resolver.limits()));
  Input in(bytes, resolver.limits());
  return ShapeReader(in).read(shape, value) && in.finish() ? Status()
                                                           : unreadable(root, in.failure());
}

}  // namespace

Status read_shaped(const Resolver& resolver, ByteView bytes, const Shape& shape, void* value) {
  if (resolver.reader().id() == resolver.writer().id()) {
    return read_own_bytes(resolver, bytes, shape, value);
  }
  Scratch resolved(Scratch::kResolved);
  WEIR_TRY(resolver.convert(bytes, resolved.bytes()));
  return read_own_bytes(resolver, resolved.bytes(), shape, value);
}

}  // namespace weir::avro::detail
