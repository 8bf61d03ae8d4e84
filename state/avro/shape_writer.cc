#include "state/avro/binary.h"

#include <weir/runtime/endian.h>
#include <weir/state/schemas/avro_shape.h>
#include <weir/state/serde.h>

#include <fmt/format.h>

namespace weir::avro::detail {
namespace {

class ShapeWriter {
 public:
  ShapeWriter(Walk& walk, std::string& out) : walk_(walk), out_(out) {}

  bool write(const Shape& shape, const void* value) {
    switch (shape.type) {
      case Type::kBoolean:
        out_.push_back(*static_cast<const bool*>(value) ? '\1' : '\0');
        return true;
      case Type::kInt:
      case Type::kLong:
        return write_integer(shape, value);
      case Type::kFloat:
        put_real(*static_cast<const float*>(value), out_);
        return true;
      case Type::kDouble:
        put_real(*static_cast<const double*>(value), out_);
        return true;
      case Type::kString:
        return write_string(*static_cast<const std::string*>(value));
      case Type::kBytes:
        return write_bytes(shape, value);
      case Type::kEnum:
        return write_enum(shape, value);
      case Type::kUnion:
        return write_union(shape, value);
      case Type::kRecord:
        return walk_.enter() && write_record(shape, value) && walk_.leave();
      case Type::kArray:
      case Type::kMap:
        return walk_.enter() && write_container(shape, value) && walk_.leave();
      default:
        return true;
    }
  }

 private:
  class Visitor final : public ElementVisitor {
   public:
    // `parts` is null if the order of the elements is already defined.
    Visitor(ShapeWriter& writer, const Shape& element, Parts* parts)
        : writer_(writer), element_(element), parts_(parts) {}
    bool visit(const std::string* key, const void* value) override {
      const std::size_t begin = writer_.out_.size();
      if ((key != nullptr && !writer_.write_string(*key)) || !writer_.write(element_, value)) {
        return false;
      }
      if (parts_ != nullptr) {
        parts_->add(begin);
      }
      return true;
    }

   private:
    ShapeWriter& writer_;
    const Shape& element_;
    Parts* parts_;
  };

  bool write_integer(const Shape& shape, const void* value) {
    std::int64_t number = 0;
    if (!shape.load(value, number) ||
        (shape.type == Type::kInt && !std::in_range<std::int32_t>(number))) {
      return walk_.fail(fmt::format("the number does not fit an Avro {}", type_name(shape.type)));
    }
    put_long(number, out_);
    return true;
  }

  bool write_string(const std::string& text) {
    put_bytes(text, out_);
    return is_valid_text(text) || walk_.fail("a string is not UTF-8; use weir::Bytes");
  }

  bool write_bytes(const Shape& shape, const void* value) {
    if (shape.logical != Logical::kDecimal) {
      put_bytes(static_cast<const Bytes*>(value)->data, out_);
      return true;
    }
    std::int64_t unscaled = 0;
    shape.load(value, unscaled);
    char bytes[sizeof(unscaled)];
    store_be(bytes, unscaled);
    put_bytes(shortest_decimal(ByteView(bytes, sizeof(bytes))), out_);
    for (int digit = 0; digit < shape.precision && unscaled != 0; ++digit) {
      unscaled /= 10;
    }
    return unscaled == 0 ||
           walk_.fail(fmt::format("the decimal has more than {} digits", shape.precision));
  }

  bool write_enum(const Shape& shape, const void* value) {
    std::int64_t number = 0;
    shape.load(value, number);
    const auto found = std::ranges::find(shape.symbols, number, &ShapeSymbol::number);
    put_long(found - shape.symbols.begin(), out_);
    return found != shape.symbols.end() ||
           walk_.fail(fmt::format("the enum value {} has no name in BOOST_DESCRIBE_ENUM", number));
  }

  bool write_member(const ShapeMember& member, const void* object) {
    return write(member.shape(), member.locate(const_cast<void*>(object)));
  }

  bool write_union(const Shape& shape, const void* value) {
    const std::size_t index = shape.branch(value);
    put_count(index, out_);
    return index < shape.members.size() ? write_member(shape.members[index], value)
                                        : walk_.fail("the variant has no value");
  }

  bool write_record(const Shape& shape, const void* value) {
    return walk_.charge(shape.members.size()) &&
           std::ranges::all_of(shape.members, [&](const ShapeMember& member) {
             return write_member(member, value) || walk_.within(member.name);
           });
  }

  bool write_container(const Shape& shape, const void* value) {
    const std::size_t count = shape.count(value);
    const std::size_t start = out_.size();
    const bool is_sorted = shape.type == Type::kMap || shape.is_unordered;
    Parts parts(out_);
    Visitor visitor(*this, shape.element(), is_sorted ? &parts : nullptr);
    if (!walk_.charge(count) || !shape.each(value, visitor)) {
      return false;
    }
    if (shape.type == Type::kMap) {
      parts.finish_map();
    } else if (shape.is_unordered) {
      parts.finish_sorted_array();
    } else {
      finish_block(start, count, out_);
    }
    return true;
  }

  Walk& walk_;
  std::string& out_;
};

}  // namespace

Status write_shaped(const Shape& shape, const void* value, std::string& out) {
  const Limits limits;
  const std::size_t start = out.size();
  Walk walk(limits.depth_max, limits.items_max);
  if (ShapeWriter(walk, out).write(shape, value)) {
    const std::size_t bytes = out.size() - start;
    if (bytes <= limits.bytes_max &&
        limits.items_max - walk.items_left() <= items_allowed(limits, bytes)) {
      return {};
    }
    walk.fail("the value has too many bytes or items to be read again");
  }
  out.resize(start);
  return Error(Errc::kInvalidArgument, "cannot write Avro: " + walk.failure());
}

}  // namespace weir::avro::detail
