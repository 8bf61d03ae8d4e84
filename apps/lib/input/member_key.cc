#include "apps/lib/input/member_key.h"

#include "apps/lib/input/ascii.h"
#include "apps/lib/input/member_names.h"
#include "apps/lib/input/object_splitter.h"
#include "apps/lib/input/text_value.h"

#include <weir/state/json_document.h>

#include <fmt/format.h>

#include <utility>

namespace weir::cli {
namespace {

// Finds a member in a series of objects. It compares names only when they change.
class MemberFinder {
 public:
  // The value is valid until the next call.
  Result<const ExportValue*> find(std::string_view object, const std::string& name) {
    WEIR_TRY(splitter_.split(object).status());
    const std::span<const ExportMember> members = splitter_.members();
    if (splitter_.has_new_names() || name != name_) {
      name_ = name;
      index_ = static_cast<std::size_t>(find_named(members, name, &ExportMember::name) -
                                        members.begin());
    }
    if (index_ == members.size()) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("the record has no value in the member '{}' for --key", name));
    }
    return &members[index_].value;
  }

 private:
  ObjectSplitter splitter_;
  std::string name_;
  std::size_t index_ = 0;
};

// Equal keys must have equal bytes, however the file spells them.
Result<std::string> canonical_json(const ExportValue& value) {
  const bool is_canonical = value.kind == ExportValue::Kind::kString
                                ? value.json.size() == value.text.size() + 2  // without escapes
                                : whole_number(value.json).has_value();
  if (is_canonical) {
    return std::string(value.json);
  }
  WEIR_TRY_ASSIGN(const nlohmann::json key, internal::parse_json_document(value.json));
  return key.dump();
}

Result<std::optional<std::string>> key_of_value(const ExportValue& value, std::string_view layout) {
  if (value.kind == ExportValue::Kind::kNull) {
    return std::optional<std::string>();
  }
  const bool is_json = layout.starts_with("json");
  std::string text(value.text);
  const bool keeps_digits = layout.starts_with("decimal<");
  if (is_json || (value.kind != ExportValue::Kind::kString && !keeps_digits)) {
    WEIR_TRY_ASSIGN(text, canonical_json(value));
  }
  if (!is_json && layout != "string") {
    WEIR_TRY_ASSIGN(text, bytes_of_text(layout, text));
  }
  return std::optional(std::move(text));
}

}  // namespace

Result<std::optional<std::string>> key_of_member(ByteView value, const std::string& member,
                                                 const std::string& layout) {
  thread_local MemberFinder finder;
  WEIR_TRY_ASSIGN(const ExportValue* const found, finder.find(value, member));
  return key_of_value(*found, layout);
}

Result<NullableBytes> key_of_json(std::string_view json, std::string_view layout,
                                  std::string& buffer) {
  if (layout == "string" && json.starts_with('"') && json.find('\\') == std::string_view::npos) {
    return NullableBytes(json.substr(1, json.size() - 2));
  }
  thread_local ObjectSplitter splitter;
  WEIR_TRY_ASSIGN(const ExportValue value, splitter.split(json));
  WEIR_TRY_ASSIGN(std::optional<std::string> key, key_of_value(value, layout));
  return key.has_value() ? NullableBytes(buffer = *std::move(key)) : NullableBytes();
}

}  // namespace weir::cli
