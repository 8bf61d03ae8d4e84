#include "state/avro/schema_text.h"

#include "state/avro/json_tree.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace weir::avro::detail {
namespace {

constexpr LogicalName kLogicalNames[] = {
    {"decimal", Logical::kDecimal, Type::kBytes},
    {"decimal", Logical::kDecimal, Type::kFixed},
    {"uuid", Logical::kUuid, Type::kString},
    {"uuid", Logical::kUuid, Type::kFixed},
    {"date", Logical::kDate, Type::kInt},
    {"duration", Logical::kDuration, Type::kFixed},
    {"time-millis", Logical::kTime, Type::kInt, 1'000},
    {"time-micros", Logical::kTime, Type::kLong, 1'000'000},
    {"timestamp-millis", Logical::kTimestamp, Type::kLong, 1'000},
    {"timestamp-micros", Logical::kTimestamp, Type::kLong, 1'000'000},
    {"timestamp-nanos", Logical::kTimestamp, Type::kLong, 1'000'000'000},
    {"local-timestamp-millis", Logical::kLocalTimestamp, Type::kLong, 1'000},
    {"local-timestamp-micros", Logical::kLocalTimestamp, Type::kLong, 1'000'000},
    {"local-timestamp-nanos", Logical::kLocalTimestamp, Type::kLong, 1'000'000'000},
    {"weir-duration-millis", Logical::kElapsed, Type::kLong, 1'000},
    {"weir-duration-micros", Logical::kElapsed, Type::kLong, 1'000'000},
    {"weir-duration-nanos", Logical::kElapsed, Type::kLong, 1'000'000'000},
};

class SchemaPrinter {
 public:
  explicit SchemaPrinter(SchemaForm form) : form_(form) {}

  // `level` counts the JSON arrays and objects around the node.
  void print(const Node& node, int level) {
    const bool shows_logical = form_ != SchemaForm::kCanonical && node.logical != Logical::kNone;
    if (level > kJsonLevelsMax - 8) {
      is_too_deep_ = true;
    } else if (node.type == Type::kUnion) {
      list(node.branches, [&](const Node* branch) { print(*branch, level + 1); });
    } else if (is_named(node.type) ? !printed_.insert(&node).second
                                   : node.element == nullptr && !shows_logical) {
      out_ += json_string(branch_name(node));
    } else {
      print_object(node, level);
      if (shows_logical) {
        print_logical(node);
      }
      out_ += '}';
    }
  }

  Result<std::string> take() {
    if (is_too_deep_) {
      return Error(Errc::kInvalidArgument, "its types are nested too deeply");
    }
    return std::move(out_);
  }

 private:
  template <class Item, class Print>
  void list(const std::vector<Item>& items, Print print_item) {
    out_ += '[';
    for (const Item& item : items) {
      out_ += &item == items.data() ? "" : ",";
      print_item(item);
    }
    out_ += ']';
  }

  void strings(std::string_view key, const std::vector<std::string>& items) {
    out_ += fmt::format(R"(,"{}":)", key);
    list(items, [this](const std::string& item) { out_ += json_string(item); });
  }

  void print_aliases(const std::vector<std::string>& aliases) {
    if (form_ == SchemaForm::kComplete && !aliases.empty()) {
      strings("aliases", aliases);
    }
  }

  void print_logical(const Node& node) {
    out_ += fmt::format(R"(,"logicalType":"{}")", logical_name(node));
    if (node.logical == Logical::kDecimal) {
      out_ += fmt::format(R"(,"precision":{},"scale":{})", node.precision, node.scale);
    }
  }

  void print_field(const Field& field, int level) {
    out_ += fmt::format(R"({{"name":{},"type":)", json_string(field.name));
    print(*field.type, level);
    print_aliases(field.aliases);
    if (form_ == SchemaForm::kComplete && !field.default_json.empty()) {
      out_.append(R"(,"default":)").append(field.default_json);
    }
    out_ += '}';
  }

  void print_name(const Node& node) {
    out_ += fmt::format(R"("name":{},)", json_string(node.name));
    const bool has_namespace = node.name.find('.') != std::string::npos;
    if (form_ == SchemaForm::kComplete && !has_namespace && has_seen_namespace_) {
      out_ += R"("namespace":"",)";
    }
    has_seen_namespace_ = has_seen_namespace_ || has_namespace;
  }

  // Without the closing brace.
  void print_object(const Node& node, int level) {
    out_ += '{';
    if (is_named(node.type)) {
      print_name(node);
    }
    out_ += fmt::format(R"("type":"{}")", type_name(node.type));
    if (node.type == Type::kRecord) {
      out_ += R"(,"fields":)";
      list(node.fields, [&](const Field& field) { print_field(field, level + 3); });
    } else if (node.type == Type::kEnum) {
      strings("symbols", node.symbols);
      if (form_ == SchemaForm::kComplete && node.default_symbol) {
        out_.append(R"(,"default":)").append(json_string(node.symbols[*node.default_symbol]));
      }
    } else if (node.type == Type::kFixed) {
      out_ += fmt::format(R"(,"size":{})", node.size);
    } else if (node.element != nullptr) {
      out_ += node.type == Type::kArray ? R"(,"items":)" : R"(,"values":)";
      print(*node.element, level + 1);
    }
    print_aliases(node.aliases);
  }

  SchemaForm form_;
  std::string out_;
  std::set<const Node*> printed_;
  bool has_seen_namespace_ = false;
  bool is_too_deep_ = false;
};

}  // namespace

std::span<const LogicalName> logical_names() {
  return kLogicalNames;
}

std::string_view logical_name(const Node& node) {
  const auto* found = std::ranges::find_if(kLogicalNames, [&](const LogicalName& one) {
    return one.logical == node.logical && one.ticks_per_second == node.ticks_per_second;
  });
  return found == std::end(kLogicalNames) ? std::string_view() : found->name;
}

Result<std::string> print_schema(const Node& root, SchemaForm form) {
  SchemaPrinter printer(form);
  printer.print(root, 0);
  return printer.take();
}

std::uint64_t fingerprint_of(std::string_view text) {
  constexpr std::uint64_t kPolynomial = 0xc15d'213a'a4d7'a795U;  // also the initial value
  std::uint64_t crc = kPolynomial;
  for (const char byte : text) {
    crc ^= static_cast<unsigned char>(byte);
    for (int bit = 0; bit < 8; ++bit) {
      crc = (crc >> 1U) ^ ((crc & 1U) != 0 ? kPolynomial : 0);
    }
  }
  return crc;
}

}  // namespace weir::avro::detail
