#include "state/schemas/protobuf_json.h"

#include <weir/runtime/internal/text.h>
#include <weir/runtime/json_text.h>
#include <weir/state/protobuf_serde.h>

#include <fmt/format.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/util/field_mask_util.h>
#include <google/protobuf/util/time_util.h>

#include <algorithm>
#include <bit>
#include <charconv>
#include <cmath>
#include <limits>
#include <map>
#include <tuple>
#include <type_traits>

// An export stores the JSON of a key as text and finds the row by it. So the order of members, the
// escapes and the digits are those of libprotobuf's converter, which earlier releases used.

namespace weir::state {
namespace {

namespace pb = google::protobuf;

constexpr int kSingular = -1;  // in place of an index

bool is_escaped_code_point(std::uint32_t code) {
  constexpr std::pair<std::uint32_t, std::uint32_t> kRanges[] = {
      {0x7f, 0x9f},       {0xad, 0xad},       {0x600, 0x603},    {0x6dd, 0x6dd},
      {0x70f, 0x70f},     {0x17b4, 0x17b5},   {0x200b, 0x200f},  {0x2028, 0x202e},
      {0x2060, 0x2064},   {0x206a, 0x206f},   {0xfeff, 0xfeff},  {0xfff9, 0xfffb},
      {0x1d173, 0x1d17a}, {0xe0001, 0xe0001}, {0xe0020, 0xe007f}};
  if (code < 0x7f) {
    return code < 0x20 || code == '<' || code == '>';
  }
  return std::ranges::any_of(
      kRanges, [code](const auto& range) { return code >= range.first && code <= range.second; });
}

// Requires: `text` is UTF-8.
void append_protobuf_string(std::string_view text, std::string& out) {
  constexpr std::string_view kSpecial = "\"\\\b\t\n\f\r";
  constexpr std::string_view kLetters = "\"\\btnfr";
  out += '"';
  while (!text.empty()) {
    const auto first = static_cast<unsigned char>(text.front());
    const auto length = static_cast<std::size_t>(std::max(1, std::countl_one(first)));
    std::uint32_t code = length == 1 ? first : first & (0x7fU >> length);
    for (const char next : text.substr(1, length - 1)) {
      code = code << 6U | (static_cast<unsigned char>(next) & 0x3fU);
    }
    if ((code < 0x20 || code == '"' || code == '\\') &&
        kSpecial.find(text.front()) != std::string_view::npos) {
      out.append({'\\', kLetters[kSpecial.find(text.front())]});
    } else if (!is_escaped_code_point(code)) {
      out += text.substr(0, length);
    } else if (code <= 0xffff) {
      out += fmt::format("\\u{:04x}", code);
    } else {
      out += fmt::format("\\u{:04x}\\u{:04x}", 0xd7c0U + (code >> 10U), 0xdc00U + (code & 0x3ffU));
    }
    text.remove_prefix(length);
  }
  out += '"';
}

// With 6 or 15 digits if they identify the number, and otherwise with 9 or 17.
template <class Real>
std::string protobuf_real_text(Real number) {
  std::string text =
      fmt::format("{:.{}g}", static_cast<double>(number), std::numeric_limits<Real>::digits10);
  Real parsed = 0;
  std::from_chars(text.data(), text.data() + text.size(), parsed);
  if (parsed != number ||
      (std::is_same_v<Real, float> && std::fpclassify(number) == FP_SUBNORMAL)) {
    text = fmt::format("{:.{}g}", static_cast<double>(number),
                       std::numeric_limits<Real>::max_digits10);
  }
  return text;
}

bool is_printed_as_object(const pb::Message& message) {
  using enum ProtobufJsonForm;
  const pb::Descriptor& type = *message.GetDescriptor();
  const ProtobufJsonForm form = protobuf_json_form(type);
  return form == kObject || form == kAny || (form == kContainer && type.field(0)->is_map()) ||
         (form == kValue && message.GetReflection()->HasField(message, type.field(4)));
}

// Extensions, the scalars of oneofs, and messages that are not printed as objects follow the other
// members, in the order of their numbers.
int member_rank(const pb::Message& message, const pb::FieldDescriptor& field) {
  if (field.is_extension() || field.is_repeated()) {
    return field.is_extension() ? field.number() : 0;
  }
  const bool follows =
      field.message_type() == nullptr
          ? field.containing_oneof() != nullptr
          : !is_printed_as_object(message.GetReflection()->GetMessage(message, &field));
  return follows ? field.number() : 0;
}

bool has_member(const pb::Message& message, const pb::FieldDescriptor& field) {
  const pb::Reflection& reflection = *message.GetReflection();
  return field.is_repeated() ? !field.is_extension() || reflection.FieldSize(message, &field) > 0
                             : !field.has_presence() || reflection.HasField(message, &field);
}

// One value of a field.
struct FieldValue {
  const pb::Message& message;
  const pb::FieldDescriptor& field;
  int index = kSingular;

  template <class Singular, class Repeated>
  auto get(Singular singular, Repeated repeated) const {
    const pb::Reflection& reflection = *message.GetReflection();
    return index == kSingular ? (reflection.*singular)(message, &field)
                              : (reflection.*repeated)(message, &field, index);
  }
};

class ProtobufPrinter {
 public:
  ProtobufPrinter(std::string& out, std::vector<std::string>& omitted)
      : out_(out), omitted_(omitted) {}

  Status print_message(const pb::Message& message) {
    if (++depth_ > kProtobufDepthMax + 1) {
      return unprintable(fmt::format("messages are nested more than {} deep", kProtobufDepthMax));
    }
    note_unknown_fields(message);
    WEIR_TRY(print_in_form(message));
    --depth_;
    return {};
  }

 private:
  using Reflection = pb::Reflection;

  static Error unprintable(std::string cause) { return {Errc::kInvalidArgument, std::move(cause)}; }

  Status put(std::string_view text) {
    out_ += text;
    return {};
  }

  void separate() { out_ += out_.back() == '{' || out_.back() == '[' ? "" : ","; }

  void note_unknown_fields(const pb::Message& message) {
    const pb::UnknownFieldSet& unknown = message.GetReflection()->GetUnknownFields(message);
    for (int i = 0; i < unknown.field_count() && omitted_.size() < kProtobufOmittedMax; ++i) {
      omitted_.push_back(
          fmt::format("field {} of {}", unknown.field(i).number(), message.GetTypeName()));
    }
  }

  Status print_in_form(const pb::Message& message) {
    const pb::Descriptor& type = *message.GetDescriptor();
    switch (const ProtobufJsonForm form = protobuf_json_form(type)) {
      case ProtobufJsonForm::kWrapper:
      case ProtobufJsonForm::kContainer:
        return print_field(message, *type.field(0));
      case ProtobufJsonForm::kValue:
        return print_dynamic_value(message);
      case ProtobufJsonForm::kAny:
        return print_any(message);
      case ProtobufJsonForm::kTimestamp:
      case ProtobufJsonForm::kDuration:
        return print_time(message, form);
      case ProtobufJsonForm::kFieldMask:
        return print_field_mask(message);
      case ProtobufJsonForm::kObject:
        break;
    }
    out_ += '{';
    return print_members(message);
  }

  // Also closes the object.
  Status print_members(const pb::Message& message) {
    std::vector<const pb::FieldDescriptor*> fields = protobuf_fields_of(*message.GetDescriptor());
    std::erase_if(fields,
                  [&](const pb::FieldDescriptor* field) { return !has_member(message, *field); });
    const auto rank = [&](const pb::FieldDescriptor* field) {
      return member_rank(message, *field);
    };
    if (!std::ranges::is_sorted(fields, {}, rank)) {
      std::ranges::sort(fields, {}, [&](const pb::FieldDescriptor* field) {
        return std::pair(rank(field), field->index());
      });
    }
    for (const pb::FieldDescriptor* field : fields) {
      separate();
      out_.append("\"").append(protobuf_member_name(*field)).append("\":");
      if (Status printed = print_field(message, *field); !printed.ok()) {
        return std::move(printed).error().with_context(protobuf_member_name(*field));
      }
    }
    return put("}");
  }

  Status print_field(const pb::Message& message, const pb::FieldDescriptor& field) {
    if (field.is_map()) {
      return print_map(message, field);
    }
    if (!field.is_repeated()) {
      return print_value({message, field});
    }
    out_ += '[';
    for (int i = 0, size = message.GetReflection()->FieldSize(message, &field); i < size; ++i) {
      separate();
      WEIR_TRY(print_value({message, field, i}));
    }
    return put("]");
  }

  // In the order of the keys. Of entries with the same key, the last one counts.
  Status print_map(const pb::Message& message, const pb::FieldDescriptor& field) {
    const pb::FieldDescriptor& key = *field.message_type()->field(0);
    const bool is_text = key.type() == pb::FieldDescriptor::TYPE_STRING;
    std::map<std::tuple<bool, std::uint64_t, std::string>, const pb::Message*> entries;
    for (int i = 0, size = message.GetReflection()->FieldSize(message, &field); i < size; ++i) {
      const pb::Message& entry = message.GetReflection()->GetRepeatedMessage(message, &field, i);
      const auto [is_negative, bits] = is_text ? Integer() : integer_of({entry, key});
      entries[{!is_negative, bits, is_text ? entry.GetReflection()->GetString(entry, &key) : ""}] =
          &entry;
    }
    out_ += '{';
    for (const auto& [order, entry] : entries) {
      note_unknown_fields(*entry);
      if (entry->GetReflection()->GetUnknownFields(*entry).field_count() > 0 &&
          field.message_type()->field(1)->has_presence() &&
          !entry->GetReflection()->HasField(*entry, field.message_type()->field(1))) {
        continue;  // its value is a number that the enum lacks
      }
      separate();
      const std::size_t start = out_.size();
      WEIR_TRY(print_value({*entry, key}));
      if (out_[start] != '"') {
        out_.insert(start, 1, '"').push_back('"');
      }
      out_ += ':';
      WEIR_TRY(print_value({*entry, *field.message_type()->field(1)}));
    }
    return put("}");
  }

  struct Integer {
    bool is_negative = false;
    std::uint64_t bits = 0;  // in two's complement
  };

  // Requires: the field is an integer or a boolean.
  static Integer integer_of(const FieldValue& value) {
    const auto from_signed = [](std::int64_t number) {
      return Integer{number < 0, static_cast<std::uint64_t>(number)};
    };
    switch (value.field.cpp_type()) {
      case pb::FieldDescriptor::CPPTYPE_INT32:
        return from_signed(value.get(&Reflection::GetInt32, &Reflection::GetRepeatedInt32));
      case pb::FieldDescriptor::CPPTYPE_INT64:
        return from_signed(value.get(&Reflection::GetInt64, &Reflection::GetRepeatedInt64));
      case pb::FieldDescriptor::CPPTYPE_UINT32:
        return {false, value.get(&Reflection::GetUInt32, &Reflection::GetRepeatedUInt32)};
      case pb::FieldDescriptor::CPPTYPE_UINT64:
        return {false, value.get(&Reflection::GetUInt64, &Reflection::GetRepeatedUInt64)};
      default:
        return {false, value.get(&Reflection::GetBool, &Reflection::GetRepeatedBool) ? 1U : 0U};
    }
  }

  Status print_integer(const FieldValue& value, std::string_view quote) {
    const auto [is_negative, bits] = integer_of(value);
    out_.append(quote).append(is_negative ? "-" : "");
    out_.append(std::to_string(is_negative ? 0 - bits : bits));
    return put(quote);
  }

  Status print_value(const FieldValue& value) {
    const Reflection& reflection = *value.message.GetReflection();
    switch (value.field.cpp_type()) {
      case pb::FieldDescriptor::CPPTYPE_INT32:
      case pb::FieldDescriptor::CPPTYPE_UINT32:
        return print_integer(value, "");
      case pb::FieldDescriptor::CPPTYPE_INT64:
      case pb::FieldDescriptor::CPPTYPE_UINT64:
        return print_integer(value, "\"");
      case pb::FieldDescriptor::CPPTYPE_BOOL:
        return put(integer_of(value).bits != 0 ? "true" : "false");
      case pb::FieldDescriptor::CPPTYPE_FLOAT:
        return print_real(value.get(&Reflection::GetFloat, &Reflection::GetRepeatedFloat));
      case pb::FieldDescriptor::CPPTYPE_DOUBLE:
        return print_real(value.get(&Reflection::GetDouble, &Reflection::GetRepeatedDouble));
      case pb::FieldDescriptor::CPPTYPE_ENUM:
        return print_enum(value);
      case pb::FieldDescriptor::CPPTYPE_STRING:
        return print_string_or_bytes(value);
      case pb::FieldDescriptor::CPPTYPE_MESSAGE:
        break;
    }
    return print_message(
        value.index == kSingular
            ? reflection.GetMessage(value.message, &value.field)
            : reflection.GetRepeatedMessage(value.message, &value.field, value.index));
  }

  template <class Real>
  Status print_real(Real number) {
    if (std::isinf(number)) {
      return put(number > 0 ? R"("Infinity")" : R"("-Infinity")");
    }
    return put(std::isnan(number) ? R"("NaN")" : protobuf_real_text(number));
  }

  Status print_enum(const FieldValue& value) {
    if (is_protobuf_null(value.field)) {
      return put("null");
    }
    const int number = value.get(&Reflection::GetEnumValue, &Reflection::GetRepeatedEnumValue);
    const pb::EnumValueDescriptor* const known = value.field.enum_type()->FindValueByNumber(number);
    return known != nullptr ? print_text(known->name()) : put(std::to_string(number));
  }

  Status print_string_or_bytes(const FieldValue& value) {
    const std::string text = value.get(&Reflection::GetString, &Reflection::GetRepeatedString);
    if (value.field.type() == pb::FieldDescriptor::TYPE_STRING) {
      return print_text(text);
    }
    return print_text(weir::internal::to_base64(text));
  }

  Status print_text(std::string_view text) {
    if (!is_utf8(text)) {  // which proto2 allows
      return unprintable("the string is not UTF-8; declare the field as bytes");
    }
    append_protobuf_string(text, out_);
    return {};
  }

  Status print_dynamic_value(const pb::Message& message) {
    std::vector<const pb::FieldDescriptor*> set;
    message.GetReflection()->ListFields(message, &set);
    if (set.empty()) {
      return put("null");
    }
    if (set.front() == message.GetDescriptor()->field(1) &&
        !std::isfinite(message.GetReflection()->GetDouble(message, set.front()))) {
      return unprintable("a google.protobuf.Value holds a number that is not finite");
    }
    return print_field(message, *set.front());
  }

  Status print_any(const pb::Message& any) {
    const std::string url = any.GetReflection()->GetString(any, any.GetDescriptor()->field(0));
    const std::string bytes = any.GetReflection()->GetString(any, any.GetDescriptor()->field(1));
    if (url.empty() && bytes.empty()) {
      return put("{}");
    }
    WEIR_TRY_ASSIGN(const auto content, new_any_content(any, url));
    WEIR_TRY(read_protobuf_for_json(bytes, *content, omitted_));
    out_ += R"({"@type":)";
    WEIR_TRY(print_text(url));
    if (protobuf_json_form(*content->GetDescriptor()) == ProtobufJsonForm::kObject) {
      note_unknown_fields(*content);
      return print_members(*content);
    }
    out_ += R"(,"value":)";
    WEIR_TRY(print_message(*content));
    return put("}");
  }

  Status print_time(const pb::Message& message, ProtobufJsonForm form) {
    const pb::Descriptor& type = *message.GetDescriptor();
    const std::int64_t seconds = message.GetReflection()->GetInt64(message, type.field(0));
    const std::int32_t nanos = message.GetReflection()->GetInt32(message, type.field(1));
    if (!is_protobuf_time(form, seconds, nanos)) {
      return unprintable(fmt::format("{} seconds and {} nanoseconds are not a valid {}", seconds,
                                     nanos, type.full_name()));
    }
    const auto print_as = [&](auto time) {
      time.set_seconds(seconds);
      time.set_nanos(nanos);
      return print_text(pb::util::TimeUtil::ToString(time));
    };
    return form == ProtobufJsonForm::kTimestamp ? print_as(pb::Timestamp())
                                                : print_as(pb::Duration());
  }

  Status print_field_mask(const pb::Message& message) {
    const pb::FieldDescriptor* const paths = message.GetDescriptor()->field(0);
    pb::FieldMask mask;
    for (int i = 0; i < message.GetReflection()->FieldSize(message, paths); ++i) {
      mask.add_paths(message.GetReflection()->GetRepeatedString(message, paths, i));
    }
    std::string text;
    return pb::util::FieldMaskUtil::ToJsonString(mask, &text)
               ? print_text(text)
               : unprintable("a path of the field mask is not in snake case");
  }

  std::string& out_;
  std::vector<std::string>& omitted_;
  int depth_ = 0;
};

}  // namespace

Status print_protobuf_json(const pb::Message& message, std::string& out,
                           std::vector<std::string>& omitted) {
  return ProtobufPrinter(out, omitted).print_message(message);
}

}  // namespace weir::state
