#include "apps/weir/named_fields.h"

#include "apps/lib/input/csv_column.h"
#include "apps/lib/input/iso_time.h"
#include "apps/lib/input/json_lines.h"
#include "apps/lib/input/text/escape.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::cli {
namespace {

Error named_field_error(std::string_view name, std::string_view problem) {
  return {Errc::kInvalidRecord, fmt::format("field {}: {}", escaped(name), problem)};
}

Result<Timestamp> read_named_time(const ExportMember& member, const ProduceOptions& options) {
  constexpr Timestamp kYear10000 = 253'402'300'800'000;
  if (member.value.kind == ExportValue::Kind::kNull) {
    if (options.timestamp) {
      return kNoTimestamp;
    }
    return named_field_error(member.name, "it is missing or empty; fill it in, or add --timestamp");
  }
  const bool is_number = member.value.kind == ExportValue::Kind::kNumber;
  const std::string_view text = member.value.text;
  const Result<Timestamp> time = parse_time(is_number ? without_zero_fraction(text) : text);
  if (!time.ok()) {
    return named_field_error(member.name, time.error().message());
  }
  if (*time < 0 || *time >= kYear10000) {
    return named_field_error(
        member.name,
        fmt::format("'{}' is outside the years 1970 to 9999; write a timestamp in that "
                    "range, as ISO 8601 or as milliseconds",
                    escaped(text)));
  }
  return *time;
}

}  // namespace

// A missing member is null.
Status NamedFields::select(std::span<const ExportMember> members) {
  selected_.clear();
  for (const std::string_view name : names_) {
    const auto found = std::ranges::find(members, name, &ExportMember::name);
    if (std::ranges::count(found, members.end(), name, &ExportMember::name) > 1) {
      return named_field_error(name, "the object has two members of this name; remove one");
    }
    selected_.push_back(found != members.end() ? *found : ExportMember{name, {}});
  }
  return {};
}

Status NamedFields::read_key(std::span<const ExportMember> members, NamedFieldForm form,
                             JsonInputRecord& record) const {
  std::string object;
  for (const auto& [name, value] : members) {
    if (value.kind == ExportValue::Kind::kNull) {
      return named_field_error(name, "it is missing or empty, but --key-field needs a value");
    }
    // 12 and 12.0 are one key.
    const bool is_number = value.kind == ExportValue::Kind::kNumber;
    const std::string_view text = is_number ? without_zero_fraction(value.text) : value.text;
    if (members.size() == 1 && !form.key_is_object) {
      record.key = text;
      if (options_.schemas.is_used()) {
        record.key_json = json_string(text);
      }
      return {};
    }
    object.append(object.empty() ? "{" : ",").append(json_string(name)).append(":");
    object += is_number ? text : value.json;
  }
  if (!object.empty()) {
    record.key = object + '}';
  }
  return {};
}

Result<std::span<const ExportMember>> NamedFields::split(std::string_view object) {
  const Result<ExportValue> whole = splitter_.split(object);
  if (whole.ok() && whole->kind == ExportValue::Kind::kArray) {
    return Error(Errc::kInvalidRecord, kJsonArrayAdvice);
  }
  if (!whole.ok() || whole->kind != ExportValue::Kind::kObject) {
    return Error(Errc::kInvalidRecord,
                 fmt::format("{}; write one JSON object per line, or add --input-format csv",
                             whole.ok() ? "it is not an object" : whole.error().message()));
  }
  return std::span<const ExportMember>(splitter_.members());
}

Status NamedFields::read(std::span<const ExportMember> members, NamedFieldForm form,
                         JsonInputRecord& record) {
  if (!form.is_positional) {
    WEIR_TRY(select(members));
    members = selected_;
  }
  WEIR_TRY(read_key(members.first(options_.key_fields.size()), form, record));
  if (options_.timestamp_field) {
    WEIR_TRY_ASSIGN(record.timestamp, read_named_time(members.back(), options_));
  }
  return {};
}

}  // namespace weir::cli
