#include "apps/lib/report/group_lookup.h"

#include <set>
#include <utility>

namespace weir::report {

std::string_view FoundGroup::type_name() const {
  if (!type) {
    return "classic";
  }
  return is_share() ? "share" : "consumer";
}

Result<GroupLookup> GroupLookup::open(const LogAccess& log) {
  if (log.embedded != nullptr) {
    return GroupLookup(log.admin(), log::GroupAdmin::open(*log.embedded));
  }
  if (log.bootstrap_servers.empty() && log.directory.empty()) {
    return GroupLookup(log.admin(), Error(Errc::kUnsupported, "this log has no share groups"));
  }
  auto typed = log.bootstrap_servers.empty()
                   ? log::GroupAdmin::attach(log.directory)
                   : log::GroupAdmin::open(log.bootstrap_servers, log.kafka_options);
  if (!typed.ok() && typed.error().code() != Errc::kInvalidConfig) {
    return std::move(typed).error();
  }
  return GroupLookup(log.admin(), std::move(typed));
}

Result<std::vector<std::string>> GroupLookup::list() {
  WEIR_TRY_ASSIGN(const std::vector<std::string> others, admin_->list_groups());
  std::set<std::string> ids(others.begin(), others.end());
  if (typed_.ok()) {
    WEIR_TRY_ASSIGN(const std::vector<std::string> shared, (*typed_)->list_share_groups());
    ids.insert(shared.begin(), shared.end());
  }
  return std::vector<std::string>(ids.begin(), ids.end());
}

Result<std::optional<FoundGroup>> GroupLookup::find(const std::string& group) {
  if (typed_.ok()) {
    WEIR_TRY_ASSIGN(std::optional<log::TypedGroup> found, (*typed_)->describe(group));
    if (found) {
      return std::optional(FoundGroup{found->type, std::move(found->description)});
    }
  }
  Result<GroupDescription> classic = admin_->describe_group(group);
  if (!classic.ok() && classic.error().code() == Errc::kNotFound) {
    return std::optional<FoundGroup>();
  }
  WEIR_TRY(classic.status());
  return std::optional(FoundGroup{std::nullopt, *std::move(classic)});
}

Result<std::vector<log::ShareGroupOffset>> GroupLookup::share_offsets(const std::string& group) {
  WEIR_TRY(typed_.status());
  return (*typed_)->share_offsets(group);
}

Status GroupLookup::move_share_offsets(const std::string& group,
                                       const std::vector<OffsetMove>& moves) {
  WEIR_TRY(typed_.status());
  std::vector<std::pair<TopicPartition, Offset>> starts;
  starts.reserve(moves.size());
  for (const OffsetMove& move : moves) {
    starts.emplace_back(move.partition, move.next);
  }
  return (*typed_)->reset_share_offsets(group, starts);
}

}  // namespace weir::report
