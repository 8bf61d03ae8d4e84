#include "state/avro/json_printer.h"

#include "state/avro/binary.h"
#include "state/avro/logical_text.h"
#include "state/avro/schema_text.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <array>
#include <cmath>

namespace weir::avro::detail {
namespace {

constexpr unsigned kind_bit(JsonTree::Kind kind) {
  return 1U << static_cast<unsigned>(kind);
}

unsigned printed_kinds(const Node& node) {
  constexpr unsigned kNumber = kind_bit(JsonTree::Kind::kNumber);
  constexpr unsigned kString = kind_bit(JsonTree::Kind::kString);
  constexpr unsigned kObject = kind_bit(JsonTree::Kind::kObject);
  switch (node.type) {
    case Type::kNull:
      return kind_bit(JsonTree::Kind::kNull);
    case Type::kBoolean:
      return kind_bit(JsonTree::Kind::kBoolean);
    case Type::kInt:
    case Type::kLong:
      return has_calendar_text(node) ? kNumber | kString : kNumber;
    case Type::kFloat:
    case Type::kDouble:
      return kNumber | kString;
    case Type::kString:
    case Type::kEnum:
      return kString;
    case Type::kBytes:
    case Type::kFixed:
      return kString | kObject;
    case Type::kArray:
      return kind_bit(JsonTree::Kind::kArray);
    default:
      return kObject;
  }
}

std::string bytes_json(const Node& node, ByteView bytes) {
  if (node.logical == Logical::kDecimal) {
    const std::optional<std::string> text = format_decimal(bytes, node.scale);
    return text ? json_string(*text) : fmt::format(R"({{"hex":"{}"}})", hex_text(bytes));
  }
  if (node.logical == Logical::kUuid) {
    return json_string(format_uuid(bytes));
  }
  if (node.logical == Logical::kDuration) {
    std::array<std::uint32_t, 3> parts{};
    std::memcpy(parts.data(), bytes.data(), sizeof(parts));
    return fmt::format(R"({{"months":{},"days":{},"milliseconds":{}}})", parts[0], parts[1],
                       parts[2]);
  }
  return json_bytes(bytes);
}

class JsonPrinter {
 public:
  JsonPrinter(ByteView bytes, std::string& out) : in_(bytes), out_(out) {}

  bool print(const Node& node) {
    ByteView bytes;
    std::size_t index = 0;
    bool flag = false;
    switch (node.type) {
      case Type::kNull:
        return put("null");
      case Type::kBoolean:
        return in_.read_boolean(flag) && put(flag ? "true" : "false");
      case Type::kInt:
      case Type::kLong:
        return print_integer(node);
      case Type::kFloat:
        return print_real<float>();
      case Type::kDouble:
        return print_real<double>();
      case Type::kString:
        return print_string();
      case Type::kBytes:
        return in_.read_bytes(bytes) && put(bytes_json(node, bytes));
      case Type::kFixed:
        return in_.read_fixed(node.size, bytes) && put(bytes_json(node, bytes));
      case Type::kEnum:
        return in_.read_index(node.symbols.size(), index) && put(json_string(node.symbols[index]));
      case Type::kUnion:
        return in_.read_index(node.branches.size(), index) && print_branch(node, index);
      case Type::kRecord:
        return print_record(node);
      case Type::kArray:
      case Type::kMap:
        break;
    }
    return print_container(node);
  }

 private:
  bool put(std::string_view text) {
    out_ += text;
    return true;
  }

  bool print_string() {
    ByteView text;
    return in_.read_bytes(text) && put(json_string(text));
  }

  bool print_integer(const Node& node) {
    std::int64_t number = 0;
    if (!in_.read_long(number)) {
      return false;
    }
    const auto text = has_calendar_text(node) ? format_calendar(node, number) : std::nullopt;
    return put(text ? json_string(*text) : std::to_string(number));
  }

  template <class Real>
  bool print_real() {
    Real number = 0;
    if (!in_.read_real(number)) {
      return false;
    }
    if (std::isnan(number)) {
      return put(R"("NaN")");
    }
    if (std::isinf(number)) {
      return put(number > 0 ? R"("Infinity")" : R"("-Infinity")");
    }
    const std::string text = fmt::format("{}", number);
    return put(text) && put(text.find_first_of(".e") == std::string::npos ? ".0" : "");
  }

  bool print_branch(const Node& node, std::size_t index) {
    const Node& branch = *node.branches[index];
    if (branch.type == Type::kNull || !names_its_branch(node)) {
      return print(branch);
    }
    return put("{") && put(json_string(branch_name(branch))) && put(":") && print(branch) &&
           put("}");
  }

  bool print_record(const Node& node) {
    put("{");
    for (const Field& field : node.fields) {
      out_.append(&field == node.fields.data() ? "\"" : ",\"").append(field.name).append("\":");
      if (!print(*field.type)) {
        return false;
      }
    }
    return put("}");
  }

  bool print_container(const Node& node) {
    const bool is_array = node.type == Type::kArray;
    std::string_view separator;
    const auto print_item = [&] {
      return put(std::exchange(separator, ",")) && (is_array || (print_string() && put(":"))) &&
             print(*node.element);
    };
    return put(is_array ? "[" : "{") && in_.read_blocks(print_item) && put(is_array ? "]" : "}");
  }

  Input in_;
  std::string& out_;
};

}  // namespace

std::string print_json(const Node& node, ByteView bytes) {
  std::string json;
  const bool is_valid = JsonPrinter(bytes, json).print(node);
  WEIR_ASSERT(is_valid);
  return json;
}

bool is_printed_as(const Node& node, JsonTree::Kind kind) {
  return (printed_kinds(node) & kind_bit(kind)) != 0;
}

bool names_its_branch(const Node& node) {
  unsigned seen = 0;
  for (const Node* branch : node.branches) {
    if ((seen & printed_kinds(*branch)) != 0) {
      return true;
    }
    seen |= printed_kinds(*branch);
  }
  return false;
}

}  // namespace weir::avro::detail
