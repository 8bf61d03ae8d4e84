#include "state/schemas/protobuf_json.h"

#include <weir/state/protobuf_serde.h>

#include <fmt/format.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/unknown_field_set.h>

namespace weir::state {
namespace {

namespace pb = google::protobuf;

// Gives the map entries of a valid message the treatment that they get with libprotobuf 3.21.
class MapEntryCheck {
 public:
  explicit MapEntryCheck(std::vector<std::string>& omitted) : omitted_(omitted) {}

  // Returns whether it has removed entries; `out` then has the rest of the message.
  bool rewrite(std::string_view bytes, const pb::Descriptor& type, std::string& out) {
    pb::UnknownFieldSet fields;
    return may_nest(type) && parse(bytes, fields) && edit(fields, type) &&
           fields.SerializeToString(&out);
  }

 private:
  using Field = pb::FieldDescriptor;
  using Wire = pb::UnknownField;

  static bool parse(std::string_view bytes, pb::UnknownFieldSet& fields) {
    return fields.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
  }

  static bool may_nest(const pb::Descriptor& type) {
    for (int i = 0; i < type.field_count(); ++i) {
      if (type.field(i)->message_type() != nullptr) {
        return true;
      }
    }
    return type.extension_range_count() > 0;
  }

  static Wire::Type wire_type(const Field& field) {
    switch (field.type()) {
      case Field::TYPE_STRING:
      case Field::TYPE_BYTES:
      case Field::TYPE_MESSAGE:
        return Wire::TYPE_LENGTH_DELIMITED;
      case Field::TYPE_FLOAT:
      case Field::TYPE_FIXED32:
      case Field::TYPE_SFIXED32:
        return Wire::TYPE_FIXED32;
      case Field::TYPE_DOUBLE:
      case Field::TYPE_FIXED64:
      case Field::TYPE_SFIXED64:
        return Wire::TYPE_FIXED64;
      case Field::TYPE_GROUP:
        return Wire::TYPE_GROUP;
      default:
        return Wire::TYPE_VARINT;
    }
  }

  // Null if the type has no such field, or one of another wire type.
  static const Field* declared(const Wire& wire, const pb::Descriptor& type) {
    const Field* field = type.FindFieldByNumber(wire.number());
    if (field == nullptr) {
      field = type.file()->pool()->FindExtensionByNumber(&type, wire.number());
    }
    return field != nullptr && wire_type(*field) == wire.type() ? field : nullptr;
  }

  // Notes the entry's unknown fields. Returns false if they stand in place of its value.
  bool check_entry(std::string_view bytes, const pb::Descriptor& type) {
    pb::UnknownFieldSet fields;
    const int count = parse(bytes, fields) ? fields.field_count() : 0;
    bool has_value = !type.field(1)->has_presence();
    bool has_unknown = false;
    for (int i = 0; i < count; ++i) {
      const Field* const field = declared(fields.field(i), type);
      has_value = has_value || field == type.field(1);
      has_unknown = has_unknown || field == nullptr;
      if (field == nullptr && omitted_.size() < kProtobufOmittedMax) {
        omitted_.push_back(
            fmt::format("field {} of {}", fields.field(i).number(), type.full_name()));
      }
    }
    return has_value || !has_unknown;
  }

  bool edit(pb::UnknownFieldSet& fields, const pb::Descriptor& type) {
    bool is_changed = false;
    std::vector<int> kept;
    for (int i = 0; i < fields.field_count(); ++i) {
      Wire& wire = *fields.mutable_field(i);
      const Field* const field = declared(wire, type);
      const pb::Descriptor* const nested = field == nullptr ? nullptr : field->message_type();
      if (nested != nullptr && field->is_map() && !check_entry(wire.length_delimited(), *nested)) {
        is_changed = true;
      } else {
        is_changed = (nested != nullptr && edit_nested(wire, *nested)) || is_changed;
        kept.push_back(i);
      }
    }
    if (is_changed) {
      pb::UnknownFieldSet rest;
      for (const int i : kept) {
        rest.AddField(fields.field(i));
      }
      fields.Swap(&rest);
    }
    return is_changed;
  }

  bool edit_nested(Wire& wire, const pb::Descriptor& type) {
    if (wire.type() == Wire::TYPE_GROUP) {
      return edit(*wire.mutable_group(), type);
    }
    std::string rest;
    const bool is_changed = rewrite(wire.length_delimited(), type, rest);
    if (is_changed) {
      wire.set_length_delimited(rest);
    }
    return is_changed;
  }

  std::vector<std::string>& omitted_;
};

}  // namespace

Status read_protobuf_for_json(std::string_view bytes, pb::Message& message,
                              std::vector<std::string>& omitted) {
  constexpr bool kMayDiscardFields = GOOGLE_PROTOBUF_VERSION >= 4022000;
  WEIR_TRY(weir::internal::read_protobuf(bytes, message));  // also bounds the depth
  std::string rest;
  if (kMayDiscardFields && MapEntryCheck(omitted).rewrite(bytes, *message.GetDescriptor(), rest)) {
    message.Clear();
    return weir::internal::read_protobuf(rest, message);
  }
  return {};
}

}  // namespace weir::state
