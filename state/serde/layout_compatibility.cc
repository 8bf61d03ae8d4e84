#include <weir/state/internal/type_layout.h>
#include <weir/state/layout_compatibility.h>
#include <weir/state/stored_schemas.h>

#include <algorithm>
#include <array>

namespace weir::internal {
namespace {

using state::TypeLayout;

// Whether every value of the first number type is one of the second.
bool is_wider_number(std::string_view stored, std::string_view current) {
  struct Number {
    std::string_view name;
    int digits;
    bool is_signed;
    bool is_integer;
  };
  constexpr std::array<Number, 10> kNumbers{{{"int8", 7, true, true},
                                             {"int16", 15, true, true},
                                             {"int32", 31, true, true},
                                             {"int64", 63, true, true},
                                             {"uint8", 8, false, true},
                                             {"uint16", 16, false, true},
                                             {"uint32", 32, false, true},
                                             {"uint64", 64, false, true},
                                             {"float", 24, true, false},
                                             {"double", 53, true, false}}};
  const auto* from = std::ranges::find(kNumbers, stored, &Number::name);
  const auto* to = std::ranges::find(kNumbers, current, &Number::name);
  return from != kNumbers.end() && to != kNumbers.end() && from->digits <= to->digits &&
         (to->is_signed || !from->is_signed) && (from->is_integer || !to->is_integer);
}

const TypeLayout* find_argument(const TypeLayout& type, std::string_view name) {
  const auto found = std::ranges::find(type.arguments, name, &TypeLayout::name);
  return found == type.arguments.end() ? nullptr : &*found;
}

// The layout of generic values has no arguments. They can have any schema.
std::string find_avro_obstacle(const TypeLayout& stored, const TypeLayout& current) {
  if (current.arguments.empty()) {
    return {};
  }
  const AvroFormat* format = StoredSchemas::instance().avro();
  if (!stored.is("avro", 2) || !current.is("avro", 2) || format == nullptr) {
    return "the schemas of the stored values are not known";
  }
  const std::string_view stored_id = stored.arguments[1].name;
  const std::string_view current_id = current.arguments[1].name;
  return stored_id == current_id ? "" : format->obstacle(stored_id, current_id);
}

bool has_json_enum(const TypeLayout& type) {
  return type.name == "enum" || std::ranges::any_of(type.arguments, has_json_enum);
}

bool respells_enums(const TypeLayout& stored, const TypeLayout& current) {
  const auto is_converted = [](const TypeLayout& type) {
    return type.is("json", 0) || type.is("any", 0);
  };
  if (is_converted(stored) || is_converted(current)) {
    return has_json_enum(stored) || has_json_enum(current);
  }
  for (std::size_t i = 0; i < stored.arguments.size() && i < current.arguments.size(); ++i) {
    if (stored.name != "enum" && respells_enums(stored.arguments[i], current.arguments[i])) {
      return true;
    }
  }
  return false;
}

class LayoutComparison {
 public:
  // With `keeps_bytes`, a stored value must also be written as the same bytes again.
  explicit LayoutComparison(bool keeps_bytes) : keeps_bytes_(keeps_bytes) {}

  bool accepts(const TypeLayout& stored, const TypeLayout& current) {
    if (stored.name != current.name || stored.version != current.version) {
      return false;
    }
    if (stored.name == "avro" && !keeps_bytes_) {
      avro_obstacle_ = find_avro_obstacle(stored, current);
      return avro_obstacle_.empty();
    }
    if (stored.name == "json") {
      return stored.arguments.empty() || current.arguments.empty() ||
             accepts_json(stored.arguments[0], current.arguments[0]);
    }
    return std::ranges::equal(stored.arguments, current.arguments,
                              [this](const auto& a, const auto& b) { return accepts(a, b); });
  }

  const std::string& avro_obstacle() const { return avro_obstacle_; }

 private:
  bool accepts_json(const TypeLayout& stored, const TypeLayout& current) const {
    if (stored.name == "any" || current.name == "any") {
      return true;
    }
    if (stored.name != current.name) {
      return !keeps_bytes_ &&
             (current.is("optional", 1) ? accepts_json(stored, current.arguments[0])
                                        : is_wider_number(stored.name, current.name));
    }
    if (stored.version != current.version) {
      return false;
    }
    if (stored.name == "object") {
      return accepts_members(stored, current);
    }
    if (stored.name == "enum") {
      return std::ranges::all_of(stored.arguments, [&](const TypeLayout& enumerator) {
        return find_argument(current, enumerator.name) != nullptr;
      });
    }
    return std::ranges::equal(stored.arguments, current.arguments,
                              [this](const auto& a, const auto& b) { return accepts_json(a, b); });
  }

  // Removing one member while adding another is refused, because a rename would lose its values.
  bool accepts_members(const TypeLayout& stored, const TypeLayout& current) const {
    std::size_t kept = 0;
    for (const TypeLayout& member : current.arguments) {
      const TypeLayout* before = find_argument(stored, member.name);
      if (member.arguments.empty() || (before != nullptr && before->arguments.empty())) {
        return before != nullptr && before->version == member.version;
      }
      if (before == nullptr ? member.arguments[0].name != "optional"
                            : !accepts_json(before->arguments[0], member.arguments[0])) {
        return false;
      }
      kept += before == nullptr ? 0 : 1;
    }
    const bool removes = kept < stored.arguments.size();
    const bool adds = kept < current.arguments.size();
    return keeps_bytes_ ? !removes && !adds : !removes || !adds;
  }

  bool keeps_bytes_;
  std::string avro_obstacle_;
};

bool accepts_layout(std::string_view stored, std::string_view current, bool keeps_bytes) {
  return stored == current || LayoutComparison(keeps_bytes)
                                  .accepts(state::take_layout(stored), state::take_layout(current));
}

}  // namespace

bool is_same_layout(std::string_view stored, std::string_view current) {
  return accepts_layout(stored, current, true);
}

bool is_readable_layout(std::string_view stored, std::string_view current) {
  return accepts_layout(stored, current, false);
}

bool may_respell_enums(std::string_view stored, std::string_view current) {
  return respells_enums(state::take_layout(stored), state::take_layout(current));
}

bool has_avro(std::string_view layout) {
  return layout.find("avro<") != std::string_view::npos;
}

std::string avro_obstacle(std::string_view stored, std::string_view current) {
  LayoutComparison comparison(false);
  comparison.accepts(state::take_layout(stored), state::take_layout(current));
  return comparison.avro_obstacle();
}

}  // namespace weir::internal
