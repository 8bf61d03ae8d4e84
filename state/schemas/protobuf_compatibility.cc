#include "state/schemas/protobuf_compatibility.h"

#include "state/schemas/protobuf_file.h"
#include "state/schemas/protobuf_json.h"

#include <fmt/format.h>

#include <set>
#include <utility>

namespace weir::state {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;
using google::protobuf::OneofDescriptor;

// One representative for each group of types that can read each other's values.
FieldDescriptor::Type encoding_group(const FieldDescriptor& field) {
  switch (field.type()) {
    case FieldDescriptor::TYPE_INT32:
    case FieldDescriptor::TYPE_UINT32:
    case FieldDescriptor::TYPE_UINT64:
    case FieldDescriptor::TYPE_BOOL:
    case FieldDescriptor::TYPE_ENUM:
      return FieldDescriptor::TYPE_INT64;
    case FieldDescriptor::TYPE_SINT32:
      return FieldDescriptor::TYPE_SINT64;
    case FieldDescriptor::TYPE_SFIXED32:
      return FieldDescriptor::TYPE_FIXED32;
    case FieldDescriptor::TYPE_SFIXED64:
      return FieldDescriptor::TYPE_FIXED64;
    case FieldDescriptor::TYPE_STRING:
      return FieldDescriptor::TYPE_BYTES;
    default:
      return field.type();
  }
}

// Empty for a proto3 scalar without a label, and for the fields of a oneof.
std::string_view declared_label(const FieldDescriptor& field) {
  if (!field.is_required() && !field.is_repeated()) {
    return field.has_presence() && field.real_containing_oneof() == nullptr ? "optional" : "";
  }
  return field.is_required() ? "required" : "repeated";
}

std::string field_type_text(const FieldDescriptor& field) {
  if (field.is_map()) {
    return fmt::format("map<{}, {}>", field_type_text(*field.message_type()->field(0)),
                       field_type_text(*field.message_type()->field(1)));
  }
  return fmt::format(
      "{}{}{}", field.is_repeated() ? "repeated " : "",
      field.type() == FieldDescriptor::TYPE_GROUP ? "group " : "",
      field.message_type() != nullptr ? field.message_type()->full_name() : field.type_name());
}

std::string_view name_in_package(const Descriptor& message) {
  const std::string_view package = message.file()->package();
  return std::string_view(message.full_name()).substr(package.empty() ? 0 : package.size() + 1);
}

// A declared field or an extension; null if there is neither.
const FieldDescriptor* field_numbered(const Descriptor& message, int number) {
  return message.IsExtensionNumber(number)
             ? message.file()->pool()->FindExtensionByNumber(&message, number)
             : message.FindFieldByNumber(number);
}

// The messages of any file that this one extends, except for the options of descriptors.
std::vector<const Descriptor*> extended_messages(const google::protobuf::FileDescriptor& file) {
  std::vector<const Descriptor*> extended;
  const auto add_extensions_in = [&](const auto& scope) {
    for (int i = 0; i < scope.extension_count(); ++i) {
      const Descriptor* const message = scope.extension(i)->containing_type();
      if (message->file()->name() != "google/protobuf/descriptor.proto") {
        extended.push_back(message);
      }
    }
  };
  add_extensions_in(file);
  for (const Descriptor* message : messages_of(file)) {
    add_extensions_in(*message);
  }
  return extended;
}

// Compares pairs of messages, and the messages of their fields, each pair once.
class MessageComparison {
 public:
  enum class Rules { kEncoding, kCoverage, kRegistry };

  explicit MessageComparison(Rules rules) : rules_(rules) {}

  void add(const Descriptor& reader, const Descriptor& writer) {
    if (seen_.emplace(&reader, &writer).second) {
      pending_.emplace_back(&reader, &writer);
    }
  }

  std::vector<std::string> run(std::vector<std::string> earlier) && {
    problems_ = std::move(earlier);
    while (!pending_.empty()) {
      const auto [reader, writer] = pending_.back();
      pending_.pop_back();
      compare_common_fields(*reader, *writer);
      if (rules_ == Rules::kRegistry) {
        compare_required_fields(*reader, *writer);
        compare_oneofs(*reader, *writer);
        find_missing_oneof_fields(*reader, *writer);
      } else if (rules_ == Rules::kCoverage) {
        find_missing_fields(*reader, *writer);
      }
    }
    return std::move(problems_);
  }

 private:
  void note(const FieldDescriptor& field, std::string_view problem) {
    problems_.push_back(
        fmt::format("field {} ({}) {}", field.number(), field.full_name(), problem));
  }

  bool can_read_field(const FieldDescriptor& reader, const FieldDescriptor& writer) const {
    if (encoding_group(reader) != encoding_group(writer) ||
        (writer.is_packable() && !reader.is_repeated())) {
      return false;
    }
    return rules_ != Rules::kRegistry || reader.message_type() == nullptr ||
           (reader.is_map() == writer.is_map() &&
            (reader.is_map() ||
             name_in_package(*reader.message_type()) == name_in_package(*writer.message_type())));
  }

  // Confluent's registry refuses this even where the reader would get the same numbers.
  bool changes_numeric_label(const FieldDescriptor& reader, const FieldDescriptor& writer) const {
    return rules_ == Rules::kRegistry && FieldDescriptor::IsTypePackable(reader.type()) &&
           !declared_label(reader).empty() && !declared_label(writer).empty() &&
           declared_label(reader) != declared_label(writer) && !reader.is_required();
  }

  void compare_common_fields(const Descriptor& reader, const Descriptor& writer) {
    for (const FieldDescriptor* field : protobuf_fields_of(reader)) {
      const FieldDescriptor* const written = field_numbered(writer, field->number());
      if (written == nullptr) {
        continue;
      }
      if (!can_read_field(*field, *written)) {
        note(*field, fmt::format("is written as {} and cannot be read as {}",
                                 field_type_text(*written), field_type_text(*field)));
      } else if (changes_numeric_label(*field, *written)) {
        note(*field, fmt::format("is {} for the writer and {} for the reader, but a numeric field "
                                 "must keep its label",
                                 declared_label(*written), declared_label(*field)));
      } else if (field->message_type() != nullptr) {
        add(*field->message_type(), *written->message_type());
      }
    }
  }

  void find_missing_fields(const Descriptor& reader, const Descriptor& writer) {
    for (int i = 0; i < writer.field_count(); ++i) {
      if (reader.FindFieldByNumber(writer.field(i)->number()) == nullptr) {
        note(*writer.field(i), "is missing");
      }
    }
  }

  void compare_required_fields(const Descriptor& reader, const Descriptor& writer) {
    for (int i = 0; i < reader.field_count(); ++i) {
      const FieldDescriptor& field = *reader.field(i);
      const FieldDescriptor* const written = writer.FindFieldByNumber(field.number());
      if (field.is_required() && (written == nullptr || !written->is_required())) {
        note(field, "is required by the reader, but the writer can omit it");
      }
    }
    for (int i = 0; i < writer.field_count(); ++i) {
      const FieldDescriptor& written = *writer.field(i);
      if (written.is_required() && field_numbered(reader, written.number()) == nullptr) {
        note(written, "is required by the writer, but missing from the reader");
      }
    }
  }

  void compare_oneofs(const Descriptor& reader, const Descriptor& writer) {
    for (int i = 0; i < reader.real_oneof_decl_count(); ++i) {
      const OneofDescriptor& oneof = *reader.oneof_decl(i);
      const FieldDescriptor* first = nullptr;
      for (int j = 0; j < oneof.field_count(); ++j) {
        const FieldDescriptor* const written = field_numbered(writer, oneof.field(j)->number());
        if (first == nullptr) {
          first = written;
        } else if (written != nullptr &&
                   (written->containing_oneof() == nullptr ||
                    written->containing_oneof() != first->containing_oneof())) {
          note(
              *oneof.field(j),
              fmt::format("shares the reader's oneof {} with field {}, but the writer can set both",
                          oneof.name(), first->number()));
        }
      }
    }
  }

  // A reader would take a missing field for an unset oneof, unless it has dropped the whole oneof.
  void find_missing_oneof_fields(const Descriptor& reader, const Descriptor& writer) {
    for (int i = 0; i < writer.real_oneof_decl_count(); ++i) {
      const OneofDescriptor& oneof = *writer.oneof_decl(i);
      std::vector<const FieldDescriptor*> missing;
      for (int j = 0; j < oneof.field_count(); ++j) {
        if (field_numbered(reader, oneof.field(j)->number()) == nullptr) {
          missing.push_back(oneof.field(j));
        }
      }
      if (std::ssize(missing) == oneof.field_count() &&
          reader.FindOneofByName(oneof.name()) == nullptr) {
        continue;
      }
      for (const FieldDescriptor* field : missing) {
        note(*field, fmt::format("of the oneof {} is missing from the reader", oneof.name()));
      }
    }
  }

  using Pair = std::pair<const Descriptor*, const Descriptor*>;

  const Rules rules_;
  std::set<Pair> seen_;
  std::vector<Pair> pending_;
  std::vector<std::string> problems_;
};

}  // namespace

std::vector<std::string> protobuf_file_problems(const google::protobuf::FileDescriptor& reader,
                                                const google::protobuf::FileDescriptor& writer) {
  if (reader.package() != writer.package()) {
    return {fmt::format("the reader's package is '{}', but the writer's is '{}'", reader.package(),
                        writer.package())};
  }
  std::vector<std::string> missing;
  MessageComparison comparison(MessageComparison::Rules::kRegistry);
  for (const Descriptor* written : messages_of(writer)) {
    const Descriptor* const read = reader.pool()->FindMessageTypeByName(written->full_name());
    if (read != nullptr && read->file() == &reader) {
      comparison.add(*read, *written);
    } else {
      missing.push_back(fmt::format("the reader has no message {}{}", written->full_name(),
                                    read == nullptr ? "" : " in its own file"));
    }
  }
  for (const Descriptor* written : extended_messages(writer)) {
    if (const Descriptor* read = reader.pool()->FindMessageTypeByName(written->full_name())) {
      comparison.add(*read, *written);
    }
  }
  return std::move(comparison).run(std::move(missing));
}

std::vector<std::string> protobuf_encoding_problems(const Descriptor& reader,
                                                    const Descriptor& writer) {
  MessageComparison comparison(MessageComparison::Rules::kEncoding);
  comparison.add(reader, writer);
  return std::move(comparison).run({});
}

std::vector<std::string> protobuf_coverage_problems(const Descriptor& reader,
                                                    const Descriptor& writer) {
  MessageComparison comparison(MessageComparison::Rules::kCoverage);
  comparison.add(reader, writer);
  return std::move(comparison).run({});
}

}  // namespace weir::state
