#include "state/avro/json_encoder.h"

#include "state/avro/json_printer.h"
#include "state/avro/logical_text.h"
#include "state/avro/schema_text.h"

#include <weir/runtime/internal/text.h>
#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <charconv>
#include <map>
#include <utility>

namespace weir::avro::detail {
namespace {

using JsonKind = JsonTree::Kind;

template <class Real>
bool encode_real(const JsonTree& json, std::string& out) {
  const bool is_special = json.text == "NaN" || json.text == "Infinity" || json.text == "-Infinity";
  Real number = 0;
  if ((json.kind != JsonKind::kNumber && !is_special) ||
      std::from_chars(json.text.data(), json.text.data() + json.text.size(), number).ec !=
          std::errc()) {
    return false;
  }
  put_real(number, out);
  return true;
}

// Each code point up to U+00FF is one byte.
std::optional<std::string> default_bytes_of(const JsonTree& json) {
  if (json.kind != JsonKind::kString) {
    return std::nullopt;
  }
  std::string bytes;
  for (std::size_t i = 0; i < json.text.size(); ++i) {
    const unsigned first = static_cast<unsigned char>(json.text[i]);
    if (first > 0xc3U) {
      return std::nullopt;
    }
    const unsigned code =
        first < 0x80U ? first : first << 6U | (static_cast<unsigned char>(json.text[++i]) & 0x3fU);
    bytes.push_back(static_cast<char>(code));
  }
  return bytes;
}

std::optional<std::string> duration_bytes_of(const JsonTree& json) {
  std::string bytes;
  for (const std::string_view key : {"months", "days", "milliseconds"}) {
    const JsonTree* part = json.find(key);
    const std::int64_t number = part != nullptr ? parse_integer(part->text).value_or(-1) : -1;
    if (!std::in_range<std::uint32_t>(number)) {
      return std::nullopt;
    }
    put_real(static_cast<std::uint32_t>(number), bytes);
  }
  return json.children.size() == 3 ? std::optional(bytes) : std::nullopt;
}

std::optional<std::string> decimal_bytes_of(const Node& node, const JsonTree& json) {
  std::optional<std::string> bytes = parse_decimal(json.text, node.precision, node.scale);
  if (bytes && bytes->size() < node.size && node.size <= Limits().bytes_max) {
    const bool is_negative = static_cast<unsigned char>(bytes->front()) >= 0x80U;
    bytes->insert(0, node.size - bytes->size(), is_negative ? '\xff' : '\0');
  }
  return bytes;
}

std::optional<std::string> plain_bytes_of(const Node& node, const JsonTree& json) {
  if (const JsonTree* hex = json.find("hex"); hex != nullptr && json.children.size() == 1) {
    return hex->kind == JsonKind::kString ? weir::internal::parse_hex(hex->text) : std::nullopt;
  }
  switch (node.logical) {
    case Logical::kDecimal:
      return decimal_bytes_of(node, json);
    case Logical::kUuid:
      return parse_uuid(json.text);
    case Logical::kDuration:
      return duration_bytes_of(json);
    default:
      return json.kind == JsonKind::kString ? std::optional(json.text) : std::nullopt;
  }
}

std::string no_such_field(const Node& record, std::string_view name) {
  return fmt::format("{} has no field {}", describe(record), json_string(name.substr(0, 200)));
}

}  // namespace

bool JsonEncoder::mismatch(const Node& node, const JsonTree& json) {
  return walk_.fail(fmt::format("{} does not fit {}", json.excerpt(), describe(node)));
}

bool JsonEncoder::encode(const Node& node, const JsonTree& json) {
  steps_ += 1 + json.text.size() / 16;
  if (is_exhausted()) {
    return walk_.fail("the value is too large, or its unions are too ambiguous");
  }
  switch (node.type) {
    case Type::kUnion:
      return encode_union(node, json);
    case Type::kRecord:
      return json.kind == JsonKind::kObject ? encode_record(node, json) : mismatch(node, json);
    case Type::kMap:
      return json.kind == JsonKind::kObject ? encode_map(node, json) : mismatch(node, json);
    case Type::kArray:
      return json.kind == JsonKind::kArray ? encode_array(node, json) : mismatch(node, json);
    default:
      return encode_scalar(node, json) || mismatch(node, json);
  }
}

bool JsonEncoder::encode_scalar(const Node& node, const JsonTree& json) {
  switch (node.type) {
    case Type::kBoolean:
      out_.push_back(json.text == "true" ? '\1' : '\0');
      return json.kind == JsonKind::kBoolean;
    case Type::kInt:
    case Type::kLong:
      return encode_integer(node, json);
    case Type::kFloat:
      return encode_real<float>(json, out_);
    case Type::kDouble:
      return encode_real<double>(json, out_);
    case Type::kString:
      put_bytes(json.text, out_);
      return json.kind == JsonKind::kString &&
             (doubts_ == nullptr || node.logical != Logical::kUuid || is_uuid_text(json.text));
    case Type::kBytes:
    case Type::kFixed:
      return encode_bytes(node, json);
    case Type::kEnum: {
      const auto found = std::ranges::find(node.symbols, json.text);
      put_long(found - node.symbols.begin(), out_);
      return json.kind == JsonKind::kString && found != node.symbols.end();
    }
    default:
      return json.kind == JsonKind::kNull;
  }
}

bool JsonEncoder::encode_integer(const Node& node, const JsonTree& json) {
  std::optional<std::int64_t> number;
  if (json.kind == JsonKind::kNumber) {
    number = parse_integer(json.text);
    if (number && doubts_ != nullptr && has_calendar_text(node) && !check_time(node, *number)) {
      return false;
    }
  } else if (dialect_ == Dialect::kPlain && has_calendar_text(node)) {
    number = parse_calendar(node, json.text);
  }
  put_long(number.value_or(0), out_);
  return number && (node.type == Type::kLong || std::in_range<std::int32_t>(*number));
}

bool JsonEncoder::check_time(const Node& node, std::int64_t number) {
  constexpr std::int64_t kDaySeconds = 86'400;
  // A time of this century in the next coarser unit falls within 60 days of the epoch.
  constexpr std::int64_t kNearDays = 60;
  constexpr std::int64_t kFirstDay = -719'162;  // 0001-01-01
  constexpr std::int64_t kLastDay = 2'932'896;  // 9999-12-31
  const bool is_date = node.logical == Logical::kDate;
  const std::int64_t day = is_date ? number : number / (kDaySeconds * node.ticks_per_second);
  if (node.logical == Logical::kTime) {
    return number >= 0 && day == 0;
  }
  const bool is_near_epoch = !is_date && number != 0 && day > -kNearDays && day < kNearDays;
  if ((is_near_epoch || day < kFirstDay || day > kLastDay) &&
      std::ranges::count(*doubts_, field_, &DoubtfulTime::field) == 0) {
    doubts_->push_back({field_, &node, number});
  }
  return true;
}

bool JsonEncoder::encode_bytes(const Node& node, const JsonTree& json) {
  const std::optional<std::string> bytes =
      dialect_ == Dialect::kPlain ? plain_bytes_of(node, json) : default_bytes_of(json);
  if (!bytes) {
    return false;
  }
  if (node.type == Type::kFixed) {
    out_ += *bytes;
    return bytes->size() == node.size;
  }
  put_bytes(node.logical == Logical::kDecimal ? shortest_decimal(*bytes) : ByteView(*bytes), out_);
  return true;
}

bool JsonEncoder::encode_missing(const Field& field) {
  if (is_exhausted()) {
    return walk_.fail("the value is too large");
  }
  if (field.default_bytes) {
    out_ += *field.default_bytes;
    steps_ += field.default_bytes->size() / 64;
    return true;
  }
  return (dialect_ == Dialect::kPlain && encode(*field.type, JsonTree())) ||
         walk_.fail("it is missing and has no default");
}

bool JsonEncoder::encode_record(const Node& node, const JsonTree& json) {
  steps_ += json.children.size() + node.fields.size();
  std::map<std::string_view, const JsonTree*> members;
  for (const JsonTree& member : json.children) {
    members[member.key] = &member;
  }
  for (const Field& field : node.fields) {
    const auto member = members.extract(field.name);
    const Field* const outer = std::exchange(field_, &field);
    const bool fits = member ? encode(*field.type, *member.mapped()) : encode_missing(field);
    field_ = outer;
    if (fits) {
      continue;
    }
    if (!member && dialect_ == Dialect::kPlain && !is_exhausted()) {
      // A member that belongs to no field may be this one, misspelled.
      for (const Field& known : node.fields) {
        members.erase(known.name);
      }
      if (!members.empty()) {
        walk_.fail("it is missing and has no default, and " +
                   no_such_field(node, members.begin()->first));
      }
    }
    return walk_.within(field.name);
  }
  return members.empty() || dialect_ == Dialect::kDefault ||
         walk_.fail(no_such_field(node, members.begin()->first));
}

bool JsonEncoder::encode_array(const Node& node, const JsonTree& json) {
  const std::size_t start = out_.size();
  for (const JsonTree& item : json.children) {
    if (!encode(*node.element, item)) {
      return false;
    }
  }
  finish_block(start, json.children.size(), out_);
  return true;
}

bool JsonEncoder::encode_map(const Node& node, const JsonTree& json) {
  Parts entries(out_);
  for (const JsonTree& entry : json.children) {
    const std::size_t begin = out_.size();
    put_bytes(entry.key, out_);
    if (!encode(*node.element, entry)) {
      return walk_.within(entry.key);
    }
    entries.add(begin);
  }
  entries.finish_map();
  return true;
}

bool JsonEncoder::try_branch(const Node& node, std::size_t index, const JsonTree& json) {
  const std::size_t start = out_.size();
  const std::size_t doubt_count = doubts_ != nullptr ? doubts_->size() : 0;
  put_count(index, out_);
  if (encode(*node.branches[index], json)) {
    return true;
  }
  out_.resize(start);
  if (doubts_ != nullptr) {
    doubts_->resize(doubt_count);
  }
  return false;
}

bool JsonEncoder::try_branches(const Node& node, const JsonTree& json, bool is_same_kind) {
  for (std::size_t i = 0; i < node.branches.size() && !is_exhausted(); ++i) {
    if (is_printed_as(*node.branches[i], json.kind) == is_same_kind && try_branch(node, i, json)) {
      return true;
    }
  }
  return false;
}

std::optional<std::size_t> JsonEncoder::named_branch(const Node& node, const JsonTree& json) const {
  if (dialect_ == Dialect::kPlain && json.kind == JsonKind::kObject && json.children.size() == 1) {
    for (std::size_t i = 0; i < node.branches.size(); ++i) {
      if (branch_name(*node.branches[i]) == json.children[0].key) {
        return i;
      }
    }
  }
  return std::nullopt;
}

bool JsonEncoder::encode_union(const Node& node, const JsonTree& json) {
  const std::optional<std::size_t> named = named_branch(node, json);
  if (named && names_its_branch(node)) {
    return try_branch(node, *named, json.children[0]);
  }
  if (try_branches(node, json, true)) {
    return true;
  }
  if (named) {
    return try_branch(node, *named, json.children[0]);
  }
  // A branch that was tried has left a more precise failure.
  if (json.kind == JsonKind::kNumber) {  // a decimal is printed as a string
    Walk precise = walk_;
    if (try_branches(node, json, false)) {
      return true;
    }
    walk_ = std::move(precise);
  }
  const auto was_tried = [&](const Node* branch) { return is_printed_as(*branch, json.kind); };
  return !std::ranges::any_of(node.branches, was_tried) && mismatch(node, json);
}

Result<std::string> encode_plain_json(const Node& root, std::string_view json,
                                      std::vector<DoubtfulTime>* doubts) {
  const auto invalid = [&](std::string_view problem) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("cannot convert JSON to Avro {}: {}", describe(root), problem));
  };
  const Result<JsonTree> tree = JsonTree::parse(json);
  if (!tree.ok()) {
    return invalid(tree.error().message());
  }
  JsonEncoder encoder(
      JsonEncoder::Dialect::kPlain,
      {.bytes = Limits().bytes_max, .steps = (std::size_t{1} << 16U) + 64 * json.size()}, doubts);
  if (!encoder.encode(root, *tree)) {
    return invalid(encoder.failure());
  }
  if (const Status valid = validate(root, encoder.bytes()); !valid.ok()) {
    return invalid(valid.error().message());
  }
  return std::move(encoder.bytes());
}

}  // namespace weir::avro::detail
