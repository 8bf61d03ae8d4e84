#include "state/serde/json_number_texts.h"
#include "state/serde/json_parser.h"
#include "state/serde/json_scan.h"
#include "state/serde/json_visitor.h"
#include "state/serde/scaled_number.h"

#include <weir/runtime/iso_8601.h>
#include <weir/runtime/json_text.h>
#include <weir/state/json_document.h>
#include <weir/state/json_shape.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bit>
#include <bitset>
#include <cmath>
#include <limits>

namespace weir::internal {
namespace {

// Fills a value from a parsed document, as its JsonShape directs. Every function returns false
// after it has recorded a problem; the callers then add their part of the path.
class ShapedJsonReader {
 public:
  using Element = simdjson::dom::element;
  using Kind = JsonShape::Kind;

  explicit ShapedJsonReader(ByteView json) : numbers_(json) {}

  // The two most common kinds are inlined into the loops.
  bool read(const Element& element, const JsonShape& shape, void* value) {
    if (shape.kind == Kind::kString && element.is_string()) {
      *static_cast<std::string*>(value) = element.get_string().value_unsafe();
      return true;
    }
    if (shape.kind == Kind::kInteger && element.type() == simdjson::dom::element_type::INT64 &&
        store_json_integer(element.get_int64().value_unsafe(), shape, value)) {
      return true;
    }
    return read_other(element, shape, value);
  }

  Error error() const {
    return {Errc::kCorrupt,
            fmt::format("cannot read JSON: {} {}; correct the record or the type",
                        path_.empty() ? "the value" : "the member '" + path_ + "'", problem_)};
  }

 private:
  static constexpr std::size_t kQuotedBytesMax = 64;

  [[gnu::noinline]] bool read_other(Element element, const JsonShape& shape, void* value) {
    switch (shape.kind) {
      case Kind::kBool:
        return is_ok(element.get(*static_cast<bool*>(value))) || mismatch(element, "true or false");
      case Kind::kString:
        return mismatch(element, "a string");
      case Kind::kInteger:
        return read_integer(element, shape, value);
      case Kind::kTime:
        if (element.is_string()) {
          return read_time(element, shape, value);
        }
        return is_json_time_text(shape)
                   ? mismatch(element,
                              "a time such as \"2026-03-01T12:30:15Z\" (for a number, declare its "
                              "unit, as in std::chrono::sys_time<std::chrono::milliseconds>)")
                   : read_integer(element, shape, value);
      case Kind::kFloat:
        return read_float(element, shape, value);
      case Kind::kDecimal:
      case Kind::kEpoch:
        return read_scaled(element, shape, value);
      case Kind::kEnum:
        return read_enum(element, shape, value);
      case Kind::kOptional:
        shape.clear(value);
        return element.is_null() || add(element, shape, value);
      case Kind::kConverted:
        return read_converted(element, shape, value);
      default:
        return read_nested(element, shape, value);
    }
  }

  static bool is_ok(simdjson::error_code code) { return code == simdjson::SUCCESS; }

  static std::string describe(Element element) {
    if (std::string_view text; is_ok(element.get(text))) {
      return "the string " + json_string(text.substr(0, kQuotedBytesMax));
    }
    if (element.is_array() || element.is_object()) {
      return element.is_array() ? "an array" : "an object";
    }
    nlohmann::json scalar;
    copy_to_document(element, scalar, 0);
    return scalar.dump();
  }

  [[gnu::cold, gnu::noinline]] bool fail(std::string problem) {
    problem_ = std::move(problem);
    return false;
  }
  [[gnu::cold, gnu::noinline]] bool mismatch(Element element, std::string_view expected) {
    return fail(fmt::format("is {}, but must be {}", describe(element), expected));
  }
  [[gnu::cold, gnu::noinline]] bool fail_within(std::string_view name) {
    const std::string quoted = json_string(name.substr(0, kQuotedBytesMax));
    path_.insert(0, "/" + quoted.substr(1, quoted.size() - 2));
    return false;
  }

  // 2e3 and 2.0 are integers too, as long as a double holds them exactly.
  static bool get_integer(Element element, std::int64_t& number) {
    constexpr double kExactMax = 0x1p53;
    if (is_ok(element.get(number))) [[likely]] {
      return true;
    }
    double real = 0;
    if (!is_ok(element.get(real)) || real != std::floor(real) || std::abs(real) >= kExactMax) {
      return false;
    }
    number = static_cast<std::int64_t>(real);
    return true;
  }

  bool read_integer(Element element, const JsonShape& shape, void* value) {
    if (std::int64_t number = 0;
        get_integer(element, number) && store_json_integer(number, shape, value)) [[likely]] {
      return true;
    }
    if (std::uint64_t large = 0;
        is_ok(element.get(large)) && large <= largest_json_integer(shape)) {
      shape.store(value, large);
      return true;
    }
    if (std::string_view text; shape.is_character && is_ok(element.get(text)) && text.size() == 1) {
      shape.store(value, static_cast<unsigned char>(text.front()));
      return true;
    }
    return mismatch(element, fmt::format("an integer from {} to {}", smallest_json_integer(shape),
                                         largest_json_integer(shape)));
  }

  // Rounds down to a whole tick.
  bool read_time(Element element, const JsonShape& shape, void* value) {
    const std::optional<Iso8601Time> time = parse_json_time(element.get_string().value_unsafe());
    if (!time) {
      return mismatch(element, fmt::format("{}a time such as \"2026-03-01T12:30:15Z\"",
                                           is_json_time_text(shape) ? "" : "an integer or "));
    }
    return store_json_time(*time, shape, value) ||
           mismatch(element, "within the range of its time point");
  }

  bool read_float(Element element, const JsonShape& shape, void* value) {
    double number = 0;
    if (!is_ok(element.get(number))) {
      std::string_view text;
      if (!is_ok(element.get(text)) ||
          (text != "NaN" && text != "Infinity" && text != "-Infinity")) {
        return mismatch(element, "a number");
      }
      const double infinity = text == "Infinity" ? HUGE_VAL : -HUGE_VAL;
      number = text == "NaN" ? std::nan("") : infinity;
    } else if (shape.size == sizeof(float) && std::isinf(static_cast<float>(number))) {
      return mismatch(element, "within the range of a float");
    }
    shape.store(value, std::bit_cast<std::uint64_t>(number));
    return true;
  }

  static std::string scaled_requirement(std::string_view text, const JsonShape& shape) {
    constexpr std::array<std::string_view, 4> kUnits{"nano", "micro", "milli", ""};
    return shape.kind == Kind::kDecimal
               ? decimal_requirement(parse_scaled(text, shape.scale).fit, shape.scale)
               : fmt::format("a time from 1678 to 2261, in {}seconds since 1970",
                             kUnits.at(static_cast<std::size_t>(shape.scale / 3)));
  }

  bool read_scaled(Element element, const JsonShape& shape, void* value) {
    if (std::string_view text; is_ok(element.get(text))) {
      return store_json_scaled(text, shape, value) ||
             mismatch(element, scaled_requirement(text, shape));
    }
    std::string text = describe(element);  // exact for an integer
    if (element.type() == simdjson::dom::element_type::DOUBLE) {
      const std::optional<std::string_view> digits =
          numbers_.find(element.get_double().value_unsafe(), shape.scale);
      if (!digits) {
        return fail("is too close to another number of the document, and must be a string");
      }
      text = *digits;
    }
    return store_json_scaled(text, shape, value) ||
           fail(fmt::format("is {}, but must be {}", text.substr(0, kQuotedBytesMax),
                            scaled_requirement(text, shape)));
  }

  // A number is accepted too, because nlohmann::json writes an enum that way by default.
  bool read_enum(Element element, const JsonShape& shape, void* value) {
    auto found = shape.enumerators.end();
    if (std::string_view name; is_ok(element.get(name))) {
      found = std::ranges::find(shape.enumerators, name, &JsonEnumerator::name);
    } else if (std::int64_t number = 0; is_ok(element.get(number))) {
      found = std::ranges::find(shape.enumerators, static_cast<std::uint64_t>(number),
                                &JsonEnumerator::bits);
    }
    if (found != shape.enumerators.end()) {
      shape.store(value, found->bits);
      return true;
    }
    std::string names;
    for (const JsonEnumerator& enumerator : shape.enumerators) {
      names.append(names.empty() ? "one of " : ", ").append(json_string(enumerator.name));
    }
    return mismatch(element, names);
  }

  bool read_converted(Element element, const JsonShape& shape, void* value) {
    nlohmann::json document;
    if (!copy_to_document(element, document, depth_)) {
      return fail("is nested too deeply");
    }
    try {
      const Status status = shape.from_document(document, value);
      return status.ok() || fail(fmt::format("is not valid ({})", status.error().message()));
    } catch (const std::exception& cause) {
      return fail(fmt::format("is not valid ({})", cause.what()));
    }
  }

  bool read_nested(Element element, const JsonShape& shape, void* value) {
    if (depth_ == kJsonDepthMax) {
      return fail("is nested too deeply");
    }
    const bool needs_object = shape.kind == Kind::kObject ||
                              (shape.kind == Kind::kMap && shape.key().kind == Kind::kString);
    if (needs_object ? !element.is_object() : !element.is_array()) {
      return mismatch(element, needs_object ? "an object" : "an array");
    }
    ++depth_;
    bool is_read = false;
    if (shape.kind == Kind::kObject) {
      is_read = read_members(element.get_object().value_unsafe(), shape, value);
    } else if (needs_object) {
      is_read = read_entries(element.get_object().value_unsafe(), shape, value);
    } else {
      is_read = read_elements(element.get_array().value_unsafe(), shape, value);
    }
    --depth_;
    return is_read;
  }

  [[gnu::flatten]] bool read_members(simdjson::dom::object fields, const JsonShape& shape,
                                     void* object) {
    const std::span<const JsonMember> members = shape.members;
    std::bitset<kJsonMembersMax> is_present;
    for (const simdjson::dom::key_value_pair field : fields) {
      const auto member = std::ranges::find_if(members, [&](const JsonMember& candidate) {
        return field.key.starts_with(candidate.name.front()) && field.key == candidate.name;
      });
      if (member == members.end()) {
        continue;
      }
      if (!read(field.value, member->shape(), member->locate(object))) {
        return fail_within(member->name);
      }
      is_present[static_cast<std::size_t>(member - members.begin())] = true;
    }
    for (std::size_t i = 0; i < members.size(); ++i) {
      if (is_present[i]) {
        continue;
      }
      if (members[i].shape().kind != Kind::kOptional) {
        return fail("is missing, and it is not a std::optional") || fail_within(members[i].name);
      }
      members[i].shape().clear(members[i].locate(object));
    }
    return true;
  }

  bool read_entries(simdjson::dom::object fields, const JsonShape& shape, void* map) {
    shape.clear(map);
    for (const simdjson::dom::key_value_pair field : fields) {
      JsonVisitor entry([&](void* key, void* value) {
        *static_cast<std::string*>(key) = field.key;
        return read(field.value, shape.element(), value);
      });
      if (!shape.add(map, entry)) {
        return fail_within(field.key);
      }
    }
    return true;
  }

  bool read_elements(simdjson::dom::array elements, const JsonShape& shape, void* value) {
    const bool is_tuple = shape.kind == Kind::kTuple;
    if (!is_tuple) {
      shape.clear(value);
    } else if (elements.size() != shape.members.size()) {
      return fail(
          fmt::format("has {} elements, but must have {}", elements.size(), shape.members.size()));
    }
    std::size_t index = 0;
    for (const Element element : elements) {
      if (is_tuple
              ? !read(element, shape.members[index].shape(), shape.members[index].locate(value))
              : !add(element, shape, value)) {
        return fail_within(std::to_string(index));
      }
      ++index;
    }
    return true;
  }

  bool add(Element element, const JsonShape& shape, void* container) {
    JsonVisitor visitor([&](void* key, void* value) {
      if (key == nullptr) {
        return read(element, shape.element(), value);
      }
      simdjson::dom::array pair;
      if (!is_ok(element.get(pair)) || pair.size() != 2) {
        return mismatch(element, "an array of a key and a value");
      }
      return (read(pair.at(0).value_unsafe(), shape.key(), key) || fail_within("0")) &&
             (read(pair.at(1).value_unsafe(), shape.element(), value) || fail_within("1"));
    });
    return shape.add(container, visitor);
  }

  JsonNumberTexts numbers_;
  int depth_ = 0;
  std::string path_;
  std::string problem_;
};

// Rewrites valid JSON that simdjson refuses, and explains why other bytes are not JSON.
Result<std::string> normalized_json(ByteView bytes) {
  WEIR_TRY_ASSIGN(const nlohmann::json document, parse_json_document(bytes));
  if (const std::size_t at = bytes.find('\0'); at != ByteView::npos) {
    return Error(Errc::kCorrupt,
                 fmt::format("cannot read JSON: a zero byte follows the value, at offset {}", at));
  }
  return document.dump();
}

}  // namespace

[[gnu::noinline]] Status parse_shaped_json(ByteView bytes, const JsonShape& shape, void* value) {
  JsonParser parser;
  std::optional<simdjson::dom::element> root = parser.parse(bytes);
  if (!root) [[unlikely]] {
    WEIR_TRY_ASSIGN(const std::string normalized, normalized_json(bytes));
    root = parser.parse(normalized);
    if (!root) {
      return Error(Errc::kCorrupt,
                   fmt::format("cannot read JSON: {} bytes are too many to parse", bytes.size()));
    }
  }
  ShapedJsonReader reader(bytes);
  return reader.read(*root, shape, value) ? Status() : Status(reader.error());
}

Status read_shaped_json(ByteView bytes, const JsonShape& shape, void* value) {
  if (scan_shaped_json(bytes, shape, value)) {
    return {};
  }
  return parse_shaped_json(bytes, shape, value);
}

}  // namespace weir::internal
