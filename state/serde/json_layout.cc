#include <weir/runtime/thread_annotations.h>
#include <weir/state/decimal.h>
#include <weir/state/internal/type_layout.h>
#include <weir/state/json_shape.h>
#include <weir/state/serde.h>

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <numeric>
#include <utility>
#include <vector>

namespace weir::internal {
namespace {

struct LayoutContext {
  std::vector<const JsonShape*> enclosing = {};
  bool names_characters = false;
};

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

std::string shape_layout(const JsonShape& shape, LayoutContext context);

std::string integer_layout(const JsonShape& shape) {
  if (shape.tick_numerator != 0) {
    return fmt::format("{}<{},{}>", shape.kind == JsonShape::Kind::kTime ? "timestamp" : "duration",
                       shape.tick_numerator, shape.tick_denominator);
  }
  return fmt::format("{}int{}", shape.is_signed ? "" : "u", 8 * shape.size);
}

std::string parts_layout(const JsonShape& shape, const LayoutContext& context) {
  std::vector<std::string> parts;
  for (const JsonEnumerator& enumerator : shape.enumerators) {
    parts.emplace_back(enumerator.name);
  }
  std::ranges::sort(parts);
  for (const JsonMember& member : shape.members) {
    const std::string type = shape_layout(member.shape(), context);
    parts.push_back(member.name.empty()
                        ? type
                        : compose_layout(state::escape_member_name(member.name), {type}));
  }
  const char* name = shape.kind == JsonShape::Kind::kEnum    ? "enum"
                     : shape.kind == JsonShape::Kind::kTuple ? "tuple"
                                                             : "object";
  return parts.empty() ? name : compose_layout(name, parts);
}

std::string shape_layout(const JsonShape& shape, LayoutContext context) {
  using Kind = JsonShape::Kind;
  if (shape.kind == Kind::kObject && std::ranges::count(context.enclosing, &shape) > 0) {
    return "any";
  }
  context.enclosing.push_back(&shape);
  switch (shape.kind) {
    case Kind::kBool:
      return "bool";
    case Kind::kString:
      return "string";
    case Kind::kInteger:
    case Kind::kTime:
      return shape.is_character && context.names_characters ? "char" : integer_layout(shape);
    case Kind::kFloat:
      return shape.size == sizeof(float) ? "float" : "double";
    case Kind::kOptional:
    case Kind::kSequence:
      return compose_layout(shape.kind == Kind::kOptional ? "optional" : "array",
                            {shape_layout(shape.element(), context)});
    case Kind::kMap:
      return compose_layout(
          "map", {shape_layout(shape.key(), context), shape_layout(shape.element(), context)});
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
      return parts_layout(shape, context);
  }
}

std::string layout_with_characters(const JsonShape& shape) {
  return compose_layout("json", {shape_layout(shape, {.names_characters = true})});
}

// The results of json_reading_layout() for the types that have a char.
//
// Threading: shared by all threads.
// Bounds:    one entry for each such type of the program.
class ReadingLayouts {
 public:
  static ReadingLayouts& instance() {
    static auto* const layouts = new ReadingLayouts();  // threads can outlive static objects
    return *layouts;
  }

  void add(const std::string& layout, std::string reading) {
    const MutexLock lock(mutex_);
    readings_[layout] = std::move(reading);
  }
  std::string find(const std::string& layout) {
    const MutexLock lock(mutex_);
    const auto found = readings_.find(layout.substr(0, layout.rfind('>') + 1));  // without versions
    return found == readings_.end() ? layout : found->second;
  }

 private:
  Mutex mutex_;
  std::map<std::string, std::string> readings_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace

std::string json_layout(const JsonShape& shape) {
  std::string layout = compose_layout("json", {shape_layout(shape, {})});
  if (layout.find("int8") != std::string::npos) {
    if (std::string reading = layout_with_characters(shape); reading != layout) {
      ReadingLayouts::instance().add(layout, std::move(reading));
    }
  }
  return layout;
}

std::string json_reading_layout(const std::string& layout, const JsonShape* shape) {
  return shape != nullptr && layout.starts_with(json_layout(*shape))
             ? layout_with_characters(*shape)
             : ReadingLayouts::instance().find(layout);
}

}  // namespace weir::internal

std::vector<std::size_t> weir::state::declared_order(const TypeLayout& object) {
  std::vector<std::string> names(object.arguments.size());
  std::ranges::transform(object.arguments, names.begin(), &TypeLayout::member_name);
  return weir::internal::MemberOrders::instance().find(names);
}
