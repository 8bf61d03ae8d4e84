#include <weir/runtime/thread_annotations.h>
#include <weir/state/decimal.h>
#include <weir/state/internal/type_layout.h>
#include <weir/state/json_shape.h>
#include <weir/state/serde.h>

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <numeric>
#include <vector>

namespace weir::internal {
namespace {

using EnclosingShapes = std::vector<const JsonShape*>;

// The order of the members of each struct, by their sorted names. It is not in the layout, because
// that is recorded, and reordering members does not change a type.
//
// Threading: shared by all threads.
// Bounds:    one entry for each struct of the program.
class MemberOrders {
 public:
  static MemberOrders& instance() {
    static auto* const orders = new MemberOrders();  // threads can outlive static objects
    return *orders;
  }

  void add(std::span<const JsonMember> members) {
    std::vector<std::string> names;
    std::vector<std::size_t> order = same_order(members.size());
    std::ranges::sort(order, {}, [members](std::size_t i) { return members[i].position; });
    for (const JsonMember& member : members) {
      names.emplace_back(member.name);
    }
    const MutexLock lock(mutex_);
    orders_[std::move(names)] = std::move(order);
  }
  std::vector<std::size_t> find(const std::vector<std::string>& names) {
    const MutexLock lock(mutex_);
    const auto found = orders_.find(names);
    return found == orders_.end() ? same_order(names.size()) : found->second;
  }

 private:
  static std::vector<std::size_t> same_order(std::size_t size) {
    std::vector<std::size_t> order(size);
    std::iota(order.begin(), order.end(), std::size_t{0});
    return order;
  }

  Mutex mutex_;
  std::map<std::vector<std::string>, std::vector<std::size_t>> orders_ WEIR_GUARDED_BY(mutex_);
};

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
    case Kind::kObject:
      MemberOrders::instance().add(shape.members);
      [[fallthrough]];
    default:
      return parts_layout(shape, enclosing);
  }
}

}  // namespace

std::string json_layout(const JsonShape& shape) {
  return compose_layout("json", {shape_layout(shape, {})});
}

}  // namespace weir::internal

std::vector<std::size_t> weir::state::declared_order(const TypeLayout& object) {
  std::vector<std::string> names(object.arguments.size());
  std::ranges::transform(object.arguments, names.begin(), &TypeLayout::member_name);
  return weir::internal::MemberOrders::instance().find(names);
}
