#include "apps/lib/export/files/member_columns.h"

#include "apps/lib/export/core/cell_text.h"

#include <fmt/format.h>

#include <set>

namespace weir::exporting {
namespace {

constexpr std::size_t kFileColumnsMax = 1000;
constexpr std::size_t kColumnNameBytesMax = 1024;

}  // namespace

MemberColumns::MemberColumns(std::string_view format, const std::string& metadata_prefix,
                             const std::vector<std::string>& members)
    : format_(format) {
  for (const std::string_view name : kMetadataColumns) {
    add_column(metadata_prefix + std::string(name));
  }
  for (const std::string& name : members) {
    add_column(name);
  }
}

Status MemberColumns::bind(std::span<const ExportRecord> records) {
  if (try_bind(records.front())) {
    return {};
  }
  WEIR_TRY(add_columns(records.front()));
  for (const ExportRecord& later : records.subspan(1)) {
    if (!try_bind(later)) {
      add_columns(later).ignore("the record is rejected when its turn comes");
    }
  }
  const bool is_bound = try_bind(records.front());
  WEIR_ASSERT(is_bound);
  return {};
}

// False unless each member has a column of its own.
bool MemberColumns::try_bind(const ExportRecord& record) {
  cells_.assign(names_.size(), nullptr);
  std::size_t place = 0;
  for (const ExportMember& member : record.value.members) {
    const std::size_t column = index_.find(place++, member.name).value_or(0);
    if (column < kMetadataColumns.size() || cells_[column] != nullptr) {
      return false;
    }
    cells_[column] = &member;
  }
  return true;
}

// Adds all or none.
Status MemberColumns::add_columns(const ExportRecord& record) {
  std::set<std::string_view> seen;
  std::vector<std::string_view> added;
  for (const ExportMember& member : record.value.members) {
    const std::optional<std::size_t> column = index_.find(seen.size(), member.name);
    if (!seen.insert(member.name).second) {
      return column_error(member.name, "the value has two members of this name");
    }
    if (column && *column < kMetadataColumns.size()) {
      return metadata_name_error(member.name);
    }
    if (!column) {
      added.push_back(member.name);
    }
    if (names_.size() + added.size() > kFileColumnsMax ||
        member.name.size() > kColumnNameBytesMax ||
        member.name.find('\0') != std::string_view::npos) {
      return column_error(member.name,
                          fmt::format("a {} file has at most {} columns, whose names have at "
                                      "most {} bytes and no NUL; export as JSON Lines",
                                      format_, kFileColumnsMax, kColumnNameBytesMax));
    }
  }
  for (const std::string_view name : added) {
    add_column(name);
  }
  return {};
}

void MemberColumns::add_column(std::string_view name) {
  index_.add(name, names_.size());
  names_.emplace_back(name);
}

}  // namespace weir::exporting
