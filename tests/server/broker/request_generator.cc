#include "tests/server/broker/request_generator.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bit>
#include <fstream>
#include <sstream>
#include <utility>

namespace weir::log::broker_test {
namespace {

constexpr std::array<std::int64_t, 6> kExtremeNumbers{INT64_MIN, -1, 0, 20'000, 100'000, INT64_MAX};

SchemaNode parse_schema_line(const std::string& line) {
  std::istringstream words(line);
  SchemaNode node;
  words >> node.name >> node.type;
  node.is_array = node.type.starts_with('[');
  if (node.is_array) {
    node.type = node.type.substr(1, node.type.size() - 2);
  }
  for (std::string word; words >> word;) {
    const std::size_t sign = std::min(word.find('='), word.size());
    node.rules[word.substr(0, sign)] = sign < word.size() ? word.substr(sign + 1) : "0";
  }
  return node;
}

bool is_in_version(const SchemaNode& field, int version) {
  return !field.rules.contains("tag") && version >= field.rule("since", 0) &&
         version <= field.rule("until", INT16_MAX);
}

bool is_byte_string(const SchemaNode& field) {
  return field.type == "string" || field.type == "bytes" || field.type == "records";
}

// 0 if it is not a number.
int number_bytes(const SchemaNode& field) {
  if (field.type == "bool") {
    return 1;
  }
  return field.type.starts_with("int") ? std::stoi(field.type.substr(3)) / 8 : 0;
}

bool has_field(const SchemaNode& node, const SchemaNode* wanted) {
  return &node == wanted || std::ranges::any_of(node.fields, [wanted](const SchemaNode& field) {
    return has_field(field, wanted);
  });
}

struct VersionFields {
  std::vector<const SchemaNode*> arrays;
  std::vector<const SchemaNode*> strings;
  std::vector<const SchemaNode*> numbers;

  void collect(const SchemaNode& node, int version) {
    for (const SchemaNode& field : node.fields) {
      if (!is_in_version(field, version)) {
        continue;
      }
      if (field.is_array) {
        arrays.push_back(&field);
      }
      if (is_byte_string(field)) {
        strings.push_back(&field);
      } else if (number_bytes(field) > 0 || field.type == "float64") {
        numbers.push_back(&field);
      }
      collect(field, version);
    }
  }
};

void add_systematic_shapes(const VersionFields& fields, std::int16_t version, std::size_t count,
                           std::vector<RequestShape>& shapes) {
  std::vector<RequestShape> bases{{.version = version}};
  for (const SchemaNode* array : fields.arrays) {
    bases.push_back({version, array, count, false});
    bases.push_back({version, array, count, true});
  }
  for (const RequestShape& base : bases) {
    shapes.push_back(base);
    for (const SchemaNode* text : fields.strings) {
      shapes.emplace_back(base).long_fields = {text};
    }
  }
  for (const SchemaNode* number : fields.numbers) {
    for (const std::int64_t value : kExtremeNumbers) {
      shapes.push_back({.version = version, .numbers = {{number, value}}});
    }
  }
}

RequestShape random_shape(const SchemaNode& request, std::size_t count, Rng& rng) {
  RequestShape shape;
  shape.version =
      static_cast<std::int16_t>(rng.between(request.rule("since", 0), request.rule("until", 0)));
  VersionFields fields;
  fields.collect(request, shape.version);
  if (!fields.arrays.empty()) {
    shape.wide = fields.arrays[rng.below(fields.arrays.size())];
    shape.count = rng.below(count);
    shape.is_distinct = rng.chance(1, 2);
  }
  for (const SchemaNode* text : fields.strings) {
    if (rng.chance(1, 4)) {
      shape.long_fields.push_back(text);
    }
  }
  for (const SchemaNode* number : fields.numbers) {
    if (rng.chance(1, 4)) {
      shape.numbers[number] = kExtremeNumbers.at(rng.below(kExtremeNumbers.size()));
    }
  }
  return shape;
}

class ShapeEncoder {
 public:
  ShapeEncoder(const SchemaNode& request, const RequestShape& shape, const OrdinaryValues& ordinary)
      : request_(request),
        shape_(shape),
        ordinary_(ordinary),
        is_flexible_(shape.version >= request.rule("flexible", INT16_MAX)) {}

  GeneratedRequest encode() && {
    end_struct();  // of the header
    put_struct(request_);
    return std::move(out_);
  }

 private:
  void put_number(std::int64_t value, int bytes) {
    for (int shift = 8 * (bytes - 1); shift >= 0; shift -= 8) {
      out_.bytes.push_back(static_cast<char>(value >> shift));
    }
  }
  void put_length(std::int64_t length, int bytes) {
    if (!is_flexible_) {
      put_number(length, bytes);
      return;
    }
    for (++length; length >= 128; length /= 128) {
      put_number(128 + length % 128, 1);
    }
    put_number(length, 1);
  }
  void end_struct() { out_.bytes.append(is_flexible_ ? 1 : 0, '\0'); }

  bool is_nullable(const SchemaNode& field) const {
    return shape_.version >= field.rule("nullable", INT16_MAX);
  }
  bool is_long(const SchemaNode& field) const {
    return std::ranges::count(shape_.long_fields, &field) > 0;
  }
  // Whether the shape changes the field or a part of it.
  bool is_shaped(const SchemaNode& field) const {
    return has_field(field, shape_.wide) ||
           std::ranges::any_of(shape_.long_fields,
                               [&](const SchemaNode* text) { return has_field(field, text); });
  }
  const std::string* ordinary_value(const SchemaNode& parent, const SchemaNode& field) {
    const auto [known, is_new] = values_.try_emplace(&field, nullptr);
    if (is_new) {
      for (const std::string& key :
           {field.name, parent.type + '.' + field.name, request_.type + '.' + field.name}) {
        const auto found = ordinary_.values.find(key);
        known->second = found == ordinary_.values.end() ? known->second : &found->second;
      }
    }
    return known->second;
  }

  void put_struct(const SchemaNode& node) {
    for (const SchemaNode& field : node.fields) {
      if (!is_in_version(field, shape_.version)) {
        continue;
      }
      if (field.is_array) {
        put_array(field, ordinary_value(node, field));
      } else if (!field.fields.empty() && is_nullable(field)) {
        put_number(1, 1);
        put_struct(field);
      } else {
        put_value(field, ordinary_value(node, field));
      }
    }
    end_struct();
  }

  void put_array(const SchemaNode& field, const std::string* value) {
    if (!field.fields.empty() && value != nullptr && (*value == "0" || *value == "empty") &&
        !is_shaped(field)) {
      put_length(is_nullable(field) && *value == "0" ? -1 : 0, 4);
      return;
    }
    const bool is_wide = &field == shape_.wide;
    const std::size_t count = is_wide ? shape_.count : 1;
    put_length(static_cast<std::int64_t>(count), 4);
    out_.elements += count;
    for (std::size_t i = 0; i < count; ++i) {
      position_ = is_wide ? i : position_;
      put_value(field, value);
    }
    position_ = is_wide ? 0 : position_;
  }

  void put_value(const SchemaNode& field, const std::string* value) {
    if (const int bytes = number_bytes(field); bytes > 0) {
      const std::int64_t largest = INT64_MAX >> (64 - 8 * bytes);
      put_number(std::clamp(number_of(field, value), -largest - 1, largest), bytes);
    } else if (field.type == "float64") {
      put_number(std::bit_cast<std::int64_t>(static_cast<double>(number_of(field, value))), 8);
    } else if (field.type == "uuid") {
      put_uuid(value);
    } else if (!is_byte_string(field)) {
      put_struct(field);
    } else if (value == nullptr && !field.is_array && is_nullable(field) && !is_long(field)) {
      put_length(-1, 2);
    } else {
      const std::string text = text_of(field, value);
      put_length(std::ssize(text), field.type == "string" ? 2 : 4);
      out_.bytes += text;
    }
  }

  void put_uuid(const std::string* value) {
    if (shape_.is_distinct && position_ > 0) {
      put_number(1, 8);
      put_number(static_cast<std::int64_t>(position_), 8);
    } else {
      out_.bytes += value == nullptr ? std::string(16, '\0') : *value;
    }
  }

  std::int64_t number_of(const SchemaNode& field, const std::string* value) const {
    if (const auto given = shape_.numbers.find(&field); given != shape_.numbers.end()) {
      return given->second;
    }
    if (value != nullptr && *value == "partition") {
      return shape_.is_distinct ? static_cast<std::int64_t>(position_) : 0;
    }
    if (value != nullptr) {
      return std::stoll(*value);
    }
    return field.type == "bool" ? int{field.rules.contains("default")} : field.rule("default", 0);
  }

  std::string text_of(const SchemaNode& field, const std::string* value) const {
    if (field.type == "records") {
      return is_long(field) ? ordinary_.long_batch : ordinary_.batch;
    }
    std::string text = value == nullptr ? "" : *value;
    if (is_long(field)) {
      // One that repeats is shorter, so that the request stays small.
      const bool repeats = shape_.wide != nullptr && has_field(*shape_.wide, &field);
      text.resize(repeats ? 300 : INT16_MAX, 'x');
    }
    if (shape_.is_distinct && position_ > 0) {
      text = std::to_string(position_) + text.substr(std::min<std::size_t>(text.size(), 8));
    }
    return text;
  }

  const SchemaNode& request_;
  const RequestShape& shape_;
  const OrdinaryValues& ordinary_;
  const bool is_flexible_;
  std::map<const SchemaNode*, const std::string*> values_;
  std::size_t position_ = 0;  // in the wide array
  GeneratedRequest out_;
};

}  // namespace

int SchemaNode::rule(const std::string& key, int otherwise) const {
  const auto found = rules.find(key);
  return found == rules.end() ? otherwise : std::stoi(found->second);
}

std::map<std::string, SchemaNode> read_request_schemas() {
  std::ifstream file("log/format/protocol/requests.schema");
  SchemaNode root;
  for (std::string line; std::getline(file, line);) {
    const std::size_t indent = line.find_first_not_of(' ');
    if (indent == std::string::npos || line[indent] == '#') {
      continue;
    }
    SchemaNode* parent = &root;
    for (std::size_t depth = 0; depth < indent / 2; ++depth) {
      parent = &parent->fields.back();
    }
    parent->fields.push_back(parse_schema_line(line));
  }
  std::map<std::string, SchemaNode> requests;
  for (const SchemaNode& message : root.fields) {
    if (message.name == "request") {
      requests.emplace(message.type, message);
    }
  }
  return requests;
}

std::string RequestShape::describe() const {
  std::string text = fmt::format("version {}", version);
  if (wide != nullptr) {
    text += fmt::format(", {} {} {}", count, is_distinct ? "distinct" : "equal", wide->name);
  }
  for (const SchemaNode* field : long_fields) {
    text += ", long " + field->name;
  }
  for (const auto& [field, value] : numbers) {
    text += fmt::format(", {}={}", field->name, value);
  }
  return text;
}

std::vector<RequestShape> request_shapes(const SchemaNode& request, std::size_t count,
                                         int random_count, Rng& rng) {
  std::vector<RequestShape> shapes;
  // The last version, and each earlier one that has an array or a string which the next one lacks.
  VersionFields later;
  for (int version = request.rule("until", 0); version >= request.rule("since", 0); --version) {
    VersionFields fields;
    fields.collect(request, version);
    const auto is_removed = [&](const SchemaNode* field) {
      return std::ranges::count(later.arrays, field) + std::ranges::count(later.strings, field) ==
             0;
    };
    if (shapes.empty() || std::ranges::any_of(fields.arrays, is_removed) ||
        std::ranges::any_of(fields.strings, is_removed)) {
      add_systematic_shapes(fields, static_cast<std::int16_t>(version), count, shapes);
    }
    later = std::move(fields);
  }
  for (int i = 0; i < random_count; ++i) {
    shapes.push_back(random_shape(request, count, rng));
  }
  return shapes;
}

GeneratedRequest generate_request(const SchemaNode& request, const RequestShape& shape,
                                  const OrdinaryValues& ordinary) {
  return ShapeEncoder(request, shape, ordinary).encode();
}

}  // namespace weir::log::broker_test
