#include "apps/lib/input/json_members.h"

#include "apps/lib/input/ascii.h"
#include "apps/lib/input/member_names.h"

#include <weir/runtime/json_text.h>

#include <algorithm>

namespace weir::cli {
namespace {

using JsonKind = ExportValue::Kind;

std::string member_path(std::string path, std::string_view name) {
  path.append(path.empty() ? "" : ".").append(name);
  return path;
}

}  // namespace

JsonMembers::JsonMembers(const state::TypeLayout& type, const TimeSpelling& times,
                         const FileFormat& format, Notices& notices)
    : format_(&format), notices_(notices), root_(plan(type, "", times, 0)) {}

JsonMembers::JsonMembers(const std::vector<std::string>& names, const TimeSpelling& times,
                         Notices& notices)
    : notices_(notices), keeps_numbers_(times.unit.empty() && times.date_format.empty()) {
  for (const std::string& name : names) {
    root_.parts.push_back({name,
                           "field " + shown_cell(name),
                           {.name = {}, .is_nullable = true},
                           TimeColumn(TimeColumn::Kind::kInstant, std::nullopt, times)});
  }
}

JsonMembers::Part JsonMembers::plan(const state::TypeLayout& type, const std::string& path,
                                    const TimeSpelling& times, int depth) {
  Part part{{}, path.empty() ? "the value" : "member " + path, field_of_type(type)};
  const state::TypeLayout& plain = part.field.is_nullable ? type.arguments.front() : type;
  if (part.field.type == SchemaField::Type::kTimestamp) {
    part.times.emplace(TimeColumn::Kind::kInstant, time_unit_of(type), times);
  } else if (is_char_type(type)) {
    part.is_char = true;
  } else if (plain.name == "object") {
    for (const state::TypeLayout& member : plain.arguments) {
      if (!member.arguments.empty()) {  // unless it is nested too deeply
        part.parts.push_back(
            plan(member.arguments[0], member_path(path, member.member_name()), times, depth + 1));
        part.parts.back().name = member.member_name();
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
  has_nested_parts_ = has_nested_parts_ || depth > 1;
  return part;
}

void JsonMembers::exchange(Part& part, ReaderMemory& memory) {
  memory.swap(part.notes);
  if (part.times) {
    memory.swap(part.times->memory());
  }
  for (Part& inner : part.parts) {
    exchange(inner, memory);
  }
}

// Requires: a number, or a string without escapes.
ExportValue JsonMembers::keep_scalar(std::string_view json) {
  json = arena_.keep(json);
  return json.starts_with('"')
             ? ExportValue{JsonKind::kString, json, json.substr(1, json.size() - 2)}
             : ExportValue{JsonKind::kNumber, json, json};
}

Status JsonMembers::rewrite_time(Part& part, const ExportValue& value,
                                 std::optional<ExportValue>& change) {
  const CellText usual = part.times->convert_usual(value.text);
  if (!usual.text.empty() && (usual.notes & ~part.notes) == 0) {
    if (usual.text.size() + (usual.is_string ? 2 : 0) != value.json.size() ||
        usual.is_string != (value.kind == JsonKind::kString) ||
        (usual.text.data() != value.text.data() && usual.text != value.text)) {
      quoted_.clear();
      usual.append_to(quoted_);
      change = keep_scalar(quoted_.view());
    }
    return {};
  }
  Result<CellValue> time = part.times->convert(std::string(value.text));
  if (!time.ok()) {
    return std::move(time).error().with_context(part.label);
  }
  notices_.note(line_, part.label, value.text, *time);
  part.notes |= time->notes;
  if (!time->json.empty() && time->json != value.json) {
    change = keep_scalar(time->json);
  }
  return {};
}

// The serde refuses a number that is not rounded, so that its record can become a dead letter.
void JsonMembers::rewrite_decimal(const Part& part, const ExportValue& value,
                                  std::optional<ExportValue>& change) {
  const Result<std::string> fitted = fit_to_scale(value.text, part.field.scale, format_->round);
  if (!fitted.ok()) {
    notices_.warn("decimal places", line_, part.label + ": " + fitted.error().message());
  } else if (*fitted != value.text) {
    change = keep_scalar(*fitted);
  }
}

[[gnu::always_inline]] inline Status JsonMembers::rewrite_scalar(
    Part& part, const ExportValue& value, std::optional<ExportValue>& change) {
  const bool is_text = value.kind == JsonKind::kString;
  if (part.field.is_nullable && format_ != nullptr &&
      std::ranges::count(format_->null_markers, value.text) > 0) {
    change.emplace();
    return {};
  }
  if (part.times && (keeps_numbers_ ? is_text && !whole_number(value.text)
                                    : is_text || value.kind == JsonKind::kNumber)) {
    return rewrite_time(part, value, change);
  }
  if (part.field.type == SchemaField::Type::kDecimal &&
      may_exceed_scale(value.text, part.field.scale)) {
    rewrite_decimal(part, value, change);
  }
  if (part.is_char && is_text) {
    if (const std::optional<CellValue> code = character_value(value.text);
        code && code->notes != 0) {
      notices_.note(line_, part.label, value.text, *code);
      part.notes |= code->notes;
      change = keep_scalar(value.text);
    }
    return {};
  }
  const bool wants_number =
      part.field.type == SchemaField::Type::kInt64 || part.field.type == SchemaField::Type::kDouble;
  if (wants_number && is_text && !value.text.empty() &&
      exporting::json_number_size(value.text) == value.text.size()) {
    change = keep_scalar(value.text);
  }
  return {};
}

void JsonMembers::match_members(Part& part) {
  const std::span<const ExportMember> members = part.splitter.members();
  const std::vector<Part>& parts = part.parts;
  part.matches.clear();
  part.prefixes.clear();
  const bool is_container = parts.front().name.empty();
  const auto part_named = [&](std::string_view name) {
    return static_cast<std::size_t>(std::ranges::find(parts, name, &Part::name) - parts.begin());
  };
  for (std::size_t i = 0; i < members.size(); ++i) {
    if (const std::size_t inner = is_container ? i % parts.size() : part_named(members[i].name);
        inner < parts.size()) {
      part.matches.push_back({i, inner});
    }
  }
  for (std::size_t inner = 0; inner < parts.size() && !is_container; ++inner) {
    const auto found = find_named(members, parts[inner].name, &ExportMember::name);
    if (found != members.end() && found->name != parts[inner].name &&
        &*find_named(parts, found->name, &Part::name) == &parts[inner]) {
      part.matches.push_back({static_cast<std::size_t>(found - members.begin()), inner, true});
    }
  }
}

// Applies the changes, and writes the members between `open` and its counterpart.
void JsonMembers::join_members(Part& part, char open) {
  const std::span<ExportMember> members = part.splitter.members();
  for (const Match& match : part.matches) {
    if (match.is_renamed) {
      members[match.member].name = part.parts[match.part].name;
    }
    if (match.change) {
      members[match.member].value = *match.change;
    }
  }
  for (std::size_t i = part.prefixes.size(); i < members.size(); ++i) {
    part.prefixes.emplace_back(1, i == 0 ? open : ',');
    if (open == '{') {
      part.prefixes.back().append(json_string(members[i].name)).append(":");
    }
  }
  part.joined.clear();
  for (std::size_t i = 0; i < members.size(); ++i) {
    part.joined.append(part.prefixes[i]);
    part.joined.append(members[i].value.json);
  }
  part.joined.append(open == '{' ? '}' : ']');
}

Result<bool> JsonMembers::rewrite_members(Part& part, char open) {
  if (part.splitter.has_new_names()) {
    match_members(part);
  }
  const std::span<const ExportMember> members = part.splitter.members();
  bool is_changed = false;
  for (Match& match : part.matches) {
    Part& inner = part.parts[match.part];
    const ExportValue& value = members[match.member].value;
    match.change.reset();
    WEIR_TRY(value.kind == JsonKind::kObject || value.kind == JsonKind::kArray
                 ? rewrite_nested(inner, value, match.change)
                 : rewrite_scalar(inner, value, match.change));
    if (match.is_renamed && !match.change) {
      match.change = value;
    }
    is_changed = is_changed || match.change;
  }
  if (is_changed) {
    join_members(part, open);
  }
  return is_changed;
}

Status JsonMembers::rewrite_nested(Part& part, const ExportValue& value,
                                   std::optional<ExportValue>& change) {
  if (part.parts.empty()) {
    return {};
  }
  const bool is_array = value.kind == JsonKind::kArray;
  WEIR_TRY(is_array ? part.splitter.split_array(value.json)
                    : part.splitter.split(value.json).status());
  WEIR_TRY_ASSIGN(const bool is_changed, rewrite_members(part, is_array ? '[' : '{'));
  if (is_changed) {
    const std::string_view json = arena_.keep(part.joined.view());
    change = ExportValue{value.kind, json, json};
  }
  return {};
}

Result<std::string_view> JsonMembers::convert(std::string_view json, std::uint64_t line) {
  if (root_.parts.empty()) {
    return json;
  }
  line_ = line;
  recycle(arena_);
  const Result<ExportValue> whole = root_.splitter.split(json);
  is_object_ = whole.ok() && whole->kind == JsonKind::kObject;
  if (!whole.ok()) {
    return json;
  }
  if (is_object_) {
    WEIR_TRY_ASSIGN(const bool is_changed, rewrite_members(root_, '{'));
    return is_changed ? root_.joined.view() : json;
  }
  std::optional<ExportValue> change;
  WEIR_TRY(whole->kind == JsonKind::kArray ? rewrite_nested(root_, *whole, change)
                                           : rewrite_scalar(root_, *whole, change));
  return change ? change->json : json;
}

}  // namespace weir::cli
