#include <weir/state/decimal.h>
#include <weir/state/internal/type_layout.h>
#include <weir/state/json_shape.h>
#include <weir/state/serde.h>

#include <fmt/format.h>

#include <algorithm>
#include <vector>

namespace weir::internal {
namespace {

using EnclosingShapes = std::vector<const JsonShape*>;

std::string shape_layout(const JsonShape& shape, EnclosingShapes enclosing);

std::string integer_layout(const JsonShape& shape) {
  if (shape.tick_numerator != 0) {
    return fmt::format("{}<{},{}>", shape.kind == JsonShape::Kind::kTime ? "timestamp" : "duration",
                       shape.tick_numerator, shape.tick_denominator);
  }
  return fmt::format("{}int{}", shape.is_signed ? "" : "u", 8 * shape.size);
}

std::string parts_layout(const JsonShape& shape, const EnclosingShapes& enclosing) {
  std::vector<std::string> parts;
  for (const JsonEnumerator& enumerator : shape.enumerators) {
    parts.emplace_back(enumerator.name);
  }
  std::ranges::sort(parts);
  for (const JsonMember& member : shape.members) {
    const std::string type = shape_layout(member.shape(), enclosing);
    parts.push_back(member.name.empty()
                        ? type
                        : compose_layout(state::escape_member_name(member.name), {type}));
  }
  const char* name = shape.kind == JsonShape::Kind::kEnum    ? "enum"
                     : shape.kind == JsonShape::Kind::kTuple ? "tuple"
                                                             : "object";
  return parts.empty() ? name : compose_layout(name, parts);
}

std::string shape_layout(const JsonShape& shape, EnclosingShapes enclosing) {
  using Kind = JsonShape::Kind;
  if (shape.kind == Kind::kObject && std::ranges::count(enclosing, &shape) > 0) {
    return "any";
  }
  enclosing.push_back(&shape);
  switch (shape.kind) {
    case Kind::kBool:
      return "bool";
    case Kind::kString:
      return "string";
    case Kind::kInteger:
    case Kind::kTime:
      return integer_layout(shape);
    case Kind::kFloat:
      return shape.size == sizeof(float) ? "float" : "double";
    case Kind::kOptional:
    case Kind::kSequence:
      return compose_layout(shape.kind == Kind::kOptional ? "optional" : "array",
                            {shape_layout(shape.element(), enclosing)});
    case Kind::kMap:
      return compose_layout(
          "map", {shape_layout(shape.key(), enclosing), shape_layout(shape.element(), enclosing)});
    case Kind::kDecimal:
      return fmt::format("decimal<{}>", shape.scale);
    case Kind::kEpoch:
      return fmt::format("epoch<1,{}>", shape.tick_denominator / power_of_ten(shape.scale));
    case Kind::kConverted:
      return "any";
    default:
      return parts_layout(shape, enclosing);
  }
}

}  // namespace

std::string json_layout(const JsonShape& shape) {
  return compose_layout("json", {shape_layout(shape, {})});
}

}  // namespace weir::internal
