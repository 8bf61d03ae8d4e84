#include "state/avro/json_tree.h"
#include "state/avro/logical_text.h"
#include "state/schemas/protobuf_file.h"
#include "state/schemas/protobuf_json.h"

#include <weir/runtime/json_text.h>
#include <weir/state/protobuf_serde.h>

#include <fmt/format.h>
#include <google/protobuf/util/field_mask_util.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <set>
#include <utility>

namespace weir::state {
namespace {

namespace pb = google::protobuf;
using avro::detail::JsonTree;

Error unfit_json(std::string cause) {
  return {Errc::kInvalidArgument, std::move(cause)};
}

Error unfit_value(const JsonTree& json, std::string_view type) {
  return unfit_json(fmt::format("{} does not fit {}", json.excerpt(), type));
}

Status append_protobuf(const pb::Message& message, std::string& out) {
  try {
    weir::internal::write_protobuf(message, out);
  } catch (const SerdeError& cause) {
    return unfit_json(cause.what());
  }
  return {};
}

// A number can be given as a string, and in any exact form.
template <class Integer>
std::optional<Integer> integer_in(const JsonTree& json) {
  if (const std::optional<std::int64_t> number = avro::detail::parse_integer(json.text)) {
    return std::in_range<Integer>(*number) ? std::optional(static_cast<Integer>(*number))
                                           : std::nullopt;
  }
  // Beyond int64, an unsigned number has a zero byte and eight more.
  const std::optional<std::string> bytes = avro::detail::parse_decimal(json.text, 20, 0);
  if (!std::is_same_v<Integer, std::uint64_t> || !bytes || bytes->size() != 9 ||
      bytes->front() != '\0') {
    return std::nullopt;
  }
  return avro::detail::decimal_to_integer(ByteView(*bytes).substr(1));
}

template <class Real>
std::optional<Real> real_in(const JsonTree& json) {
  // The first number that would be rounded to an infinite float.
  constexpr double kFloatEnd = 0x1.ffffffp127;
  const std::string& text = json.text;
  double number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  const bool fits = std::isfinite(number)
                        ? std::is_same_v<Real, double> || std::abs(number) < kFloatEnd
                        : text == "NaN" || text == "Infinity" || text == "-Infinity";
  return error == std::errc() && end == text.data() + text.size() && fits
             ? std::optional(static_cast<Real>(number))
             : std::nullopt;
}

std::optional<bool> boolean_in(const JsonTree& json) {
  return json.text == "true" || json.text == "false" ? std::optional(json.text == "true")
                                                     : std::nullopt;
}

std::optional<int> enum_number_in(const JsonTree& json, const pb::FieldDescriptor& field) {
  const pb::EnumDescriptor& type = *field.enum_type();
  if (json.kind == JsonTree::Kind::kNull) {
    return is_protobuf_null(field) ? std::optional(0) : std::nullopt;
  }
  if (const pb::EnumValueDescriptor* const named = type.FindValueByName(json.text)) {
    return named->number();
  }
  const std::optional<int> number = integer_in<int>(json);
#if GOOGLE_PROTOBUF_VERSION >= 4022000
  const bool is_open = !type.is_closed();
#else
  const bool is_open = type.file()->syntax() == pb::FileDescriptor::SYNTAX_PROTO3;
#endif
  return number && (is_open || type.FindValueByNumber(*number) != nullptr) ? number : std::nullopt;
}

std::optional<std::string> string_in(const JsonTree& json, const pb::FieldDescriptor& field) {
  if (json.kind != JsonTree::Kind::kString) {
    return std::nullopt;
  }
  if (field.type() == pb::FieldDescriptor::TYPE_STRING) {
    return json.text;
  }
  std::string base64 = json.text;
  if (base64.find_first_of("+/") == std::string::npos) {  // it may be URL-safe
    std::ranges::replace(base64, '-', '+');
    std::ranges::replace(base64, '_', '/');
  }
  return from_protobuf_base64(base64);
}

std::optional<weir::internal::Iso8601Time> duration_in(std::string_view text) {
  const std::size_t point = std::min(text.find('.'), text.size() - 1);
  if (!text.ends_with('s') || text.find_first_of("eE") != std::string_view::npos) {
    return std::nullopt;
  }
  const auto seconds = avro::detail::parse_integer(text.substr(0, point));
  const auto nanos = avro::detail::parse_integer(fmt::format(
      "{}0{}e9", text.starts_with('-') ? "-" : "", text.substr(point, text.size() - 1 - point)));
  if (!seconds || !nanos) {
    return std::nullopt;
  }
  return {{std::chrono::seconds(*seconds), std::chrono::nanoseconds(*nanos)}};
}

// Sets a singular field, or adds to a repeated one.
template <class Value>
using FieldSetter = void (pb::Reflection::*)(pb::Message*, const pb::FieldDescriptor*, Value) const;

Status store_scalar(const JsonTree& json, pb::Message& message, const pb::FieldDescriptor& field) {
  using Reflection = pb::Reflection;
  const auto store = [&]<class Value>(std::optional<Value> value, FieldSetter<Value> set,
                                      FieldSetter<Value> add) -> Status {
    if (!value) {
      return unfit_value(json, field.enum_type() != nullptr
                                   ? fmt::format("the enum {}", field.enum_type()->full_name())
                                   : std::string(field.type_name()));
    }
    (message.GetReflection()->*(field.is_repeated() ? add : set))(&message, &field,
                                                                  *std::move(value));
    return {};
  };
  switch (field.cpp_type()) {
    case pb::FieldDescriptor::CPPTYPE_INT32:
      return store(integer_in<std::int32_t>(json), &Reflection::SetInt32, &Reflection::AddInt32);
    case pb::FieldDescriptor::CPPTYPE_INT64:
      return store(integer_in<std::int64_t>(json), &Reflection::SetInt64, &Reflection::AddInt64);
    case pb::FieldDescriptor::CPPTYPE_UINT32:
      return store(integer_in<std::uint32_t>(json), &Reflection::SetUInt32, &Reflection::AddUInt32);
    case pb::FieldDescriptor::CPPTYPE_UINT64:
      return store(integer_in<std::uint64_t>(json), &Reflection::SetUInt64, &Reflection::AddUInt64);
    case pb::FieldDescriptor::CPPTYPE_FLOAT:
      return store(real_in<float>(json), &Reflection::SetFloat, &Reflection::AddFloat);
    case pb::FieldDescriptor::CPPTYPE_DOUBLE:
      return store(real_in<double>(json), &Reflection::SetDouble, &Reflection::AddDouble);
    case pb::FieldDescriptor::CPPTYPE_BOOL:
      return store(boolean_in(json), &Reflection::SetBool, &Reflection::AddBool);
    case pb::FieldDescriptor::CPPTYPE_ENUM:
      return store(enum_number_in(json, field), &Reflection::SetEnumValue,
                   &Reflection::AddEnumValue);
    default:
      return store(string_in(json, field), &Reflection::SetString, &Reflection::AddString);
  }
}

const pb::FieldDescriptor* field_for_member(const pb::Descriptor& type, const std::string& name) {
  if (const pb::FieldDescriptor* const field = type.FindFieldByName(name)) {
    return field;
  }
  for (const pb::FieldDescriptor* field : protobuf_fields_of(type)) {
    if (name == (field->is_extension() ? protobuf_member_name(*field) : field->json_name())) {
      return field;
    }
  }
  return nullptr;
}

// For any other field, null means that it is not set.
bool holds_null(const pb::FieldDescriptor& field) {
  return !field.is_repeated() &&
         (is_protobuf_null(field) ||
          (field.message_type() != nullptr &&
           protobuf_json_form(*field.message_type()) == ProtobufJsonForm::kValue));
}

class ProtobufParser {
 public:
  Status parse_message(const JsonTree& json, pb::Message& message) {
    if (++depth_ > kProtobufDepthMax + 1) {
      return unfit_json(fmt::format("messages are nested more than {} deep", kProtobufDepthMax));
    }
    WEIR_TRY(parse_in_form(json, message));
    --depth_;
    return {};
  }

 private:
  Status parse_in_form(const JsonTree& json, pb::Message& message) {
    const pb::Descriptor& type = *message.GetDescriptor();
    // For each kind of JSON, the index of the field of a google.protobuf.Value.
    constexpr std::array kValueFields{0, 3, 1, 2, 5, 4};
    switch (const ProtobufJsonForm form = protobuf_json_form(type)) {
      case ProtobufJsonForm::kWrapper:
      case ProtobufJsonForm::kContainer:
        return parse_field(json, message, *type.field(0));
      case ProtobufJsonForm::kValue:
        return parse_field(json, message,
                           *type.field(kValueFields.at(static_cast<std::size_t>(json.kind))));
      case ProtobufJsonForm::kAny:
        return parse_any(json, message);
      case ProtobufJsonForm::kTimestamp:
      case ProtobufJsonForm::kDuration:
        return parse_time(json, message, form);
      case ProtobufJsonForm::kFieldMask:
        return parse_field_mask(json, message);
      case ProtobufJsonForm::kObject:
        break;
    }
    return parse_members(json, message, nullptr);
  }

  Status parse_members(const JsonTree& json, pb::Message& message, const JsonTree* ignored) {
    if (json.kind != JsonTree::Kind::kObject) {
      return unfit_value(json, fmt::format("the message {}", message.GetTypeName()));
    }
    std::set<const pb::FieldDescriptor*> given;
    for (const JsonTree& member : json.children) {
      if (&member == ignored) {
        continue;
      }
      const pb::FieldDescriptor* const field =
          field_for_member(*message.GetDescriptor(), member.key);
      if (field == nullptr) {
        return unfit_json(fmt::format("{} has no field {}", message.GetTypeName(),
                                      json_string(member.key.substr(0, 200))));
      }
      if (member.kind == JsonTree::Kind::kNull && !holds_null(*field)) {
        continue;
      }
      if (!given.insert(field).second) {
        return unfit_json(fmt::format("the field {} is given twice", field->name()));
      }
      const pb::OneofDescriptor* const oneof = field->real_containing_oneof();
      if (oneof != nullptr && message.GetReflection()->HasOneof(message, oneof)) {
        return unfit_json(fmt::format("{} is a second field of the oneof {}; give only one",
                                      field->name(), oneof->name()));
      }
      if (Status parsed = parse_field(member, message, *field); !parsed.ok()) {
        return std::move(parsed).error().with_context(member.key);
      }
    }
    return {};
  }

  Status parse_field(const JsonTree& json, pb::Message& message, const pb::FieldDescriptor& field) {
    if (field.is_map()) {
      return parse_map(json, message, field);
    }
    // A value that is not an array is the only item of a repeated field.
    if (!field.is_repeated() || json.kind != JsonTree::Kind::kArray) {
      return parse_value(json, message, field);
    }
    for (const JsonTree& item : json.children) {
      WEIR_TRY(parse_value(item, message, field));
    }
    return {};
  }

  Status parse_map(const JsonTree& json, pb::Message& message, const pb::FieldDescriptor& field) {
    if (json.kind != JsonTree::Kind::kObject) {
      return unfit_value(json, "a map");
    }
    std::set<std::string> keys;
    for (const JsonTree& member : json.children) {
      pb::Message& entry = *message.GetReflection()->AddMessage(&message, &field);
      const JsonTree key{JsonTree::Kind::kString, member.key, {}, {}};
      WEIR_TRY(store_scalar(key, entry, *field.message_type()->field(0)));
      if (!keys.insert(entry.SerializePartialAsString()).second) {
        return unfit_json(fmt::format("the key {} is given twice", key.excerpt()));
      }
      if (Status parsed = parse_value(member, entry, *field.message_type()->field(1));
          !parsed.ok()) {
        return std::move(parsed).error().with_context(key.excerpt());
      }
    }
    return {};
  }

  Status parse_value(const JsonTree& json, pb::Message& message, const pb::FieldDescriptor& field) {
    if (field.message_type() == nullptr) {
      return store_scalar(json, message, field);
    }
    const pb::Reflection& reflection = *message.GetReflection();
    return parse_message(json, field.is_repeated() ? *reflection.AddMessage(&message, &field)
                                                   : *reflection.MutableMessage(&message, &field));
  }

  Status parse_any(const JsonTree& json, pb::Message& any) {
    if (json.kind == JsonTree::Kind::kObject && json.children.empty()) {
      return {};
    }
    const std::string url(json.string_at("@type"));
    if (url.empty()) {
      return unfit_json(R"(a google.protobuf.Any is an object with the member "@type")");
    }
    WEIR_TRY_ASSIGN(const auto content, new_any_content(any, url));
    const JsonTree* const value = json.find("value");
    if (protobuf_json_form(*content->GetDescriptor()) == ProtobufJsonForm::kObject) {
      WEIR_TRY(parse_members(json, *content, json.find("@type")));
    } else if (value != nullptr && json.children.size() == 2) {
      WEIR_TRY(parse_message(*value, *content));
    } else {
      return unfit_json(
          fmt::format(R"(an Any with a {} has only "@type" and "value")", content->GetTypeName()));
    }
    std::string bytes;
    WEIR_TRY(append_protobuf(*content, bytes));
    any.GetReflection()->SetString(&any, any.GetDescriptor()->field(0), url);
    any.GetReflection()->SetString(&any, any.GetDescriptor()->field(1), std::move(bytes));
    return {};
  }

  static Status parse_time(const JsonTree& json, pb::Message& message, ProtobufJsonForm form) {
    const bool is_timestamp = form == ProtobufJsonForm::kTimestamp;
    const auto time =
        is_timestamp ? avro::detail::parse_exact_time(json.text) : duration_in(json.text);
    if (!time || !is_protobuf_time(form, time->seconds.count(), time->fraction.count()) ||
        (is_timestamp && !avro::detail::has_time_zone(json.text))) {
      return unfit_value(json, is_timestamp ? R"(a Timestamp, such as "2026-03-01T12:30:00Z")"
                                            : R"(a Duration, such as "1.5s")");
    }
    const pb::Descriptor& type = *message.GetDescriptor();
    message.GetReflection()->SetInt64(&message, type.field(0), time->seconds.count());
    message.GetReflection()->SetInt32(&message, type.field(1),
                                      static_cast<std::int32_t>(time->fraction.count()));
    return {};
  }

  static Status parse_field_mask(const JsonTree& json, pb::Message& message) {
    pb::FieldMask mask;
    if (json.kind != JsonTree::Kind::kString ||
        !pb::util::FieldMaskUtil::FromJsonString(json.text, &mask)) {
      return unfit_value(json, R"(a FieldMask, such as "user.displayName,photo")");
    }
    for (const std::string& path : mask.paths()) {
      message.GetReflection()->AddString(&message, message.GetDescriptor()->field(0), path);
    }
    return {};
  }

  int depth_ = 0;
};

}  // namespace

Status encode_protobuf_json(std::string_view json, pb::Message& message, std::string& out) {
  WEIR_TRY_ASSIGN(const JsonTree tree, JsonTree::parse(json));
  WEIR_TRY(ProtobufParser().parse_message(tree, message));
  return append_protobuf(message, out);
}

}  // namespace weir::state
