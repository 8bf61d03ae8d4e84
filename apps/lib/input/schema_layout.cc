#include "apps/lib/input/schema_layout.h"

#include "apps/lib/input/ascii.h"

namespace weir::cli {
namespace {

const state::TypeLayout* without_optional(const state::TypeLayout* type) {
  return type->is("optional", 1) ? &type->arguments.front() : type;
}

SchemaField::Type field_type(const state::TypeLayout& type) {
  const std::string_view name = type.name;
  if (name == "string" || name == "enum") {
    return SchemaField::Type::kString;
  }
  if (name.starts_with("int") || name.starts_with("uint") || name == "duration" || name == "char") {
    return SchemaField::Type::kInt64;
  }
  if (name == "float" || name == "double") {
    return SchemaField::Type::kDouble;
  }
  if (name == "decimal") {
    return SchemaField::Type::kDecimal;
  }
  if (type.is("timestamp", 2) || type.is("epoch", 2)) {
    return SchemaField::Type::kTimestamp;
  }
  return name == "bool" ? SchemaField::Type::kBoolean : SchemaField::Type::kJson;
}

}  // namespace

SchemaField field_of_type(const state::TypeLayout& type) {
  const state::TypeLayout& plain = *without_optional(&type);
  SchemaField field{.name = {}, .type = field_type(plain), .is_nullable = type.is("optional", 1)};
  if (plain.is("decimal", 1)) {
    field.scale = static_cast<std::int32_t>(whole_number(plain.arguments[0].name).value_or(0));
  }
  return field;
}

bool is_char_type(const state::TypeLayout& type) {
  return without_optional(&type)->name == "char";
}

TimeUnit time_unit_of(const state::TypeLayout& type) {
  const std::vector<state::TypeLayout>& ratio = without_optional(&type)->arguments;
  return {whole_number(ratio[0].name).value_or(1), whole_number(ratio[1].name).value_or(1),
          without_optional(&type)->name == "epoch"};
}

SchemaLayout struct_layout(const state::TypeLayout& type) {
  SchemaLayout layout;
  layout.is_struct = true;
  for (const state::TypeLayout& member : type.arguments) {
    SchemaField& field = layout.fields.emplace_back(field_of_type(member.arguments.front()));
    field.name = member.member_name();
    if (is_char_type(member.arguments.front())) {
      layout.char_members.insert(field.name);
    }
    if (field.type == SchemaField::Type::kTimestamp) {
      layout.time_units[field.name] = time_unit_of(member.arguments.front());
    }
  }
  return layout;
}

std::vector<std::string> timestamp_fields(const SchemaLayout& schema) {
  std::vector<std::string> names;
  for (const SchemaField& field : schema.fields) {
    if (field.type == SchemaField::Type::kTimestamp) {
      names.push_back(field.name);
    }
  }
  return names;
}

}  // namespace weir::cli
