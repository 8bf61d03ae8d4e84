#include "apps/input/json_members.h"

#include "apps/input/ascii.h"
#include "apps/input/member_names.h"

#include <weir/runtime/json_text.h>

#include <algorithm>

namespace weir::cli {
namespace {

using JsonKind = ExportValue::Kind;

// The members with these changes, between `open` and its counterpart.
std::string joined_json(const std::vector<ExportMember>& members,
                        const std::map<std::size_t, ExportMember>& changes, char open) {
  std::string json(1, open);
  for (std::size_t i = 0; i < members.size(); ++i) {
    const auto change = changes.find(i);
    const ExportMember& member = change == changes.end() ? members[i] : change->second;
    json += i == 0 ? "" : ",";
    if (open == '{') {
      json.append(json_string(member.name)).append(":");
    }
    json += member.value.json;
  }
  return json + (open == '{' ? '}' : ']');
}

std::string member_path(std::string path, std::string_view name) {
  path.append(path.empty() ? "" : ".").append(name);
  return path;
}

}  // namespace

JsonMembers::JsonMembers(const state::TypeLayout& type, const TimeSpelling& times,
                         const std::vector<std::string>& null_markers, Notices& notices)
    : null_markers_(&null_markers), notices_(notices), root_(plan(type, "", times, 0)) {}

JsonMembers::JsonMembers(const std::string& name, const TimeSpelling& times, Notices& notices)
    : notices_(notices), keeps_numbers_(times.unit.empty() && times.date_format.empty()) {
  root_.parts.push_back({name,
                         "field " + shown_cell(name),
                         {.name = {}, .is_nullable = true},
                         TimeColumn(TimeColumn::Kind::kInstant, std::nullopt, times)});
}

JsonMembers::Part JsonMembers::plan(const state::TypeLayout& type, const std::string& path,
                                    const TimeSpelling& times, int depth) {
  Part part{{}, path.empty() ? "the value" : "member " + path, field_of_type(type)};
  const state::TypeLayout& plain = part.field.is_nullable ? type.arguments.front() : type;
  if (part.field.type == SchemaField::Type::kTimestamp) {
    part.times.emplace(TimeColumn::Kind::kInstant, time_unit_of(type), times);
    has_nested_times_ = has_nested_times_ || depth > 1;
  } else if (plain.name == "object") {
    for (const state::TypeLayout& member : plain.arguments) {
      if (!member.arguments.empty()) {  // unless it is nested too deeply
        part.parts.push_back(
            plan(member.arguments[0], member_path(path, member.name), times, depth + 1));
        part.parts.back().name = member.name;
      }
    }
  } else if (plain.is("map", 2)) {
    // Unless its keys are strings, it is an array of pairs.
    const state::TypeLayout pair{"tuple", plain.arguments};
    part.parts.push_back(plan(plain.arguments[0].name == "string" ? plain.arguments[1] : pair, path,
                              times, depth + 1));
  } else if (plain.name == "array" || plain.name == "tuple") {
    for (const state::TypeLayout& element : plain.arguments) {
      part.parts.push_back(plan(element, path, times, depth + 1));
    }
  }
  return part;
}

JsonMembers::Rewritten JsonMembers::rewrite_scalar(Part& part, const ExportValue& value) {
  const bool is_text = value.kind == JsonKind::kString;
  if (part.field.is_nullable && null_markers_ != nullptr &&
      std::ranges::count(*null_markers_, value.text) > 0) {
    return std::optional<std::string>("null");
  }
  if (part.times && (keeps_numbers_ ? is_text && !whole_number(value.text)
                                    : is_text || value.kind == JsonKind::kNumber)) {
    Result<CellValue> time = part.times->convert(std::string(value.text));
    if (!time.ok()) {
      return std::move(time).error().with_context(part.label);
    }
    notices_.note(line_, part.label, value.text, *time);
    const bool is_same = time->json.empty() || time->json == value.json;
    return is_same ? std::nullopt : std::optional(std::move(time->json));
  }
  const bool wants_number =
      part.field.type == SchemaField::Type::kInt64 || part.field.type == SchemaField::Type::kDouble;
  const bool is_quoted_number = wants_number && is_text && !value.text.empty() &&
                                exporting::json_number_size(value.text) == value.text.size();
  return is_quoted_number ? std::optional(std::string(value.text)) : std::nullopt;
}

JsonMembers::Rewritten JsonMembers::rewrite_members(Part& part,
                                                    const std::vector<ExportMember>& members,
                                                    char open) {
  std::map<std::size_t, ExportMember> changes;
  const auto visit = [&](Part& inner, std::size_t i, std::string_view name) -> Status {
    WEIR_TRY_ASSIGN(const std::optional<std::string> json, rewrite(inner, members[i].value));
    if (json || name != members[i].name) {
      changes[i] = {name, {.json = json ? arena_.keep(*json) : members[i].value.json}};
    }
    return {};
  };
  const bool is_container = part.parts.front().name.empty();
  for (std::size_t i = 0; i < members.size(); ++i) {
    const auto inner = is_container
                           ? part.parts.begin() + static_cast<std::ptrdiff_t>(i % part.parts.size())
                           : std::ranges::find(part.parts, members[i].name, &Part::name);
    WEIR_TRY(inner == part.parts.end() ? Status() : visit(*inner, i, members[i].name));
  }
  for (Part& inner : part.parts) {
    const auto found = is_container || inner.field.is_nullable
                           ? members.end()
                           : find_named(members, inner.name, &ExportMember::name);
    if (found != members.end() && std::ranges::count(part.parts, found->name, &Part::name) == 0) {
      WEIR_TRY(visit(inner, static_cast<std::size_t>(found - members.begin()), inner.name));
    }
  }
  return changes.empty() ? std::nullopt : std::optional(joined_json(members, changes, open));
}

JsonMembers::Rewritten JsonMembers::rewrite(Part& part, const ExportValue& value) {
  if (value.kind != JsonKind::kObject && value.kind != JsonKind::kArray) {
    return rewrite_scalar(part, value);
  }
  if (part.parts.empty()) {
    return std::optional<std::string>();
  }
  exporting::JsonSplitter splitter(arena_);
  std::vector<ExportMember> members;
  if (value.kind == JsonKind::kArray) {
    WEIR_TRY_ASSIGN(members, splitter.elements(value.json));
  } else {
    WEIR_TRY(splitter.split(value.json, members).status());
  }
  return rewrite_members(part, members, value.json.front());
}

Result<std::string_view> JsonMembers::convert(std::string_view json, std::uint64_t line) {
  if (root_.parts.empty()) {
    return json;
  }
  line_ = line;
  if (arena_.bytes() > 0) {
    arena_.clear();
  }
  members_.clear();
  const Result<ExportValue> whole = exporting::JsonSplitter(arena_).split(json, members_);
  if (!whole.ok()) {
    return json;
  }
  WEIR_TRY_ASSIGN(std::optional<std::string> changed, whole->kind == JsonKind::kObject
                                                          ? rewrite_members(root_, members_, '{')
                                                          : rewrite(root_, *whole));
  if (!changed) {
    return json;
  }
  rewritten_ = *std::move(changed);
  return std::string_view(rewritten_);
}

}  // namespace weir::cli
