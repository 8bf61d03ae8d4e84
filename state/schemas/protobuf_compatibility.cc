#include "state/schemas/protobuf_compatibility.h"

#include "state/schemas/protobuf_file.h"

#include <fmt/core.h>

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

std::string field_type_text(const FieldDescriptor& field) {
  return fmt::format(
      "{}{}", field.is_repeated() ? "repeated " : "",
      field.message_type() != nullptr ? field.message_type()->full_name() : field.type_name());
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
           (reader.is_map() && writer.is_map()) ||
           reader.message_type()->full_name() == writer.message_type()->full_name();
  }

  void compare_common_fields(const Descriptor& reader, const Descriptor& writer) {
    for (int i = 0; i < reader.field_count(); ++i) {
      const FieldDescriptor& field = *reader.field(i);
      const FieldDescriptor* const written = writer.FindFieldByNumber(field.number());
      if (written == nullptr) {
        continue;
      }
      if (!can_read_field(field, *written)) {
        note(field, fmt::format("is written as {} and cannot be read as {}",
                                field_type_text(*written), field_type_text(field)));
      } else if (field.message_type() != nullptr) {
        add(*field.message_type(), *written->message_type());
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
  }

  void compare_oneofs(const Descriptor& reader, const Descriptor& writer) {
    for (int i = 0; i < reader.real_oneof_decl_count(); ++i) {
      const OneofDescriptor& oneof = *reader.oneof_decl(i);
      const FieldDescriptor* first = nullptr;
      for (int j = 0; j < oneof.field_count(); ++j) {
        const FieldDescriptor* const written = writer.FindFieldByNumber(oneof.field(j)->number());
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
    for (int i = 0; i < writer.field_count(); ++i) {
      const FieldDescriptor& written = *writer.field(i);
      const OneofDescriptor* const oneof = written.real_containing_oneof();
      if (oneof != nullptr && reader.FindOneofByName(oneof->name()) != nullptr &&
          reader.FindFieldByNumber(written.number()) == nullptr) {
        note(written, fmt::format("is missing from the reader's oneof {}", oneof->name()));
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
    if (const Descriptor* read = reader.pool()->FindMessageTypeByName(written->full_name())) {
      comparison.add(*read, *written);
    } else {
      missing.push_back(fmt::format("the reader has no message {}", written->full_name()));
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
