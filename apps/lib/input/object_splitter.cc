#include "apps/lib/input/object_splitter.h"

#include "apps/lib/input/ascii.h"
#include "apps/lib/input/byte_search.h"

namespace weir::cli {

// Returns the position after the value, or null if it is not valid.
const char* ObjectSplitter::read_value(std::string_view json, const char* at, ExportValue& value) {
  const char* const end = json.data() + json.size();
  if (*at == '"') {
    const char* const last = find_byte(
        json, at + 1, [](auto byte) { return (byte == '"') | (byte == '\\') | (byte < ' '); });
    if (last != end && *last == '"') {
      value = {ExportValue::Kind::kString, {at, last + 1}, {at + 1, last}};
      return last + 1;
    }
  } else if (const std::size_t size = plain_decimal_size({at, end});
             size > 0 && at + size != end && at[size] != 'e' && at[size] != 'E') {
    value = {ExportValue::Kind::kNumber, {at, size}, {at, size}};
    return at + size;
  }
  return read_other_value({at, end}, value);
}

[[gnu::noinline]] const char* ObjectSplitter::read_other_value(std::string_view rest,
                                                               ExportValue& value) {
  return exporting::JsonSplitter(arena_).read_member_value(rest, value)
             ? value.json.data() + value.json.size()
             : nullptr;
}

[[gnu::flatten]] bool ObjectSplitter::follow_labels(std::string_view json) {
  const char* at = json.data();
  const char* const end = at + json.size();
  ExportMember* member = members_.data();
  for (const Label& label : labels_) {
    const std::size_t size = label.text.size();
    if (static_cast<std::size_t>(end - at) <= size || !has_same_bytes({at, size}, label.text)) {
      return false;
    }
    at = read_value(json, at + size, member->value);
    if (at == nullptr) {
      return false;
    }
    (member++)->name = label.name;
  }
  return has_same_bytes({at, end}, ending_);
}

void ObjectSplitter::forget_labels() {
  has_new_names_ = true;
  ending_.clear();
  members_.clear();
}

Result<ExportValue> ObjectSplitter::split(std::string_view json) {
  recycle(arena_);
  if (!ending_.empty() && follow_labels(json)) {
    has_new_names_ = false;
    return ExportValue{ExportValue::Kind::kObject, json, json};
  }
  forget_labels();
  Result<ExportValue> whole = exporting::JsonSplitter(arena_).split(json, members_);
  if (!whole.ok()) {
    members_.clear();
  } else if (whole->kind == ExportValue::Kind::kObject) {
    labels_.resize(members_.size());
    const char* at = json.data();
    for (std::size_t i = 0; i < members_.size(); ++i) {
      const std::string_view value = members_[i].value.json;
      labels_[i].text = std::string_view(at, value.data());
      labels_[i].name = members_[i].name;
      at = value.data() + value.size();
    }
    ending_ = std::string_view(at, json.data() + json.size());
  }
  return whole;
}

Status ObjectSplitter::split_array(std::string_view array) {
  recycle(arena_);
  forget_labels();
  WEIR_TRY_ASSIGN(members_, exporting::JsonSplitter(arena_).elements(array));
  return {};
}

}  // namespace weir::cli
