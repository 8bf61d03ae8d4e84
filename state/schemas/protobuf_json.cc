#include "state/schemas/protobuf_json.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>

namespace weir::state {
namespace {

namespace pb = google::protobuf;

bool has_singular_fields(const pb::Descriptor& type,
                         std::initializer_list<pb::FieldDescriptor::Type> types) {
  int index = 0;
  return type.field_count() == std::ssize(types) &&
         std::ranges::all_of(types, [&](pb::FieldDescriptor::Type wanted) {
           const pb::FieldDescriptor& field = *type.field(index++);
           return field.type() == wanted && !field.is_repeated();
         });
}

}  // namespace

ProtobufJsonForm protobuf_json_form(const pb::Descriptor& type) {
  using enum ProtobufJsonForm;
  using Field = pb::FieldDescriptor;
  const auto form_if = [](bool fits, ProtobufJsonForm form) { return fits ? form : kObject; };
  const bool is_one_list = type.field_count() == 1 && type.field(0)->is_repeated();
  switch (type.well_known_type()) {
    case pb::Descriptor::WELLKNOWNTYPE_UNSPECIFIED:
      return kObject;
    case pb::Descriptor::WELLKNOWNTYPE_ANY:
      return form_if(has_singular_fields(type, {Field::TYPE_STRING, Field::TYPE_BYTES}), kAny);
    case pb::Descriptor::WELLKNOWNTYPE_TIMESTAMP:
      return form_if(has_singular_fields(type, {Field::TYPE_INT64, Field::TYPE_INT32}), kTimestamp);
    case pb::Descriptor::WELLKNOWNTYPE_DURATION:
      return form_if(has_singular_fields(type, {Field::TYPE_INT64, Field::TYPE_INT32}), kDuration);
    case pb::Descriptor::WELLKNOWNTYPE_FIELDMASK:
      return form_if(is_one_list && type.field(0)->type() == Field::TYPE_STRING, kFieldMask);
    case pb::Descriptor::WELLKNOWNTYPE_STRUCT:
    case pb::Descriptor::WELLKNOWNTYPE_LISTVALUE:
      return form_if(is_one_list, kContainer);
    case pb::Descriptor::WELLKNOWNTYPE_VALUE:
      return form_if(
          has_singular_fields(type, {Field::TYPE_ENUM, Field::TYPE_DOUBLE, Field::TYPE_STRING,
                                     Field::TYPE_BOOL, Field::TYPE_MESSAGE, Field::TYPE_MESSAGE}),
          kValue);
    default:
      return form_if(
          type.field_count() == 1 && !is_one_list && type.field(0)->message_type() == nullptr,
          kWrapper);
  }
}

std::string protobuf_member_name(const pb::FieldDescriptor& field) {
  return field.is_extension() ? fmt::format("[{}]", field.full_name()) : std::string(field.name());
}

std::vector<const pb::FieldDescriptor*> protobuf_fields_of(const pb::Descriptor& type) {
  std::vector<const pb::FieldDescriptor*> fields;
  fields.reserve(static_cast<std::size_t>(type.field_count()));
  for (int i = 0; i < type.field_count(); ++i) {
    fields.push_back(type.field(i));
  }
  if (type.extension_range_count() > 0) {
    type.file()->pool()->FindAllExtensions(&type, &fields);
    std::ranges::sort(fields.begin() + type.field_count(), fields.end(), {},
                      &pb::FieldDescriptor::number);
  }
  return fields;
}

bool is_protobuf_null(const pb::FieldDescriptor& field) {
  return field.enum_type() != nullptr &&
         field.enum_type()->full_name() == "google.protobuf.NullValue";
}

bool is_protobuf_time(ProtobufJsonForm form, std::int64_t seconds, std::int64_t nanos) {
  constexpr std::int64_t kNanosMax = 999'999'999;
  constexpr std::int64_t kDurationSecondsMax = 315'576'000'000;
  if (form == ProtobufJsonForm::kTimestamp) {  // the years 1 to 9999
    return seconds >= -62'135'596'800 && seconds <= 253'402'300'799 && nanos >= 0 &&
           nanos <= kNanosMax;
  }
  return seconds >= -kDurationSecondsMax && seconds <= kDurationSecondsMax &&
         nanos >= (seconds > 0 ? 0 : -kNanosMax) && nanos <= (seconds < 0 ? 0 : kNanosMax);
}

Result<std::unique_ptr<pb::Message>> new_any_content(const pb::Message& any, std::string_view url) {
  const std::size_t slash = url.rfind('/');
  const pb::Descriptor* const type =
      slash == std::string_view::npos ? nullptr
                                      : any.GetDescriptor()->file()->pool()->FindMessageTypeByName(
                                            std::string(url.substr(slash + 1)));
  if (type == nullptr) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("the type URL {} names no message of the schema; import its file",
                             json_string(url.substr(0, 200))));
  }
  return std::unique_ptr<pb::Message>(
      any.GetReflection()->GetMessageFactory()->GetPrototype(type)->New());
}

}  // namespace weir::state
