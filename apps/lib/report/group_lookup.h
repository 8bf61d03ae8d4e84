#pragma once

#include "apps/lib/report/log_access.h"
#include "apps/lib/report/offset_moves.h"

#include <weir/log/group_admin.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace weir::report {

struct FoundGroup {
  std::optional<log::TypedGroup::Type> type;  // nullopt: classic
  GroupDescription description;

  bool is_share() const { return type == log::TypedGroup::Type::kShare; }
  // "classic", "consumer" or "share".
  std::string_view type_name() const;
};

// Finds groups of every type. With security settings that only
// librdkafka supports, it finds what Admin does, and the methods for share groups fail.
// Threading: confined to one thread. Ownership: the log outlives it.
class GroupLookup {
 public:
  static Result<GroupLookup> open(const LogAccess& log);

  // Not ok if share groups and the types of groups cannot be found.
  Status type_support() const { return typed_.status(); }
  // Sorted.
  Result<std::vector<std::string>> list();
  Result<std::optional<FoundGroup>> find(const std::string& group);
  Result<std::vector<log::ShareGroupOffset>> share_offsets(const std::string& group);
  Status move_share_offsets(const std::string& group, const std::vector<OffsetMove>& moves);

 private:
  GroupLookup(Admin& admin, Result<std::unique_ptr<log::GroupAdmin>> typed)
      : admin_(&admin), typed_(std::move(typed)) {}

  Admin* admin_;
  Result<std::unique_ptr<log::GroupAdmin>> typed_;
};

}  // namespace weir::report
